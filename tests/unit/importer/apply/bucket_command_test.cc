// SPDX-License-Identifier: Apache-2.0
// The documents of `ballast bucket`.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>

#include "absl/strings/match.h"
#include "absl/strings/str_replace.h"
#include "catalog/documents/encryption_setting.h"
#include "catalog/documents/setting_table.h"
#include "programs/ballast/buckets/settings.h"

namespace ballast::bucket_cli {
namespace {

TEST(BucketCommandTest, KnowsEveryDocumentOfTheTable) {
  for (const s3::setting::Row& row : s3::setting::Rows()) {
    EXPECT_EQ(FindSetting(row.subresource).ok(), *row.subresource != '\0') << row.name;
  }
}

TEST(BucketCommandTest, APeriodNeedsItsUnit) {
  EXPECT_EQ(Period::Parse("AGE", "2y").value().days(), 730U);
  for (const char* const text : {"", "30", "0d", "-1d", "1.5d", "12h", "1dy", "99999999999d"}) {
    EXPECT_FALSE(Period::Parse("AGE", text).ok()) << text;
  }
}

TEST(BucketCommandTest, ExpiryDoesNotEditARuleWhoseFilterWasChanged) {
  const std::string stored = EditExpiry("", {"tmp/", 30U}).value();
  EXPECT_EQ(EditExpiry(stored, {"tmp/", 0U}).value(), "");
  const std::string widened = absl::StrReplaceAll(stored, {{"<Prefix>tmp/", "<Prefix>"}});
  EXPECT_TRUE(absl::IsFailedPrecondition(EditExpiry(widened, {"tmp/", 1U}).status()));
}

TEST(BucketCommandTest, ExpiryTakesPrefixesThatDoNotFitAnId) {
  for (const std::string& prefix : {std::string(" "), std::string(250, 'p')}) {
    const std::string stored = EditExpiry("", {prefix, 3U}).value();
    EXPECT_TRUE(absl::StrContains(stored, "<ID>ballast-expiry#"));
    EXPECT_EQ(EditExpiry(stored, {prefix, 0U}).value(), "");
  }
}

TEST(BucketCommandTest, EncryptionKeepsWhatTheModeDoesNotName) {
  const std::string stored = s3::EncryptionSetting{true, "main", true}.Document();
  EXPECT_EQ(EditEncryption(stored, "on", ""), stored);
  EXPECT_EQ(Summarize(*FindSetting("encryption"), EditEncryption(stored, "sse-s3", "")),
            "sse-s3, SSE-C blocked");
}

TEST(BucketCommandTest, AFilterInAFileNeverVanishes) {
  for (const std::string filter : {"null", "[]", R"({"Prefix": null})", R"({"Prefix": {}})",
                                   R"({"Prefix": "\u0000a"})", R"({"Tag": []})"}) {
    const auto document =
        DocumentOfFile(*FindSetting("lifecycle"), "{\"Rules\": [{\n\"Filter\": " + filter + "}]}");
    EXPECT_THAT(std::string(document.status().message()), ::testing::StartsWith("line 2: "));
  }
}

}  // namespace
}  // namespace ballast::bucket_cli
