// SPDX-License-Identifier: Apache-2.0
#include <set>

#include "absl/strings/escaping.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "client/public/client.h"
#include "s3/body/checksum.h"
#include "tests/integration/s3/handlers/handler_case.h"

namespace ballast::harness {
namespace {

constexpr size_t kFrame = 65536;
constexpr char kSse[] = "x-amz-server-side-encryption";
constexpr char kSseAlgorithm[] = "x-amz-server-side-encryption-customer-algorithm";
constexpr char kSseKey[] = "x-amz-server-side-encryption-customer-key";
constexpr char kSseKeyMd5[] = "x-amz-server-side-encryption-customer-key-md5";

Headers CustomerKey(const std::string& key) {
  return {
      {kSseAlgorithm, "AES256"}, {kSseKey, absl::Base64Escape(key)}, {kSseKeyMd5, ContentMd5(key)}};
}

// What later requests must repeat for an object that was created with `mode`.
Headers KeyOf(Headers mode) {
  std::erase_if(mode, [](const auto& header) {
    return !header.first.starts_with(absl::StrCat(kSse, "-customer"));
  });
  return mode;
}

Headers SourceKeyOf(const Headers& mode) {
  Headers source;
  for (const auto& [name, value] : KeyOf(mode)) {
    source[absl::StrReplaceAll(name, {{"x-amz-", "x-amz-copy-source-"}})] = value;
  }
  return source;
}

std::string ModeName(const Headers& headers) {
  if (headers.contains(kSseAlgorithm)) return "customer";
  return headers.contains(kSse) && headers.at(kSse) == "AES256" ? "s3" : "plain";
}

Headers UserMetadata(const Reply& reply) {
  Headers metadata = reply.headers;
  std::erase_if(metadata,
                [](const auto& header) { return !header.first.starts_with("x-amz-meta-"); });
  return metadata;
}

std::string EtagInBody(const Reply& reply) {
  return absl::StrReplaceAll(reply.Xml("ETag"), {{"&quot;", "\""}, {"&#34;", "\""}});
}

Headers Crc32Header(const std::string& data) {
  return {{"x-amz-checksum-crc32",
           absl::Base64Escape(s3::ComputeChecksum(s3::ChecksumKind::kCrc32, data))}};
}

class EncryptionTest : public HandlerCase {
 protected:
  void ExpectReads(const std::string& target, const std::string& data, const Headers& mode) const {
    EXPECT_TRUE(root_.Get(target, KeyOf(mode)).Must().body == data) << target;
  }

  void ExpectRange(const std::string& path, const std::string& data, size_t first, size_t last,
                   const Headers& mode) const {
    const std::string range = absl::StrCat("bytes=", first, "-", last);
    const Reply reply = root_.Get(path, Merged(KeyOf(mode), {{"range", range}})).Must();
    EXPECT_TRUE(reply.body == data.substr(first, last - first + 1)) << path << " " << range;
  }

  // The part numbers are 1, 3, 5 and so on.
  Reply Upload(const Strings& parts, const Headers& headers) const {
    const std::string upload = BeginUpload(root_, object_, headers);
    std::map<int, std::string> etags;
    for (int number = 1; const std::string& part : parts) {
      const std::string target = absl::StrCat(upload, "&partNumber=", number);
      etags[number] = root_.Put(target, part, KeyOf(headers)).Must().Header("etag");
      number += 2;
    }
    return CompleteUpload(root_, upload, etags).Must();
  }

