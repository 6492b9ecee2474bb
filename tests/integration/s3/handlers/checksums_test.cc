// SPDX-License-Identifier: Apache-2.0
#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "s3/body/checksum.h"
#include "tests/integration/s3/handlers/handler_case.h"

namespace ballast::harness {
namespace {

// The checksums of multipart uploads. tests/e2e/s3/checksums_test.py compares the digests themselves
// with independent implementations.
struct ChecksumMode {
  std::string algorithm;
  std::string type;

  std::string Header() const { return "x-amz-checksum-" + absl::AsciiStrToLower(algorithm); }
  std::string Element() const { return "Checksum" + algorithm; }
  std::string Digest(const std::string& data) const {
    const auto kind = s3::ChecksumKindOfAlgorithm(algorithm);
    return kind.has_value() ? s3::ComputeChecksum(*kind, data) : "";
  }
  std::string Of(const std::string& data) const { return absl::Base64Escape(Digest(data)); }
  std::string OfObject(const Strings& parts) const {
    if (type == "FULL_OBJECT") return Of(absl::StrJoin(parts, ""));
    std::string digests;
    for (const std::string& part : parts) digests += Digest(part);
    return absl::StrCat(Of(digests), "-", parts.size());
  }
};

void PrintTo(const ChecksumMode& mode, std::ostream* out) {
  *out << mode.algorithm << "_" << mode.type;
}

std::vector<ChecksumMode> ChecksumModes() {
  std::vector<ChecksumMode> modes;
  for (const char* name : {"CRC32", "CRC32C", "CRC64NVME"}) modes.push_back({name, "FULL_OBJECT"});
  for (const char* name :
       {"CRC32", "CRC32C", "SHA1", "SHA256", "SHA512", "MD5", "XXHASH64", "XXHASH3", "XXHASH128"}) {
    modes.push_back({name, "COMPOSITE"});
  }
  return modes;
}

class UploadChecksumTest : public HandlerCase, public ::testing::WithParamInterface<ChecksumMode> {
 protected:
  void Begin() {
    upload_ = BeginUpload(
        root_, object_,
        {{"x-amz-checksum-algorithm", mode_.algorithm}, {"x-amz-checksum-type", mode_.type}});
    etags_.clear();
  }

  std::string NextPart() const { return absl::StrCat(upload_, "&partNumber=", etags_.size() + 1); }

  void UploadParts() {
    Begin();
    for (const std::string& part : parts_) {
      etags_.push_back(
          root_.Put(NextPart(), part, {{mode_.Header(), mode_.Of(part)}}).Must().Header("etag"));
    }
  }

  // Claims that the parts have the checksums of `parts`.
  Reply Complete(const Strings& parts, const Headers& headers = {},
                 const std::string& query = "") const {
    std::string body = "<CompleteMultipartUpload>";
    for (size_t i = 0; i < parts.size(); ++i) {
      absl::StrAppend(&body, "<Part><PartNumber>", i + 1, "</PartNumber><ETag>", etags_[i],
                      "</ETag><", mode_.Element(), ">", mode_.Of(parts[i]), "</", mode_.Element(),
                      "></Part>");
    }
    return root_.Post(upload_ + query, body + "</CompleteMultipartUpload>", headers);
  }

  void ExpectStored(const std::string& value) const {
    for (const char* method : {"HEAD", "GET"}) {
      const Reply reply =
          root_.Send(method, object_, "", {{"x-amz-checksum-mode", "ENABLED"}}).Must();
      EXPECT_EQ(reply.Header(mode_.Header()), value);
      EXPECT_EQ(reply.Header("x-amz-checksum-type"), mode_.type);
    }
    const Reply found =
        root_.Get(object_ + "?attributes", {{"x-amz-object-attributes", "Checksum"}});
    // Amazon omits the number of parts here.
    EXPECT_THAT(found.Xml(mode_.Element()),
                ::testing::AnyOf(value, value.substr(0, value.find('-'))));
    EXPECT_EQ(found.Xml("ChecksumType"), mode_.type);
  }

  static void ExpectBadRequest(const Reply& reply, const std::string& code) {
    EXPECT_EQ(reply.status, 400) << reply;
    EXPECT_EQ(reply.code, code) << reply;
  }

  const ChecksumMode mode_ = GetParam();
  const Strings parts_ = {ContentOfSize(66'000), ContentOfSize(3000), ContentOfSize(1001)};
  std::string upload_;
  Strings etags_;
};

INSTANTIATE_TEST_SUITE_P(All, UploadChecksumTest, ::testing::ValuesIn(ChecksumModes()),
                         ::testing::PrintToStringParamName());

TEST_P(UploadChecksumTest, ACompletedUploadHasTheChecksumOfItsType) {
  const std::string value = mode_.OfObject(parts_);
  for (const Headers& claims :
       {Headers{}, Headers{{mode_.Header(), value}, {"x-amz-checksum-type", mode_.type}}}) {
    UploadParts();
    const Reply result = Complete(parts_, claims).Must();
    EXPECT_EQ(result.Xml(mode_.Element()), value);
    EXPECT_EQ(result.Xml("ChecksumType"), mode_.type);
    ExpectStored(value);
    EXPECT_EQ(Complete(parts_, claims).Must().Xml(mode_.Element()), value);
  }
}

TEST_P(UploadChecksumTest, AWrongClaimDoesNotCompleteAnUpload) {
  UploadParts();
  const Strings reversed(parts_.rbegin(), parts_.rend());
  const std::string wrong = mode_.OfObject(reversed);
  const std::string encoded =
      absl::StrReplaceAll(wrong, {{"+", "%2B"}, {"/", "%2F"}, {"=", "%3D"}});
  ExpectBadRequest(Complete(parts_, {{mode_.Header(), wrong}}), "BadDigest");
  ExpectBadRequest(Complete(parts_, {}, "&" + mode_.Header() + "=" + encoded), "BadDigest");
  ExpectBadRequest(Complete(reversed), "InvalidPart");
  const ChecksumMode other = {mode_.algorithm == "SHA1" ? "SHA256" : "SHA1",
                              mode_.type == "COMPOSITE" ? "FULL_OBJECT" : "COMPOSITE"};
  EXPECT_EQ(Complete(parts_, {{"x-amz-checksum-type", other.type}}).status, 400);
  EXPECT_EQ(Complete(parts_, {{other.Header(), other.Of("other")}}).status, 400);
  EXPECT_EQ(root_.Get(object_).code, "NoSuchKey");
  Complete(parts_).Must();
}

TEST_P(UploadChecksumTest, CopiedPartsHaveTheChecksumOfTheirUpload) {
  const Strings parts = {parts_[0], parts_[0].substr(5, 95)};
  Write("source", parts[0]);
  Begin();
  for (const Headers& range : {Headers{}, Headers{{"x-amz-copy-source-range", "bytes=5-99"}}}) {
    const Reply result = Copy(root_, bucket_ + "/source", NextPart(), range).Must();
    EXPECT_EQ(result.Xml(mode_.Element()), mode_.Of(parts[etags_.size()]));
    etags_.push_back(result.Xml("ETag"));
  }
  Complete(parts).Must();
  ExpectStored(mode_.OfObject(parts));
}

}  // namespace
}  // namespace ballast::harness
