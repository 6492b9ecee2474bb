// SPDX-License-Identifier: Apache-2.0
#include <zlib.h>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/str_format.h"
#include "tests/integration/s3/handlers/exact_client.h"

namespace ballast::harness {
namespace {

const Fields kChecksumMode = {{"x-amz-checksum-mode", "ENABLED"}};

std::string ChecksumHeader(const std::string& algorithm) {
  return "x-amz-checksum-" + absl::AsciiStrToLower(algorithm);
}

// In base64, from zlib or OpenSSL.
std::string ReferenceChecksum(const std::string& algorithm, const std::string& data) {
  if (algorithm != "CRC32") return absl::Base64Escape(ReferenceDigest(algorithm, data));
  const uLong crc = crc32_z(0, reinterpret_cast<const Bytef*>(data.data()), data.size());
  return absl::Base64Escape(absl::HexStringToBytes(absl::StrFormat("%08x", crc)));
}

Fields ChecksumClaim(const std::string& algorithm, const std::string& data) {
  return {{ChecksumHeader(algorithm), ReferenceChecksum(algorithm, data)}};
}

Fields Md5Claim(const std::string& data) {
  return {{"Content-MD5", ReferenceChecksum("MD5", data)}};
}

// When checksums are verified, stored and returned. tests/e2e/s3/checksums_test.py has the cases
// that need the digests of all algorithms.
class ChecksumRulesTest : public ExactCase {
 protected:
  Reply Attributes(const std::string& names) const {
    return root_.Get(object_ + "?attributes", {{"x-amz-object-attributes", names}}).Must();
  }

  void ExpectChecksumOfData(const std::string& algorithm) const {
    const std::string value = ReferenceChecksum(algorithm, data_);
    for (const char* method : {"HEAD", "GET"}) {
      const Reply reply = client_.Send(method, object_, kChecksumMode).Must();
      EXPECT_EQ(reply.Header(ChecksumHeader(algorithm)), value) << method;
      EXPECT_EQ(reply.Header("x-amz-checksum-type"), "FULL_OBJECT") << method;
    }
    const Reply found = Attributes("Checksum");
    EXPECT_EQ(TextsAt(found, "Checksum/Checksum" + algorithm), Strings{value});
    EXPECT_EQ(TextsAt(found, "Checksum/ChecksumType"), Strings{"FULL_OBJECT"});
  }

  // Each part has a checksum, which the completion repeats if `names_checksums`.
  void CompleteInParts(const std::string& upload, const std::string& algorithm,
                       bool names_checksums) const {
    Strings etags;
    Strings elements;
    for (const std::string& part : parts_) {
      etags.push_back(
          client_.StorePart(upload, etags.size() + 1, part, ChecksumClaim(algorithm, part)));
      elements.push_back(absl::StrCat("<Checksum", algorithm, ">",
                                      ReferenceChecksum(algorithm, part), "</Checksum", algorithm,
                                      ">"));
    }
    client_.Complete(upload, etags, {}, names_checksums ? elements : Strings{}).Must();
  }

  void StoreWithCompositeSha256(const std::string& path) const {
    const std::string upload =
        BeginUpload(root_, path,
                    {{"x-amz-checksum-algorithm", "SHA256"}, {"x-amz-checksum-type", "COMPOSITE"}});
    CompleteInParts(upload, "SHA256", /*names_checksums=*/true);
  }

