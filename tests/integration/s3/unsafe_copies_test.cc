// SPDX-License-Identifier: Apache-2.0
// A source does not trust a copy, or its own role, on incomplete information.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <atomic>
#include <string>

#include "absl/strings/str_cat.h"
#include "catalog/objects/replicas.h"
#include "catalog/records/records.h"
#include "common/types/cluster/restore_record.h"
#include "replication/progress.h"
#include "replication/remote_link.h"
#include "s3/http/server.h"
#include "tests/integration/s3/store_harness.h"

namespace ballast::harness {
namespace {

using ::testing::HasSubstr;

TEST(UnsafeCopiesTest, AnUnreadableRestoreRecordIsNoConfirmation) {
  TestStore store;
  TestStore& copy = TestStore::Shared();
  const std::string bucket = UniqueName("photos");
  store.Root().Put("/" + bucket).Must();
  store.Admin("AddDestination", {{"name", "far"},
                                 {"settings",
                                  {{"url", copy.url()},
                                   {"access_key_id", copy.Root().key_id},
                                   {"secret_access_key", copy.Root().secret}}}});
  store.Admin("AddReplication", {{"bucket", bucket}, {"destination", "far"}});
  const s3::BoundTargets found = s3::FindTargets(store.client(), {}, nullptr).value();
  ASSERT_TRUE(s3::MeasureProgress(store.client(), found, nullptr).ok());

  const auto damaged = client::MakeStringSource("ballast-record 13 zlib 2\n");
  ASSERT_TRUE(store.client().Put(std::string(kRestoreRecordKey), *damaged, {}).ok());
  const absl::Status measured = s3::MeasureProgress(store.client(), found, nullptr).status();
  EXPECT_TRUE(client::IsUnreadableRecord(measured)) << measured;
  EXPECT_THAT(store.Root().Admin("ConfirmCopy").body, HasSubstr("cannot be read"));
}

TEST(UnsafeCopiesTest, ABallastThatWouldDropAclsIsRefused) {
  std::atomic<bool> takes_acls = false;
  const auto respond = [&](const s3::Request&, s3::Response& response) {
    response.AddHeader(s3::kBucketIdHeader, "0123456789abcdef");
    if (takes_acls) response.AddHeader(s3::kEntriesHeader, "accepted");
    response.Send(200, "<VersioningConfiguration/>").IgnoreError();
  };
  const auto server = s3::Server::Start({.address = "127.0.0.1"}, respond).value();
  s3::Destination destination{.name = "far",
                              .url = absl::StrCat("http://127.0.0.1:", server->port())};
  destination.key_id = "id";
  destination.secret = "secret";
  const client::Cancellation cancel;
  replication::RemoteLink link(destination, "photos", "", cancel);
  EXPECT_THAT(link.ReadTraits().status().message(), HasSubstr("must be upgraded"));
  takes_acls = true;
  EXPECT_TRUE(link.ReadTraits().value().is_ballast());
}

}  // namespace
}  // namespace ballast::harness
