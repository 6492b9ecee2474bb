// SPDX-License-Identifier: Apache-2.0
#include <gtest/gtest.h>

#include <string>
#include <utility>

#include "tests/integration/s3/store_harness.h"

namespace ballast::harness {
namespace {

TEST(AdminCreateBucketTest, DecidesAsS3Does) {
  TestStore& store = TestStore::Shared();
  const std::string user = UniqueName("creator");
  const Actor creator = store.AddUser(user, R"({"Statement": {"Effect": "Allow",
      "Action": "s3:CreateBucket", "Resource": "arn:aws:s3:::made*",
      "Condition": {"IpAddress": {"aws:SourceIp": "127.0.0.1/32"}}}})");
  Actor elsewhere = creator;
  elsewhere.peer = "127.0.0.2:1";
  const std::pair<Actor, int> callers[] = {
      {store.Root(), 200},
      {creator, 200},
      {elsewhere, 403},
      {store.Anonymous(), 403},
      {store.AddUser(UniqueName("plain")), 403},
      {store.AddKey({{"read_only", true}}), 403},
      {store.AddKey({{"buckets", Json::array({"other"})}}), 403}};
  for (const auto& [actor, status] : callers) {
    const std::string name = UniqueName("made");
    EXPECT_EQ(actor.Put("/" + UniqueName("made")).status, status);
    EXPECT_EQ(actor.Admin("CreateBucket", {{"bucket", name}}).status, status);
    EXPECT_EQ(store.Root().Head("/" + name).ok(), status == 200);
  }
  const std::string own = UniqueName("made");
  for (int i = 0; i < 2; ++i) creator.Admin("CreateBucket", {{"bucket", own}}).Must();
  EXPECT_EQ(store.Root().Get("/" + own + "?acl").Xml("ID"), user);
  EXPECT_EQ(creator.Admin("CreateBucket", {{"bucket", "other"}}).status, 403);
  const std::string locked = UniqueName("made");
  store.Admin("CreateBucket", {{"bucket", locked}, {"object_lock", true}});
  EXPECT_EQ(store.Root().Get("/" + locked + "?object-lock").Xml("ObjectLockEnabled"), "Enabled");
  EXPECT_EQ(creator.Admin("CreateBucket", {{"bucket", locked}}).code, "ALREADY_EXISTS");
  for (const char* name : {"", "a/b", ".ballast", "10.0.0.1"}) {
    EXPECT_EQ(store.Root().Admin("CreateBucket", {{"bucket", name}}).code, "INVALID_ARGUMENT")
        << name;
  }
}

}  // namespace
}  // namespace ballast::harness
