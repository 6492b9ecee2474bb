// SPDX-License-Identifier: Apache-2.0
#include "replication/transfer/verified_upload.h"

#include <set>
#include <string>
#include <vector>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "common/base/status_macros.h"
#include "gtest/gtest.h"
#include "replication/transfer/remote_store.h"
#include "replication/transfer/store.h"

namespace ballast::s3::importer {
namespace {

TEST(RetryAfterTest, ReadsSecondsAndDates) {
  const absl::Time now = absl::FromUnixSeconds(784111770);
  for (const char* text : {"7", "Sun, 06 Nov 1994 08:49:37 GMT", "Sunday, 06-Nov-94 08:49:37 GMT",
                           "Sun Nov  6 08:49:37 1994"}) {
    EXPECT_EQ(ParseRetryAfter(text, "", now), absl::Seconds(7)) << text;
    EXPECT_EQ(ParseRetryAfter(text, "Sun, 06 Nov 1994 08:49:30 GMT", now + absl::Hours(1)),
              absl::Seconds(7))
        << text;
  }
  for (const char* text : {"", "-1", "soon", "Sat, 05 Nov 1994 08:49:37 GMT"}) {
    EXPECT_EQ(ParseRetryAfter(text, "", now), absl::ZeroDuration()) << text;
  }
}

TEST(RetryAfterTest, APauseIsBoundedAndNeverShortened) {
  const SteadyTime now;
  RequestedPause pause(absl::Minutes(1));
  pause.Extend(ParseRetryAfter(std::string(30, '9'), "", absl::UnixEpoch()), now);
  pause.Extend(absl::Seconds(1), now);
  EXPECT_EQ(pause.Remaining(now), absl::Minutes(1));
  pause.End();
  EXPECT_EQ(pause.Remaining(now), absl::ZeroDuration());
}

std::string HexMd5(absl::string_view bytes) {
  return absl::BytesToHexString(ComputeChecksum(ChecksumKind::kMd5, bytes));
}

// Another kind of store, with one upload. It lists one part a page.
class PartStore final : public Store {
 public:
  explicit PartStore(const client::Cancellation& cancel) : Store(0, cancel) {}

  bool is_source() const override { return false; }
  absl::StatusOr<std::unique_ptr<HttpResponse>> Open(const StoreRequest& request) override {
    Headers query(request.query.begin(), request.query.end());
    if (request.method == "GET") return List(query["part-number-marker"]);
    if (request.method == "PUT") {
      ASSIGN_OR_RETURN(const absl::string_view bytes, request.stream());
      sent += parts[query["partNumber"]] = std::string(bytes);
      Headers headers = {{"etag", EtagOf(bytes)}};
      if (encrypts) headers["x-amz-server-side-encryption"] = "aws:kms";
      return DocumentResponse("", headers);
    }
    if (request.method == "DELETE" || query.contains("uploads")) {
      parts.clear();
      return DocumentResponse("<R><UploadId>new</UploadId></R>");
    }
    for (const auto& [number, bytes] : parts) object += bytes;
    return DocumentResponse(completion);
  }

  std::map<std::string, std::string> parts = {{"1", "aa"}, {"2", "bb"}};
  std::string sent;
  std::string object;
  std::string completion = "<R><ETag>e</ETag></R>";
  int list_status = 200;
  bool encrypts = false;

 private:
  std::string EtagOf(absl::string_view bytes) const { return encrypts ? "opaque" : HexMd5(bytes); }

  absl::StatusOr<std::unique_ptr<HttpResponse>> List(const std::string& after) const {
    if (list_status != 200) return RefusalOf("store", list_status, "");
    const auto part = parts.upper_bound(after);
    if (part == parts.end()) return DocumentResponse("<R><IsTruncated>true</IsTruncated></R>");
    return DocumentResponse(absl::StrCat(
        "<R><IsTruncated>true</IsTruncated><Part><PartNumber>", part->first, "</PartNumber><Size>",
        part->second.size(), "</Size><ETag>", EtagOf(part->second), "</ETag></Part></R>"));
  }
};

class ResumptionTest : public testing::Test {
 protected:
  ResumptionTest() {
    upload_.size_bytes = source_.size();
    upload_.parts = {2, 2, 1};
    upload_.etag = HexMd5(source_);
    upload_.hashing = Upload::Hashing::kBeforeSending;
    upload_.to_ballast = false;
    upload_.read = [this](uint64_t offset, uint64_t size) {
      return DocumentResponse(source_.substr(offset, size));
    };
    upload_.admit = [](uint64_t) { return absl::OkStatus(); };
    upload_.resumed_id = "old";
    upload_.keeps_parts = [](const absl::Status&) { return true; };
  }

  absl::Status Send() { return SendUpload(store_, upload_).status(); }
  void ExpectToSend(const std::string& bytes) {
    EXPECT_EQ(Send(), absl::OkStatus());
    EXPECT_EQ(store_.sent, bytes);
    EXPECT_EQ(store_.object, source_);
  }

  std::string source_ = "aabbc";
  client::Cancellation cancel_;
  PartStore store_{cancel_};
  Upload upload_;
};

TEST_F(ResumptionTest, SendsOnlyMissingAndWrongParts) {
  store_.parts["1"] = "xx";
  ExpectToSend("aac");
}

TEST_F(ResumptionTest, OpaqueEtagsCostOnePart) {
  store_.encrypts = true;
  ExpectToSend("aac");
}

TEST_F(ResumptionTest, StartsAgainOnlyIfTheListingIsRefused) {
  store_.list_status = 503;
  EXPECT_TRUE(absl::IsUnavailable(Send()));
  EXPECT_EQ(store_.parts.size(), 2);
  store_.list_status = 404;
  ExpectToSend(source_);
}

TEST_F(ResumptionTest, PartsThatContradictTheOriginalMd5AreNotCompleted) {
  source_ = "aabbx";
  EXPECT_TRUE(absl::IsDataLoss(Send()));
  EXPECT_EQ(store_.object, "");
}

TEST_F(ResumptionTest, OnlyRejectedPartsAreDiscarded) {
  store_.completion = "<Error><Code>InternalError</Code></Error>";
  EXPECT_TRUE(absl::IsUnavailable(Send()));
  EXPECT_EQ(store_.parts.size(), 3);
  store_.completion = "<Error><Code>InvalidPart</Code></Error>";
  EXPECT_EQ(ErrorCodeOf(Send()), "InvalidPart");
  EXPECT_TRUE(store_.parts.empty());
}

TEST_F(ResumptionTest, TheFingerprintCoversWhatAnUploadFixesWhenItBegins) {
  std::vector<Upload> uploads(6, upload_);
  uploads[1].attributes["x-amz-acl"] = "private";
  uploads[2].parts = {2, 1, 2};
  uploads[3].checksum_kind = ChecksumKind::kCrc32;
  uploads[4].object.key = "other";
  uploads[5].object.bucket = "other";
  std::set<std::string> fingerprints;
  for (const Upload& upload : uploads) fingerprints.insert(FingerprintOf(upload));
  EXPECT_EQ(fingerprints.size(), uploads.size());
  upload_.condition["if-match"] = "e";
  EXPECT_EQ(FingerprintOf(upload_), FingerprintOf(uploads[0]));
}

}  // namespace
}  // namespace ballast::s3::importer
