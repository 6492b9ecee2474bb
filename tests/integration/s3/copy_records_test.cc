// SPDX-License-Identifier: Apache-2.0
// Stored forms of replication, keys and providers, as version 1.1 writes them. Later releases must read these bytes.
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "admin/standby/entries.h"
#include "catalog/config/destinations.h"
#include "catalog/documents/replication_rules.h"
#include "catalog/keys/key_files.h"
#include "catalog/keys/key_ring_store.h"
#include "catalog/keys/vault/keys.h"
#include "catalog/records/records.h"
#include "replication/delivery/imported_buckets.h"
#include "replication/delivery/key_requests.h"
#include "replication/limitations/records.h"
#include "replication/transfer/verified_upload.h"
#include "s3/integrations/oidc/provider_store.h"
#include "tests/integration/s3/store_harness.h"

namespace ballast::harness {
namespace {

constexpr char kRemoteUrl[] = "https://s3.example.net";
constexpr char kUploadFingerprint[] = "7f98e47adecce016e0575faba6565bc4";

TEST(CopyRecordsTest, LimitationsKeepTheirBytes) {
  TestStore store;
  const s3::Destination cloud{.name = "cloud", .url = kRemoteUrl};
  replication::ProbedFeatures found;
  found.lacks = {replication::Limitation::kTags};
  ASSERT_TRUE(replication::StoreProbe(store.client(), cloud, found).ok());
  EXPECT_EQ(client::Records(store.client()).Read(".ballast/s3/limitations/cloud").value().text,
            R"({"acls":false,"checksums":false,"conditions":false,"encryption":false,)"
            R"("large_metadata":false,"locks":false,"named_keys":false,"probed":true,)"
            R"("redirects":false,"tags":true,"unequal_parts":false,)"
            R"("url":"https://s3.example.net","versions":false})");
  EXPECT_EQ(replication::ReadLacks(store.client(), cloud).value().limitations, found.lacks);
}

TEST(CopyRecordsTest, AnImportAppliesOnlyToItsBucketAndSource) {
  TestStore store;
  ASSERT_TRUE(client::Records(store.client())
                  .Store(".ballast/s3/recovery/imported/photos",
                         "https://s3.example.net 1798797600000 1798790400000", std::nullopt)
                  .ok());
  s3::Bucket bucket;
  bucket.name = "photos";
  bucket.created_unix_ms = 1798797600000;
  EXPECT_EQ(replication::ImportedUpTo(store.client(), bucket, kRemoteUrl).value(), 1798790400000U);
  EXPECT_EQ(replication::ImportedUpTo(store.client(), bucket, "https://s3.test").value(), 0U);
  ++bucket.created_unix_ms;
  EXPECT_EQ(replication::ImportedUpTo(store.client(), bucket, kRemoteUrl).value(), 0U);
}

TEST(CopyRecordsTest, ALoggedUploadKeepsItsFingerprint) {
  using replication::LoggedUpload;
  s3::importer::Upload upload;
  upload.object.bucket = "photos";
  upload.object.key = "a/b";
  upload.parts = {8, 3};
  upload.attributes["content-type"] = "text/plain";
  const std::string bucket_id = "0123456789abcdef";
  const std::string text = std::string(kUploadFingerprint) + " upload-7@" + bucket_id;
  EXPECT_EQ(LoggedUpload::Parse(text, bucket_id).fingerprint, s3::importer::FingerprintOf(upload));
  EXPECT_EQ(LoggedUpload::Parse(text, bucket_id).id, "upload-7");
  EXPECT_EQ(LoggedUpload::Parse(text, "").id, "");
  EXPECT_EQ(LoggedUpload::Parse("upload-7", "").id, "upload-7");
  EXPECT_EQ(LoggedUpload::Parse("upload-7", "").fingerprint, "");
}

TEST(CopyRecordsTest, ADestinationKeepsItsProxyBudgetAndPredecessors) {
  TestStore store;
  const std::string text =
      R"({"access_key_id":"id","bandwidth":"0","certificates":"","check_bytes":"3",)"
      R"("check_interval_ms":"1000","check_requests":"20","needs_level":13,"predecessors":"a b",)"
      R"("region":"us-east-1","secrets":"cwp1OnA=","proxy":")" +
      store.url() + R"(","url":")" + store.url() + R"("})";
  ASSERT_TRUE(client::Records(store.client())
                  .Store(".ballast/s3/destinations/far", text, std::nullopt)
                  .ok());
  const s3::Destination read = s3::Destinations(store.client()).Open("far").value();
  EXPECT_EQ(read.secret, "s");
  EXPECT_EQ(read.proxy, store.url());
  EXPECT_EQ(read.proxy_credentials, "u:p");
  EXPECT_EQ(read.predecessors, (std::vector<std::string>{"a", "b"}));
  EXPECT_EQ(read.check.interval_ms, 1000U);
  EXPECT_EQ(read.check.requests, 20U);
  EXPECT_EQ(read.check.bytes, 3U);
}

