// SPDX-License-Identifier: Apache-2.0
// Stored forms of replication, as version 1.1 writes them. Later releases must read these bytes.
#include <gtest/gtest.h>

#include <string>

#include "client/admin/records.h"
#include "gateway/replication/imported_buckets.h"
#include "gateway/replication/limitations/records.h"
#include "gateway/replication/pending_upload.h"
#include "gateway/transfer/resumption.h"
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

}  // namespace
}  // namespace ballast::harness
