// SPDX-License-Identifier: Apache-2.0
// Expected checksums and signatures were made with Python's hashlib, zlib and hmac.
#include "s3/body/payload.h"

#include <gtest/gtest.h>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "catalog/protocol/s3_error.h"
#include "s3/auth/signature_v4.h"
#include "tests/unit/s3/wire_request.h"

namespace ballast::s3 {
namespace {

// The text that a request brings, or the name of the error; by small reads from small pieces.
std::string Receive(const std::string& wire, const Caller& caller = {},
                    absl::Span<const ChecksumKind> also = {},
                    std::vector<Checksum>* checksums = nullptr) {
  std::string first;
  for (const size_t step : {size_t{1}, size_t{7}, size_t{SIZE_MAX}}) {
    const WireRequest request(wire, step);
    const auto payload = Payload::Open(*request, caller);
    for (const ChecksumKind kind : also) {
      if (payload.ok()) (*payload)->Need(kind);
    }
    const auto text = payload.ok() ? ReadAll(**payload, 1 << 20) : payload.status();
    const std::string result = text.ok() ? *text : ErrorOf(text.status()).name;
    if (step == 1) {
      first = result;
    }
    EXPECT_EQ(result, first);
    if (checksums != nullptr && payload.ok()) {
      *checksums = (*payload)->checksums();
    }
  }
  return first;
}

std::string Plain(absl::string_view header, absl::string_view body = "hello world") {
  return absl::StrCat(Lines({"PUT /b/k HTTP/1.1", "Host: h",
                             absl::StrCat("Content-Length: ", body.size()), header, ""}),
                      body);
}

TEST(PayloadTest, ChecksEveryKindOfChecksumInTheHeaders) {
  const std::pair<const char*, const char*> kFit[] = {
      {"x-amz-content-sha256: b94d27b9934d3e08a52e52d7da7dabfac484efe37a5380ee9088f7ace2efcde9",
       "XAmzContentSHA256Mismatch"},
      {"Content-MD5: XrY7u+Ae7tCTyyK7j1rNww==", "BadDigest"},
      {"x-amz-checksum-crc32: DUoRhQ==", "BadDigest"},
      {"x-amz-checksum-crc32c: yZRlqg==", "BadDigest"},
      {"x-amz-checksum-crc64nvme: jSnVw/bqjr4=", "BadDigest"},
      {"x-amz-checksum-sha1: Kq5sNclPz7QV2+lfQIuc6R7oRu0=", "BadDigest"},
      {"x-amz-checksum-sha256: uU0nuZNNPgilLlLX2n2r+sSE7+N6U4DukIj3rOLvzek=", "BadDigest"}};
  for (const auto& [header, error] : kFit) {
    EXPECT_EQ(Receive(Plain(header)), "hello world") << header;
    EXPECT_EQ(Receive(Plain(header, "hello worle")), error) << header;
  }
  EXPECT_EQ(Receive(Plain("x-amz-content-sha256: UNSIGNED-PAYLOAD")), "hello world");
}

TEST(PayloadTest, RefusesHeadersThatAreNoChecksums) {
  EXPECT_EQ(Receive(Plain("Content-MD5: XrY7")), "InvalidDigest");
  EXPECT_EQ(Receive(Plain("Content-MD5: ?")), "InvalidDigest");
  EXPECT_EQ(Receive(Plain("x-amz-checksum-crc32: DUoRhQ")), "hello world");  // no padding is needed
  EXPECT_EQ(Receive(Plain("x-amz-checksum-crc32: DUoRhYU=")), "InvalidRequest");
  EXPECT_EQ(Receive(Plain("x-amz-content-sha256: b94d")), "InvalidRequest");
  EXPECT_EQ(Receive(Plain("x-amz-content-sha256: STREAMING-SOMETHING")), "InvalidRequest");
}

TEST(PayloadTest, TellsTheChecksumsThatWereSentOrAskedFor) {
  std::vector<Checksum> checksums;
  Receive(Plain("x-amz-checksum-crc32: DUoRhQ=="), {}, {ChecksumKind::kMd5, ChecksumKind::kCrc32},
          &checksums);
  ASSERT_EQ(checksums.size(), 2U);
  EXPECT_EQ(checksums[0].kind, ChecksumKind::kCrc32);
  EXPECT_EQ(absl::BytesToHexString(checksums[0].value), "0d4a1185");
  EXPECT_EQ(checksums[1].kind, ChecksumKind::kMd5);
  EXPECT_EQ(absl::BytesToHexString(checksums[1].value), "5eb63bbbe01eeed093cb22bb8f5acdc3");
}

TEST(PayloadTest, ChecksumsOfACompletedUploadAreNotThoseOfTheBody) {
  std::string wire = Plain("x-amz-checksum-crc32: AAAAAA==");
  EXPECT_EQ(Receive(wire), "BadDigest");
  wire.replace(0, 8, "POST /b/k?uploadId=1");
  EXPECT_EQ(Receive(wire), "hello world");
}

TEST(PayloadTest, ABodyThatEndsTooEarlyIsIncomplete) {
  EXPECT_EQ(Receive(Lines({"PUT /b/k HTTP/1.1", "Host: h", "Content-Length: 12", ""}) + "hello"),
            "IncompleteBody");
}

// As the newest Python clients send it: both kinds of chunks, with other borders.
std::string Unsigned(absl::string_view body, absl::string_view more = "x: y",
                     absl::string_view declared = "x-amz-checksum-crc32") {
  std::string wire =
      Lines({"PUT /b/k HTTP/1.1", "Host: h", "Transfer-Encoding: chunked",
             "Content-Encoding: aws-chunked", absl::StrCat("x-amz-trailer: ", declared),
             "x-amz-content-sha256: STREAMING-UNSIGNED-PAYLOAD-TRAILER", more, ""});
  for (; !body.empty(); body.remove_prefix(std::min<size_t>(5, body.size()))) {
    const absl::string_view piece = body.substr(0, 5);
    absl::StrAppend(&wire, piece.size(), "\r\n", piece, "\r\n");
  }
  return wire + "0\r\n\r\n";
}

TEST(PayloadTest, ReadsChunksWithinChunksAndTheChecksumBehindThem) {
  const std::string body =
      "6\r\nhello \r\n5\r\nworld\r\n0\r\nx-amz-checksum-crc32:DUoRhQ==\r\n\r\n";
  EXPECT_EQ(Receive(Unsigned(body)), "hello world");
  EXPECT_EQ(Receive(Unsigned(body, "x-amz-decoded-content-length: 11")), "hello world");
  EXPECT_EQ(Receive(Unsigned(body, "x-amz-decoded-content-length: 12")), "IncompleteBody");
  EXPECT_EQ(Receive(Unsigned(absl::StrReplaceAll(body, {{"world", "worle"}}))), "BadDigest");
  EXPECT_EQ(Receive(Unsigned(absl::StrReplaceAll(body, {{"DUoR", "DUo"}}))), "InvalidRequest");
  EXPECT_EQ(Receive(Unsigned(body + "x")), "InvalidRequest");
  EXPECT_EQ(Receive(Unsigned(body.substr(0, body.size() - 2))), "IncompleteBody");
}

TEST(PayloadTest, TheTrailersAreThoseThatWereAnnounced) {
  const std::string with = "0\r\nx-amz-checksum-crc32:AAAAAA==\r\n\r\n";
  EXPECT_EQ(Receive(Unsigned(with)), "");
  EXPECT_EQ(Receive(Unsigned(with, "x: y", "")), "InvalidRequest");
  EXPECT_EQ(Receive(Unsigned("0\r\n\r\n")), "InvalidRequest");
  EXPECT_EQ(Receive(Unsigned("0\r\n\r\n", "x: y", "")), "");
}

// A caller whose signature is `seed`, made with the key of AWS's examples.
Caller SignedBy(absl::string_view seed) {
  const CredentialV4 credential{"AKIAIOSFODNN7EXAMPLE", "20130524", "us-east-1", "s3"};
  return {credential.access_key_id, credential.region,
          ChunkSigning{DeriveKeyV4("wJalrXUtnFEMI/K7MDENG/bPxRfiCYEXAMPLEKEY", credential),
                       "20130524T000000Z", credential.Scope(), std::string(seed)}};
}

std::string SignedWire(absl::string_view kind, absl::string_view body) {
  return absl::StrCat(
      Lines({"PUT /b/k HTTP/1.1", "Host: h", absl::StrCat("Content-Length: ", body.size()),
             absl::StrCat("x-amz-content-sha256: STREAMING-AWS4-HMAC-SHA256-PAYLOAD", kind),
             absl::StrCat("x-amz-trailer: ", kind.empty() ? "" : "x-amz-checksum-crc32"), ""}),
      body);
}

// The example of AWS's documentation, without Content-Encoding, as restic sends it.
TEST(PayloadTest, ChecksTheSignatureOfEachChunk) {
  const Caller caller =
      SignedBy("4f232c4386841ef735655705268965c44a0e4690baa4adea153f7db9fa80a0a9");
  const std::string long_text(65536, 'a');
  const std::string short_text(1024, 'a');
  const std::string body = Lines(
      {"10000;chunk-signature=ad80c730a21e5b8d04586a2213dd63b9a0e99e0e2307b0ade35a65485a288648",
       long_text,
       "400;chunk-signature=0055627c9e194cb4542bae2aa5492e3c1575bbb81b612b7d234b86a503ef5497",
       short_text,
       "0;chunk-signature=b6c6ea8a5354eaf15b3cb7646744f4275b71ea724fed81ceb9323e279d449df9", ""});
  EXPECT_EQ(body.size(), 66824U);
  EXPECT_EQ(Receive(SignedWire("", body), caller), long_text + short_text);
  EXPECT_EQ(Receive(SignedWire("", body), SignedBy("4f")), "SignatureDoesNotMatch");
  EXPECT_EQ(Receive(SignedWire("", body)), "InvalidRequest");  // nobody signed the head
  for (const size_t place : {size_t{100}, size_t{70}, body.size() - 10}) {
    std::string other = body;
    other[place] = 'b';
    EXPECT_EQ(Receive(SignedWire("", other), caller), "SignatureDoesNotMatch") << place;
  }
}

TEST(PayloadTest, ChecksTheSignatureOfTheTrailers) {
  const Caller caller =
      SignedBy("8fe28c52e98457413e95362ad13b9fd1e7f80ccfb47c3cbabe9b0856d72c7f9f");
  const std::string body = Lines(
      {"6;chunk-signature=26c6fcc87808258593e6368168619448e63e4164efd44eaf00de94ccbf2701cb",
       "hello ",
       "5;chunk-signature=6b9cfe8657d1b84d7668779e760f66eeef6e417a172da3f7fc6f724cb54d3071",
       "world",
       "0;chunk-signature=61411e4b3dd052c934b7108efcd7378ed3bd33b0461b3ff83f1471e44f423271",
       "x-amz-checksum-crc32:DUoRhQ==\n",
       "x-amz-trailer-signature:2dc5628ea2c673dfe373ef08ad1b89cf6575e28ed58396e8fe9f6d984426651c",
       ""});
  EXPECT_EQ(Receive(SignedWire("-TRAILER", body), caller), "hello world");
  EXPECT_EQ(Receive(SignedWire("-TRAILER", absl::StrReplaceAll(body, {{"e:2d", "e:2e"}})), caller),
            "SignatureDoesNotMatch");
}

}  // namespace
}  // namespace ballast::s3
