// SPDX-License-Identifier: Apache-2.0
// What a store refuses and accepts during and after a switch.
#include "catalog/records/write_fence.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "client/master/writer_scope.h"
#include "common/types/error.h"
#include "tests/integration/s3/store_harness.h"

namespace ballast::harness {
namespace {

using ::testing::HasSubstr;

constexpr char kOther[] = "https://other.example.net";
constexpr char kTags[] =
    "<Tagging><TagSet><Tag><Key>a</Key><Value>b</Value></Tag></TagSet></Tagging>";
constexpr char kHold[] = "<LegalHold><Status>ON</Status></LegalHold>";

class FencedStoreTest : public testing::Test {
 protected:
  void SetFence(v1::WriteFence::State state) {
    v1::WriteFence fence;
    fence.set_state(state);
    fence.set_other_store(kOther);
    ASSERT_EQ(client::SetWriteFence(store_.client(), fence), absl::OkStatus());
    EXPECT_EQ(client::ReadWriteFence(store_.client()).value().state(), state);
  }

  TestStore store_;
  const Actor root_ = store_.Root();
};

TEST_F(FencedStoreTest, RefusesEveryChangeOfAnApplication) {
  root_.Put("/data", "", {{"x-amz-bucket-object-lock-enabled", "true"}}).Must();
  root_.Put("/empty").Must();
  const std::string version = root_.Put("/data/k", "old").Must().Header("x-amz-version-id");
  const std::string upload =
      "/data/long?uploadId=" + root_.Post("/data/long?uploads").Xml("UploadId");
  const std::string parts = "<CompleteMultipartUpload><Part><PartNumber>1</PartNumber><ETag>" +
                            root_.Put(upload + "&partNumber=1", "part").Header("etag") +
                            "</ETag></Part></CompleteMultipartUpload>";
  const Actor alice = store_.AddUser(
      "alice",
      R"({"Statement": [{"Effect": "Allow", "Action": "s3:PutObject", "Resource": "*"}]})");
  const std::string before = root_.Get("/data?versions").body;

  for (const bool moved : {false, true}) {
    SetFence(moved ? v1::WriteFence::STATE_MOVED : v1::WriteFence::STATE_SWITCHING);
    if (moved) {
      store_.Stop();
      store_.Start();
    }
    const std::string code = moved ? "StoreMoved" : "ServiceUnavailable";
    for (const Reply& reply :
         {root_.Put("/data/k", "new"), root_.Put("/data/k", std::string(100'000, 'n')),
          root_.Put("/data/copy", "", {{"x-amz-copy-source", "/data/k"}}),
          alice.Put("/data/k", "new", {{"x-ballast-replication", "true"}}),
          root_.Post(upload, parts), root_.Post("/data/k?uploads"), root_.Delete("/data/k"),
          root_.Delete("/data/k?versionId=" + version), root_.Delete("/empty/missing"),
          root_.Put("/data/k?tagging", kTags), root_.Put("/data/k?legal-hold", kHold),
          root_.Put("/data/k?acl", "", {{"x-amz-acl", "public-read"}}), root_.Put("/new"),
          root_.Delete("/empty"), root_.Put("/data?tagging", kTags)}) {
      EXPECT_EQ(reply.code, code) << reply;
      EXPECT_EQ(reply.status, moved ? 403 : 503) << reply;
      EXPECT_THAT(reply.body, HasSubstr(kOther));
    }
    EXPECT_EQ(
        root_.Post("/data?delete", "<Delete><Object><Key>k</Key></Object></Delete>").Xml("Code"),
        code);
    for (const Reply& reply :
         {root_.Admin("CreateUser", {{"name", "bob"}}),
          root_.Admin("RemoveUser", {{"name", "alice"}}),
          root_.Admin("RemoveBucket", {{"bucket", "empty"}}),
          root_.Admin("SetBucketSetting",
                      {{"bucket", "data"}, {"setting", "tagging"}, {"document", kTags}}),
          root_.Admin("CreateKey", {{"user", "alice"}}),
          root_.Admin("AttachPolicies",
                      {{"user", "alice"}, {"attach", Json::array({"readwrite"})}})}) {
      EXPECT_FALSE(reply.ok()) << reply;
      EXPECT_THAT(reply.body, HasSubstr(kOther));
    }
    EXPECT_EQ(ReasonOf(store_.client().Delete("data/k", {}).status()),
              moved ? v1::REASON_STORE_MOVED : v1::REASON_WRITES_PAUSED);
    EXPECT_EQ(root_.Admin("CreateKey").ok(), moved);
    EXPECT_EQ(root_.Admin("RemoveKey", {{"id", alice.key_id}}).ok(), moved);
    EXPECT_EQ(root_.Get("/data/k").body, "old");
    EXPECT_EQ(root_.Get("/data?versions").body, before);
  }

  SetFence(v1::WriteFence::STATE_UNSPECIFIED);
  root_.Post(upload, parts).Must();
  EXPECT_EQ(root_.Get("/data/long").body, "part");
}

TEST_F(FencedStoreTest, AcceptsReplication) {
  SetFence(v1::WriteFence::STATE_MOVED);
  TestStore source;
  const Actor writer = source.Root();
  source.Admin("AddDestination", {{"name", "old"},
                                  {"settings",
                                   {{"url", store_.url()},
                                    {"access_key_id", root_.key_id},
                                    {"secret_access_key", root_.secret}}}});
  source.AddUser("alice");
  writer.Put("/data", "", {{"x-amz-bucket-object-lock-enabled", "true"}}).Must();
  writer.Put("/data/gone", "small").Must();
  writer.Put("/data/large", std::string(size_t{20} << 20, 'x')).Must();
  source.Admin("AddReplication", {{"all", true}, {"destination", "old"}});
  ASSERT_TRUE(
      Eventually([&] { return root_.Head("/data/large").ok() && root_.Head("/data/gone").ok(); }));

  writer.Put("/data/large?tagging", kTags).Must();
  writer.Put("/data/large?legal-hold", kHold).Must();
  writer.Delete("/data/gone").Must();
  EXPECT_TRUE(Eventually([&] {
    const Reply large = root_.Head("/data/large");
    return large.Header("x-amz-tagging-count") == "1" &&
           large.Header("x-amz-object-lock-legal-hold") == "ON" &&
           root_.Head("/data/gone").status == 404 &&
           root_.Admin("GetUser", {{"name", "alice"}}).ok();
  })) << source.Admin("GetReplication", {{"with_errors", true}});
}

TEST(WriterScopeTest, TheStoreStaysTheWriterInNestedScopesAndWorkers) {
  std::function<void()> worker;
  {
    const client::WriterScope outer(v1::WRITER_STORE);
    const client::WriterScope inner(v1::WRITER_APPLICATION);
    worker =
        client::InWriterScope([] { EXPECT_EQ(client::WriterScope::Current(), v1::WRITER_STORE); });
  }
  worker();
  EXPECT_EQ(client::WriterScope::Current(), v1::WRITER_UNSPECIFIED);
}

}  // namespace
}  // namespace ballast::harness
