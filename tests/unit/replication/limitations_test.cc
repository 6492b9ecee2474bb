// SPDX-License-Identifier: Apache-2.0
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "replication/limitations/records.h"
#include "replication/transfer/remote_store.h"

namespace ballast::replication {
namespace {

using s3::importer::Upload;

absl::Status Refusal(int status, const char* code, const char* message = "") {
  return s3::importer::RefusalOf(
      "destination", status,
      absl::StrCat("<Error><Code>", code, "</Code><Message>", message, "</Message></Error>"));
}

Upload WithHeaders(const s3::importer::Headers& headers) {
  Upload upload;
  upload.attributes = headers;
  return upload;
}

TEST(LimitationsTest, ADenialOrATransientErrorIsNoMissingFeature) {
  for (const absl::Status& refusal :
       {Refusal(403, "AccessDenied", "x-amz-tagging"), Refusal(503, "NotImplemented"),
        Refusal(400, "ExpiredToken"), Refusal(400, "KMS.ThrottlingException"), Refusal(501, ""),
        Refusal(407, ""), Refusal(301, "PermanentRedirect"), Refusal(401, "Unauthorized")}) {
    Upload upload = WithHeaders({{"x-amz-tagging", "a=b"}});
    EXPECT_FALSE(IsUnsupported(refusal)) << refusal;
    EXPECT_FALSE(ReduceAfter(refusal, upload).has_value()) << refusal;
  }
  EXPECT_TRUE(absl::IsUnavailable(Refusal(403, "RequestRateLimitExceeded")));
}

TEST(LimitationsTest, TheNameOfADestinationSaysNothingAboutItsRefusals) {
  const absl::Status refusal = s3::importer::RefusalOf("destination customers", 400, "");
  EXPECT_FALSE(s3::importer::AsksForCustomerKey(refusal));
  EXPECT_EQ(s3::importer::HttpStatusOf(refusal), 400);
  EXPECT_TRUE(s3::importer::AsksForCustomerKey(
      Refusal(400, "InvalidRequest", "stored using a form of Server Side Encryption")));
}

TEST(LimitationsTest, OneInvalidTagSaysNothingAboutOtherObjects) {
  Upload upload = WithHeaders({{"x-amz-tagging", "a=b"}});
  Upload other = upload;
  EXPECT_FALSE(ReduceAfter(Refusal(400, "InvalidTag"), upload).value().is_general);
  EXPECT_TRUE(
      ReduceAfter(Refusal(501, "NotImplemented", "x-amz-tagging"), other).value().is_general);
}

TEST(LimitationsTest, ARecordNeverRemovesTheAclAndNothingRemovesLockOrEncryption) {
  const s3::importer::Headers kept = {{"x-amz-object-lock-legal-hold", "ON"},
                                      {"x-amz-server-side-encryption", "AES256"}};
  Upload upload = WithHeaders(kept);
  upload.attributes["x-amz-acl"] = "private";
  Limitations all;
  for (const LimitationRow& row : LimitationRows()) all.insert(row.limitation);
  EXPECT_TRUE(ReduceInAdvance(all, upload).empty());
  EXPECT_EQ(ReduceAfter(Refusal(501, "NotImplemented"), upload).value().removed, Limitation::kAcls);
  EXPECT_FALSE(ReduceAfter(Refusal(501, "NotImplemented"), upload).has_value());
  EXPECT_EQ(upload.attributes, kept);
}

TEST(LimitationsTest, MetadataLosesItsLargestEntriesButNotTheKeysOfClients) {
  const s3::importer::Headers kept = {{"x-amz-meta-x-amz-key-v2", std::string(1000, 'a')},
                                      {"x-amz-meta-ballast-origin", std::string(900, 'a')},
                                      {"x-amz-meta-small", "a"}};
  Upload upload = WithHeaders(kept);
  upload.attributes["x-amz-meta-a"] = upload.attributes["x-amz-meta-z"] = std::string(500, 'a');
  EXPECT_TRUE(ReduceAfter(Refusal(400, "MetadataTooLarge"), upload).has_value());
  EXPECT_EQ(upload.attributes, kept);
}

TEST(LimitationsTest, OnlyTheLastPartMayBeSmallerAtR2) {
  const auto changes = [](const std::vector<uint64_t>& parts) {
    Upload upload;
    upload.parts = parts;
    return !ReduceInAdvance(DocumentedLimitations("https://id.eu.r2.cloudflarestorage.com"), upload)
                .empty();
  };
  EXPECT_FALSE(changes({}) || changes({7}) || changes({7, 7}) || changes({7, 7, 1}));
  EXPECT_TRUE(changes({7, 8}) && changes({7, 6, 1}) && changes({7, 7, 6, 6}));
}

TEST(LimitationsTest, ReadsTheDocumentedRecord) {
  const LimitationRecord record = LimitationRecord::Parse(R"(
{"url": "https://s3.example.net", "probed": true, "versions": false, "locks": false, "tags": true, "acls": false, "encryption": false,
 "named_keys": false, "large_metadata": false, "redirects": false, "checksums": true, "unequal_parts": false, "conditions": true})");
  EXPECT_EQ(record, (LimitationRecord{
                        "https://s3.example.net",
                        true,
                        {Limitation::kTags, Limitation::kChecksums, Limitation::kConditions}}));
  for (const char* damaged : {"", "[]", R"({"url": 1})", R"({"url": "", "tags": "no"})"})
    EXPECT_EQ(LimitationRecord::Parse(damaged), LimitationRecord()) << damaged;
}

}  // namespace
}  // namespace ballast::replication