  const std::string data_ = ContentOfSize(70'001);  // too large to be stored in the metadata
  const Strings parts_ = {data_.substr(0, 66'000), data_.substr(66'000, 3000),
                          data_.substr(69'000)};
};

// --- objects ---

TEST_F(ChecksumRulesTest, ARightClaimDoesNotHideAWrongOne) {
  const auto expect_refused = [&](const Fields& query, const Fields& headers) {
    EXPECT_THAT(client_.Send("PUT", WithQuery(object_, query), headers, "new"), HasStatus(400))
        << ::testing::PrintToString(headers);
  };
  const Fields right = ChecksumClaim("CRC32", "new");
  const Fields wrong = ChecksumClaim("SHA512", "other");
  expect_refused({}, Joined(right, wrong));
  expect_refused(wrong, right);
  expect_refused(right, wrong);
  expect_refused({}, Joined(right, ChecksumClaim("CRC32", "other")));
  expect_refused({}, Joined(Md5Claim("new"), ChecksumClaim("MD5", "other")));
  expect_refused({}, Joined(Md5Claim("other"), ChecksumClaim("MD5", "new")));
  const std::string other_hash = absl::BytesToHexString(ReferenceDigest("SHA256", "other"));
  expect_refused({},
                 Joined(ChecksumClaim("SHA256", "new"), {{"x-amz-content-sha256", other_hash}}));
  ExpectMissing(object_);
}

TEST_F(ChecksumRulesTest, AWrongContentMd5InAFormStoresNothing) {
  EXPECT_THAT(client_.PostForm(bucket_, "k", Md5Claim("other"), data_),
              IsS3Error(400, "BadDigest"));
  ExpectMissing(object_);
  Fields right = Joined(Md5Claim(data_), ChecksumClaim("SHA256", data_));
  right.emplace("x-amz-checksum-algorithm", "SHA256");
  client_.PostForm(bucket_, "k", right, data_).Must();
}

// The AWS SDK for JavaScript adds it to every URL that it signs before the body is known.
TEST_F(ChecksumRulesTest, APresignedUrlMayCarryTheChecksumOfAnEmptyBody) {
  const auto placeholder = [](const std::string& algorithm) {
    return Joined(ChecksumClaim(algorithm, ""), {{"x-amz-sdk-checksum-algorithm", algorithm}});
  };
  client_.SendPresigned("PUT", WithQuery(object_, placeholder("SHA256")), data_).Must();
  client_.SendPresigned("PUT", WithQuery(object_, placeholder("CRC32")), data_).Must();
  EXPECT_THAT(client_.Send("HEAD", object_, kChecksumMode).Must().Header(ChecksumHeader("CRC32")),
              ::testing::AnyOf("", ReferenceChecksum("CRC32", data_)));
  const std::string upload = BeginUpload(root_, object_);
  const Reply part = client_.SendPresigned(
      "PUT", WithQuery(upload + "&partNumber=1", placeholder("CRC32")), "new");
  client_.Complete(upload, {part.Must().Header("etag")}).Must();
  EXPECT_THAT(client_.Send("PUT", object_, placeholder("CRC32"), data_),
              IsS3Error(400, "BadDigest"));
}

TEST_F(ChecksumRulesTest, AChecksumIsReturnedOnlyOnRequestAndForTheBytesThatItCovers) {
  const std::string header = ChecksumHeader("SHA256");
  client_.Store(object_, data_, ChecksumClaim("SHA256", data_));
  EXPECT_FALSE(root_.Get(object_).Must().headers.contains(header));
  const Reply range = client_.Send("GET", object_, Joined(kChecksumMode, {{"Range", "bytes=0-9"}}));
  EXPECT_FALSE(range.Must().headers.contains(header));
  EXPECT_EQ(client_.SendPresigned("GET", WithQuery(object_, kChecksumMode)).Must().Header(header),
            ReferenceChecksum("SHA256", data_));
}

TEST_F(ChecksumRulesTest, AListNamesTheAlgorithm) {
  client_.Store(object_, data_, ChecksumClaim("SHA256", data_));
  const Reply listed = root_.Get(bucket_ + "?list-type=2").Must();
  EXPECT_EQ(TextsAt(listed, "Contents/ChecksumAlgorithm"), Strings{"SHA256"});
  EXPECT_EQ(TextsAt(listed, "Contents/ChecksumType"), Strings{"FULL_OBJECT"});
}

// --- multipart uploads ---

// Current SDKs send a CRC32 with every part by default.
TEST_F(ChecksumRulesTest, PartsMayHaveChecksumsInAnUploadWithoutAnAlgorithm) {
  for (const bool names_checksums : {false, true}) {
    SCOPED_TRACE(names_checksums);
    CompleteInParts(BeginUpload(root_, object_), "CRC32", names_checksums);
    EXPECT_TRUE(Read("k") == data_);
  }
}

TEST_F(ChecksumRulesTest, AnUploadReportsItsAlgorithmAndDefaultType) {
  for (const std::string algorithm : {"CRC32", "CRC32C", "CRC64NVME", "SHA1", "SHA256", "SHA512",
                                      "MD5", "XXHASH64", "XXHASH3", "XXHASH128"}) {
    SCOPED_TRACE(algorithm);
    const std::string type = algorithm == "CRC64NVME" ? "FULL_OBJECT" : "COMPOSITE";
    const Reply created = root_.Post(bucket_ + "/" + algorithm + "/?uploads", "",
                                     {{"x-amz-checksum-algorithm", algorithm}});
    EXPECT_EQ(created.Must().Header("x-amz-checksum-algorithm"), algorithm);
    EXPECT_EQ(created.Header("x-amz-checksum-type"), type);
    const Reply listed = root_.Get(bucket_ + "?uploads&prefix=" + algorithm + "%2F").Must();
    EXPECT_EQ(TextsAt(listed, "Upload/ChecksumAlgorithm"), Strings{algorithm});
    EXPECT_EQ(TextsAt(listed, "Upload/ChecksumType"), Strings{type});
  }
}

TEST_F(ChecksumRulesTest, AnImpossibleChecksumTypeIsRefused) {
  for (const auto& [algorithm, type] : Fields{{"SHA256", "FULL_OBJECT"},
                                              {"XXHASH64", "FULL_OBJECT"},
                                              {"CRC64NVME", "COMPOSITE"},
                                              {"CRC32", "PARTIAL"},
                                              {"", "COMPOSITE"}}) {
    Headers headers = {{"x-amz-checksum-type", type}};
    if (!algorithm.empty()) headers["x-amz-checksum-algorithm"] = algorithm;
    EXPECT_THAT(root_.Post(object_ + "?uploads", "", headers), HasStatus(400))
        << algorithm << " " << type;
  }
}

TEST_F(ChecksumRulesTest, TheChecksumsOfPartsOutliveTheUpload) {
  StoreWithCompositeSha256(object_);
  Strings values;
  for (const std::string& part : parts_) {
    values.push_back(ReferenceChecksum("SHA256", part));
    const std::string target = absl::StrCat(object_, "?partNumber=", values.size());
    EXPECT_EQ(client_.Send("GET", target, kChecksumMode).Must().Header(ChecksumHeader("SHA256")),
              values.back())
        << target;
  }
  EXPECT_EQ(TextsAt(Attributes("ObjectParts"), "ObjectParts/Part/ChecksumSHA256"), values);
}

TEST_F(ChecksumRulesTest, APartThatWasSentTwiceCompletesWithItsFirstEtag) {
  const std::string upload = BeginUpload(root_, object_);
  const std::string first = client_.StorePart(upload, 1, data_);
  client_.StorePart(upload, 1, data_);
  client_.Complete(upload, {first}).Must();
  const std::string etag = ReferenceEtag(ReferenceDigest("MD5", data_)).substr(0, 33) + "-1\"";
  EXPECT_EQ(root_.Head(object_).Must().Header("etag"), etag);
  EXPECT_EQ(TextsAt(root_.Get(bucket_ + "?prefix=k").Must(), "Contents/ETag"), Strings{etag});
}

TEST_F(ChecksumRulesTest, APartThatWasReplacedDoesNotCompleteWithItsFirstEtag) {
  const std::string upload = BeginUpload(root_, object_);
  const std::string first = client_.StorePart(upload, 1, data_);
  client_.StorePart(upload, 1, std::string(data_.rbegin(), data_.rend()));
  EXPECT_THAT(client_.Complete(upload, {first}), IsS3Error(400, "InvalidPart"));
}

// --- copies ---

TEST_F(ChecksumRulesTest, ACopyOntoItselfCanAddAChecksum) {
  client_.Store(object_, data_);
  Copy(root_, object_, object_,
       {{"x-amz-checksum-algorithm", "SHA256"}, {"x-amz-metadata-directive", "REPLACE"}})
      .Must();
  ExpectChecksumOfData("SHA256");
}

TEST_F(ChecksumRulesTest, ACopyOfAMultipartObjectHasNoCompositeValues) {
  StoreWithCompositeSha256(source_);
  EXPECT_EQ(TextsAt(client_.Copy(source_, object_).Must(), "ETag"), Strings{ReferenceEtag(data_)});
  ExpectChecksumOfData("SHA256");
}

TEST_F(ChecksumRulesTest, ACopyAcceptsTheChecksumOfItsContent) {
  client_.Store(source_, data_, ChecksumClaim("CRC32", data_));
  const std::string part = BeginUpload(root_, object_) + "&partNumber=1";
  const Fields range = {{"x-amz-copy-source-range", "bytes=1-2"}};
  for (const char* algorithm : {"CRC32", "SHA256"}) {
    SCOPED_TRACE(algorithm);
    const Fields whole = ChecksumClaim(algorithm, data_);
    for (const std::string& source : {source_, object_}) {
      SCOPED_TRACE(source);
      client_.Copy(source, object_, whole).Must();
      ExpectChecksumOfData(algorithm);
    }
    client_.Copy(source_, object_, ChecksumClaim(algorithm, "")).Must();
    client_.Copy(source_, part, Joined(range, ChecksumClaim(algorithm, data_.substr(1, 2)))).Must();
    EXPECT_THAT(client_.Copy(source_, part, Joined(range, whole)), IsS3Error(400, "BadDigest"));
  }
  EXPECT_THAT(client_.Copy(source_, object_, {{"x-amz-checksum-crc32", "?"}}),
              IsS3Error(400, "InvalidRequest"));
}

}  // namespace
}  // namespace ballast::harness
