// SPDX-License-Identifier: Apache-2.0
#include "tests/integration/s3/store_harness.h"

#include <gtest/gtest.h>

namespace ballast::harness {
namespace {

TEST(StoreHarnessTest, AuthenticatesEachCaller) {
  TestStore& store = TestStore::Shared();
  const std::string bucket = UniqueName("/callers");
  const Actor root = store.Root();
  root.Put(bucket).Must();
  root.Put(bucket + "/a%20b", "content").Must();
  EXPECT_EQ(root.Get(bucket + "/a%20b").body, "content");
  EXPECT_EQ(root.Head(bucket + "/a%20b").Header("Content-Length"), "7");
  EXPECT_EQ(root.Get(bucket + "?prefix=a&list-type=2").Xml("Key"), "a b");
  EXPECT_EQ(store.Anonymous().Get(bucket).code, "AccessDenied");
  EXPECT_EQ(store.As(root.key_id, "wrong").Get(bucket).code, "SignatureDoesNotMatch");
  EXPECT_EQ(store.AddUser(UniqueName("user")).Admin("ListUsers").code, "PERMISSION_DENIED");
  EXPECT_ANY_THROW(root.Get(bucket + "/missing").Must());
}

TEST(StoreHarnessTest, StoresAreSeparateAndSurviveARestart) {
  TestStore store;
  const Actor root = store.Root();
  root.Put("/kept").Must();
  root.Put("/kept/a", "content", {{"x-amz-server-side-encryption", "AES256"}}).Must();
  EXPECT_EQ(root.At(TestStore::Shared()).Get("/kept/a").code, "InvalidAccessKeyId");
  store.Stop();
  store.Start();
  EXPECT_EQ(root.Get("/kept/a").body, "content");
}

}  // namespace
}  // namespace ballast::harness