TEST(CopyRecordsTest, ARuleForAllBucketsKeepsItsPrefix) {
  const auto rules = s3::ParseStoreRules(
      R"({"needs_level":13,"rules":[{"destination":"far","id":7,"only_new":false,)"
      R"("permanent_deletes":false,"remote_prefix":"acme-"}]})");
  EXPECT_EQ(rules.value().at(0).RemoteName("photos"), "acme-photos");
}

TEST(CopyRecordsTest, AStandbyEntryKeepsWhatOtherSourcesSent) {
  const auto decoded = admin::standby::DecodeEntry(
      R"({"conflicts":true,"enables_user":true,"offered":true,"source":"home","state":"shared",)"
      R"("other_denies":{"b":{"dn":"cn=a"}},"other_policies":{"b":{"owner":"bob"}}})");
  const admin::standby::Entry entry = decoded.value_or(admin::standby::Entry());
  ASSERT_EQ(entry.state, admin::standby::Entry::State::kShared);
  EXPECT_TRUE(entry.conflicts && entry.enables_user && entry.offered);
  EXPECT_EQ(entry.other_denies.at("b").dn(), "cn=a");
  EXPECT_EQ(entry.other_policies.at("b").owner(), "bob");
}

TEST(KeyRecordsTest, AnAbandonedKeyNeedsNoVault) {
  TestStore store;
  const s3::KeyFiles masters = s3::KeyFiles::Given("keys", {{"main", s3::crypto::Key::Random()}});
  const s3::vault::Keys no_vault([] { return std::vector<s3::vault::Settings>(); });
  s3::NamedKeys named(store.client(), masters, no_vault, [] { return absl::OkStatus(); });
  for (const std::string start : {"{", R"({"abandoned":true,)"}) {
    const std::string text =
        start + R"("created_unix_ms":1,"master":"old","wrapped":"vault:v1:AA=="})";
    ASSERT_TRUE(
        client::Records(store.client()).Store(".ballast/s3/kms_keys/old", text, std::nullopt).ok());
    EXPECT_EQ(named.CheckAll(nullptr).ok(), start != "{");
  }
}

TEST(ProviderRecordsTest, AWithdrawnProviderKeepsItsBytes) {
  TestStore store;
  s3::oidc::Provider provider;
  provider.name = provider.client_id = provider.policy_claim = "sso";
  provider.config_url = store.url() + "/discovery";
  s3::oidc::ProviderStore providers(store.client());
  ASSERT_TRUE(providers.Declare(provider, "node").ok());
  ASSERT_TRUE(providers.Withdraw("sso", "node").ok());
  EXPECT_EQ(client::Records(store.client()).Read(".ballast/s3/withdrawn_openid/sso").value().text,
            R"({"client_id":"sso","config_url":")" + provider.config_url + R"("})");
}

}  // namespace
}  // namespace ballast::harness