  const Headers plain_{};
  const Headers sse_s3_ = {{kSse, "AES256"}};
  const Headers sse_c_ = CustomerKey(std::string(32, 'a'));
  const Headers other_sse_c_ = CustomerKey(std::string(32, 'b'));
  const std::string copy_ = bucket_ + "/copy";
};

TEST_F(EncryptionTest, SizesRangesAndEtagsReferToThePlaintext) {
  for (const size_t size : std::vector<size_t>{0, 1, 4096, kFrame, kFrame + 1, 5'000'001}) {
    const std::string data = ContentOfSize(size);
    const std::string md5 =
        absl::BytesToHexString(s3::ComputeChecksum(s3::ChecksumKind::kMd5, data));
    for (const Headers& mode : {sse_s3_, sse_c_}) {
      SCOPED_TRACE(absl::StrCat(ModeName(mode), " ", size));
      const Reply put = root_.Put(object_, data, mode).Must();
      const Reply head = root_.Head(object_, KeyOf(mode)).Must();
      const Reply listed = root_.Get(bucket_ + "?list-type=2");
      EXPECT_EQ(ModeName(put.headers), ModeName(mode));
      EXPECT_EQ(ModeName(head.headers), ModeName(mode));
      EXPECT_EQ(head.Header("content-length"), std::to_string(size));
      EXPECT_EQ(listed.Xml("Size"), std::to_string(size));
      EXPECT_EQ(UserMetadata(head), Headers{});
      EXPECT_EQ(head.Header("etag"), put.Header("etag"));
      EXPECT_EQ(EtagInBody(listed), put.Header("etag"));
      EXPECT_EQ(put.Header("etag") == '"' + md5 + '"', mode == sse_s3_);
      ExpectReads(object_, data, mode);
      for (const size_t first : std::set<size_t>{0, kFrame - 1, kFrame, size - 1}) {
        if (first >= size) continue;
        ExpectRange(object_, data, first, first, mode);
        ExpectRange(object_, data, first, first + 17 * kFrame, mode);
      }
      const Headers beyond = {{"range", absl::StrCat("bytes=", size, "-")}};
      EXPECT_EQ(root_.Get(object_, Merged(KeyOf(mode), beyond)).status, 416);
    }
  }
}

TEST_F(EncryptionTest, AMissingWrongOrNeedlessKeyReturnsNoBytes) {
  for (const auto& [mode, given] : std::vector<std::pair<Headers, Headers>>{
           {sse_c_, plain_}, {sse_c_, other_sse_c_}, {sse_s3_, sse_c_}, {plain_, sse_c_}}) {
    SCOPED_TRACE(ModeName(mode) + " as " + ModeName(given));
    root_.Put(object_, "secret", mode).Must();
    EXPECT_EQ(root_.Get(object_, given).status, 400);
    EXPECT_EQ(root_.Head(object_, given).status, 400);
    EXPECT_EQ(Copy(root_, object_, copy_, SourceKeyOf(given)).status, 400);
  }
  const std::string part = BeginUpload(root_, copy_, sse_c_) + "&partNumber=1";
  EXPECT_EQ(root_.Put(part, "x").status, 400);
  EXPECT_EQ(root_.Put(part, "x", other_sse_c_).status, 400);
  EXPECT_EQ(root_.Head(copy_).status, 404);
}

TEST_F(EncryptionTest, InvalidRequestsStoreNothing) {
  EXPECT_EQ(root_.Put(object_, "data", {{kSse, "aws:kms"}}).status, 501);
  Headers without_algorithm = sse_c_;
  without_algorithm.erase(kSseAlgorithm);
  for (const Headers& given :
       {Headers{{kSse, "DES"}},
        Merged(sse_s3_, {{"x-amz-server-side-encryption-aws-kms-key-id", "id"}}),
        Merged(sse_s3_, sse_c_), Headers{{kSseAlgorithm, "AES256"}}, without_algorithm,
        CustomerKey("short"), Merged(sse_c_, {{kSseAlgorithm, "DES"}}),
        Merged(sse_c_, {{kSseKeyMd5, ContentMd5("other")}}),
        Merged(sse_s3_, {{"content-md5", ContentMd5("other")}})}) {
    EXPECT_EQ(root_.Put(object_, "data", given).status, 400) << ::testing::PrintToString(given);
  }
  EXPECT_EQ(root_.Head(object_).status, 404);
}

TEST_F(EncryptionTest, UserMetadataCannotSetCipherFields) {
  const Headers forged = {{"x-amz-meta-x-ballast-encryption", "1 customer AAAA"},
                          {"x-amz-meta-x-ballast-plain-size", "1"}};
  for (const Headers& mode : {plain_, sse_s3_, sse_c_}) {
    root_.Put(object_, "data", Merged(forged, mode)).Must();
    ExpectReads(object_, "data", mode);
    EXPECT_EQ(UserMetadata(root_.Head(object_, KeyOf(mode))), forged);
  }
}

TEST_F(EncryptionTest, PartsOfOddSizesAreReadAcrossEveryBoundary) {
  Strings parts;
  std::string data;
  std::set<size_t> edges;
  for (const size_t size : std::vector<size_t>{kFrame + 1, 0, 1, 2 * kFrame, 1'100'000, 13}) {
    data += parts.emplace_back(ContentOfSize(size));
    edges.insert({data.size() - 1, data.size()});
  }
  edges.erase(data.size());
  for (const Headers& mode : {sse_s3_, sse_c_}) {
    SCOPED_TRACE(ModeName(mode));
    EXPECT_EQ(ModeName(Upload(parts, mode).headers) == "s3", mode == sse_s3_);
    ExpectReads(object_, data, mode);
    for (const size_t first : edges) {
      for (const size_t last : edges) {
        if (first < last) ExpectRange(object_, data, first, last, mode);
      }
    }
    for (size_t i = 0; i < parts.size(); ++i) {
      if (parts[i].empty()) continue;
      ExpectReads(absl::StrCat(object_, "?partNumber=", i + 1), parts[i], mode);
    }
  }
}

TEST_F(EncryptionTest, APartSentAgainReplacesTheFirstAndKeepsItsEtag) {
  const std::string upload = BeginUpload(root_, object_, sse_c_);
  const auto send = [&](const std::string& body) {
    return root_.Put(upload + "&partNumber=1", body, Merged(sse_c_, Crc32Header(body))).Must();
  };
  const std::string etag = send("right").Header("etag");
  send("wrong and longer");
  send("right");
  const Reply listed = root_.Get(upload);
  EXPECT_EQ(listed.XmlAll("Size"), Strings{"5"});
  EXPECT_EQ(EtagInBody(listed), etag);
  // The response to the first attempt may be lost.
  for (int attempt = 0; attempt < 2; ++attempt) CompleteUpload(root_, upload, {{1, etag}}).Must();
  ExpectReads(object_, "right", sse_c_);
}

TEST_F(EncryptionTest, AnObjectMayHaveMorePartSizesThanTheMetadataHolds) {
  Strings parts(230);
  for (size_t i = 0; i < parts.size(); ++i) parts[i] = ContentOfSize(1000 + i);
  const std::string data = absl::StrJoin(parts, "");
  Upload(parts, Merged(sse_s3_, {{"x-amz-meta-full", std::string(6100, 'x')}}));
  EXPECT_THAT(store_.client().Stat(object_.substr(1)).value().SerializeAsString(),
              ::testing::HasSubstr("x-ballast-part-groups"));
  Copy(root_, object_, copy_, sse_s3_).Must();
  Copy(root_, object_, bucket_ + "/plain").Must();
  for (const std::string& path : {object_, copy_, bucket_ + "/plain"}) {
    ExpectReads(path, data, plain_);
    for (size_t first = 999; first < data.size(); first += 30'011) {
      ExpectRange(path, data, first, first + 2500, plain_);
    }
  }
}

TEST_F(EncryptionTest, CopiesWorkInAllCombinations) {
  const Strings parts = {ContentOfSize(1'100'001), ContentOfSize(77)};
  const std::string data = parts[0] + parts[1];
  const Headers metadata = {{"x-amz-meta-a", "1"}};
  for (const Headers& source : {plain_, sse_s3_, sse_c_}) {
    Upload(parts, Merged(source, metadata));
    for (const Headers& target : {plain_, sse_s3_, other_sse_c_}) {
      SCOPED_TRACE(ModeName(source) + " to " + ModeName(target));
      const Reply copied = Copy(root_, object_, copy_, Merged(SourceKeyOf(source), target)).Must();
      const Reply head = root_.Head(copy_, KeyOf(target)).Must();
      EXPECT_EQ(ModeName(copied.headers), ModeName(target));
      EXPECT_EQ(ModeName(head.headers), ModeName(target));
      EXPECT_EQ(UserMetadata(head), metadata);
      EXPECT_EQ(head.Header("etag"), EtagInBody(copied));
      ExpectReads(copy_, data, target);

      const std::string upload = BeginUpload(root_, bucket_ + "/pieces", target);
      Headers headers = Merged(SourceKeyOf(source), KeyOf(target));
      headers["x-amz-copy-source-range"] = absl::StrCat("bytes=", kFrame + 1, "-", data.size() - 2);
      Copy(root_, object_, upload + "&partNumber=1", headers).Must();
      headers["x-amz-copy-source-range"] = "bytes=0-0";
      Copy(root_, object_, upload + "&partNumber=2", headers).Must();
      CompleteUpload(root_, upload, {{1, ""}, {2, ""}}).Must();
      ExpectReads(bucket_ + "/pieces", data.substr(kFrame + 1, data.size() - kFrame - 2) + data[0],
                  target);
    }
  }
}

TEST_F(EncryptionTest, ACopyOntoItselfChangesKeyAndBytesTogether) {
  for (const std::string& data : {std::string(), ContentOfSize(3 * kFrame)}) {
    const Headers checksum = Crc32Header(data);
    root_.Put(object_, data, checksum).Must();
    Headers before;
    for (const Headers& after : {sse_s3_, sse_s3_, sse_c_, other_sse_c_, sse_s3_, sse_c_, plain_}) {
      Copy(root_, object_, object_, Merged(SourceKeyOf(before), after)).Must();
      ExpectReads(object_, data, after);
      const Reply head =
          root_.Head(object_, Merged(KeyOf(after), {{"x-amz-checksum-mode", "ENABLED"}}));
      EXPECT_EQ(ModeName(head.headers), ModeName(after));
      EXPECT_EQ(head.Header("x-amz-checksum-crc32"), checksum.at("x-amz-checksum-crc32"));
      if (before.contains(kSseKey)) {
        EXPECT_EQ(root_.Get(object_, before).status, 400);
      }
      before = after;
    }
  }
}

}  // namespace
}  // namespace ballast::harness
