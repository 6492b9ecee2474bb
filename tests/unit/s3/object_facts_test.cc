// SPDX-License-Identifier: Apache-2.0
#include "catalog/objects/object_facts.h"

#include <numeric>

#include "absl/strings/str_cat.h"
#include "catalog/documents/cors.h"
#include "catalog/protocol/errors.h"
#include "common/base/byte_units.h"
#include "common/types/error.h"
#include "gtest/gtest.h"
#include "s3/lifecycle.h"

namespace ballast::s3 {
namespace {

v1::ObjectInfo Object() {
  v1::ObjectInfo object;
  object.set_generation(7);
  object.set_size_bytes(1000);
  object.set_crc32c(0xabcd);
  object.set_modified_unix_ms(1'766'000'000'500);
  return object;
}

Request With(const std::vector<HeaderField>& headers) {
  Request request;
  request.headers = headers;
  return request;
}

TEST(ObjectFactsTest, AnEtagIsAnMd5OrLooksLikeNone) {
  v1::ObjectInfo object = Object();
  EXPECT_EQ(EtagOf(object), "00000000000000070000abcd000003e8-1");
  v1::UserMetadata& parts = *object.add_metadata();
  parts.set_name(kPartsName);
  parts.set_value("13");
  EXPECT_EQ(EtagOf(object), "00000000000000070000abcd000003e8-13");
  parts.set_name(kEtagName);
  parts.set_value("5d41402abc4b2a76b9719d911017c592");
  EXPECT_EQ(EtagOf(object), "5d41402abc4b2a76b9719d911017c592");
}

TEST(ObjectFactsTest, RangesAreCutAtTheEnd) {
  const auto range = [](absl::string_view header, uint64_t size) {
    const auto parsed = ParseRange(header, size);
    EXPECT_TRUE(parsed.ok()) << header;
    return !parsed.ok() || !parsed->has_value()
               ? std::make_pair(uint64_t{0}, uint64_t{0})
               : std::make_pair((*parsed)->offset_bytes, *(*parsed)->length_bytes);
  };
  EXPECT_EQ(range("bytes=0-", 10), std::make_pair(uint64_t{0}, uint64_t{10}));
  EXPECT_EQ(range("bytes=3-5", 10), std::make_pair(uint64_t{3}, uint64_t{3}));
  EXPECT_EQ(range("bytes=3-99", 10), std::make_pair(uint64_t{3}, uint64_t{7}));
  EXPECT_EQ(range("bytes=-4", 10), std::make_pair(uint64_t{6}, uint64_t{4}));
  EXPECT_EQ(range("bytes=-40", 10), std::make_pair(uint64_t{0}, uint64_t{10}));
  for (const char* ignored : {"bytes=5-3", "bytes=x-", "lines=1-2", "bytes=1-2,4-5", "bytes=-"}) {
    EXPECT_EQ(range(ignored, 10).second, 0u) << ignored;
  }
  for (const char* beyond : {"bytes=10-", "bytes=10-12", "bytes=-0"}) {
    EXPECT_EQ(ErrorOf(ParseRange(beyond, 10).status()).name, kInvalidRange.name) << beyond;
  }
}

TEST(ObjectFactsTest, ARangeIsGuessedWithoutTheSize) {
  EXPECT_EQ(GuessRange("bytes=3-5").offset_bytes, 3u);
  EXPECT_EQ(GuessRange("bytes=3-5").length_bytes, 3u);
  EXPECT_EQ(GuessRange("bytes=3-").offset_bytes, 3u);
  EXPECT_GT(GuessRange("bytes=3-").length_bytes, uint64_t{1} << 60);
  EXPECT_EQ(GuessRange("bytes=-4").offset_bytes, 0u);
  EXPECT_EQ(GuessRange("bytes=-4").length_bytes, 4u);
  for (const char* whole :
       {"", "bytes=5-3", "bytes=1-2,4-5", "bytes=-0", "bytes=18446744073709551615-"}) {
    EXPECT_EQ(GuessRange(whole).offset_bytes, 0u) << whole;
    EXPECT_FALSE(GuessRange(whole).length_bytes.has_value()) << whole;
  }
}

TEST(ObjectFactsTest, ConditionsAreThoseOfHttp) {
  const v1::ObjectInfo object = Object();
  const std::string etag = Quoted(EtagOf(object));
  const std::string same = HttpDate(object.modified_unix_ms());
  const auto name = [&](const std::vector<HeaderField>& headers, bool read) {
    const absl::Status status = CheckConditions(With(headers), object, read);
    return status.ok() ? "" : ErrorOf(status).name;
  };
  EXPECT_EQ(name({{"if-match", etag}}, true), "");
  EXPECT_EQ(name({{"if-match", "\"x\", *"}}, true), "");
  EXPECT_EQ(name({{"if-match", "\"x\""}}, true), kPreconditionFailed.name);
  EXPECT_EQ(name({{"if-none-match", etag}}, true), kNotModified.name);
  EXPECT_EQ(name({{"if-none-match", etag}}, false), kPreconditionFailed.name);
  EXPECT_EQ(name({{"if-modified-since", same}}, true), kNotModified.name);
  EXPECT_EQ(name({{"if-unmodified-since", same}}, true), "");
  EXPECT_EQ(name({{"if-unmodified-since", HttpDate(0)}}, true), kPreconditionFailed.name);
  // An ETag outweighs a date.
  EXPECT_EQ(name({{"if-none-match", "\"x\""}, {"if-modified-since", same}}, true), "");
}

TEST(ObjectFactsTest, WhatIsStoredComesFromHeadersAndNotFromTheFraming) {
  const std::vector<HeaderField> headers = {{"content-type", "text/plain"},
                                            {"content-encoding", "gzip, aws-chunked"},
                                            {"x-amz-meta-mtime", "12.5"},
                                            {"x-amz-date", "now"},
                                            {"host", "h"}};
  const client::MetadataPairs expected = {
      {"content-type", "text/plain"}, {"content-encoding", "gzip"}, {"x-amz-meta-mtime", "12.5"}};
  EXPECT_EQ(*MetadataOf(With(headers)), expected);
  const absl::Status large =
      MetadataOf(With({{"x-amz-meta-a", std::string(KiB(7), 'a')}})).status();
  EXPECT_EQ(ErrorOf(large).name, kMetadataTooLarge.name);
}

TEST(ObjectFactsTest, PartsAreFoundByTheirPlace) {
  v1::ObjectInfo object = Object();
  const auto range = [&](absl::string_view number) -> std::string {
    const auto found = PartRange(object, number);
    if (!found.ok()) return ErrorOf(found.status()).name;
    return !found->has_value() ? "all"
                               : absl::StrCat((*found)->offset_bytes, "+", *(*found)->length_bytes);
  };
  EXPECT_EQ(range("1"), "all");  // never in parts
  EXPECT_EQ(range("2"), kInvalidPartNumber.name);
  EXPECT_EQ(range("0"), kInvalidArgument.name);
  EXPECT_EQ(range("x"), kInvalidArgument.name);
  const auto set = [&](const char* name, const std::string& value) {
    v1::UserMetadata& entry = *object.add_metadata();
    entry.set_name(name);
    entry.set_value(value);
  };
  set(kPartsName, "6");
  EXPECT_EQ(range("1"), kNotImplemented.name);
  const std::string sizes = PartSizes({100, 100, 100, 0, 300, 400});
  EXPECT_EQ(sizes, "100*3,0,300,400");
  set(kPartSizesName, sizes);
  EXPECT_EQ(range("1"), "0+100");
  EXPECT_EQ(range("3"), "200+100");
  EXPECT_EQ(range("4"), kInvalidRange.name);
  EXPECT_EQ(range("5"), "300+300");
  EXPECT_EQ(range("6"), "600+400");
  EXPECT_EQ(range("7"), kInvalidPartNumber.name);
  for (const char* wrong : {"1001", "500*3", "100,901", "18446744073709551615*2", "x", ""}) {
    object.mutable_metadata(1)->set_value(wrong);
    EXPECT_EQ(range("2"), kNotImplemented.name) << wrong;
  }
  std::vector<uint64_t> many(10'000);
  std::iota(many.begin(), many.end(), 1);
  EXPECT_EQ(PartSizes(many), "");
}

TEST(CorsTest, TheFirstRuleThatFitsAnswers) {
  constexpr char kRules[] =
      "<CORSConfiguration><CORSRule><AllowedOrigin>https://*.example.com</AllowedOrigin>"
      "<AllowedMethod>PUT</AllowedMethod><AllowedHeader>x-amz-*</AllowedHeader></CORSRule>"
      "<CORSRule><AllowedOrigin>*</AllowedOrigin><AllowedMethod>GET</AllowedMethod></CORSRule>"
      "</CORSConfiguration>";
  const auto origin = [&](const char* from, const char* method, const char* headers) {
    const auto answer = CorsHeaders(kRules, from, method, headers);
    return answer.empty() ? "" : answer.front().second;
  };
  EXPECT_EQ(origin("https://a.example.com", "PUT", "X-Amz-Date, x-amz-acl"),
            "https://a.example.com");
  EXPECT_EQ(origin("https://a.example.com", "PUT", "authorization"), "");
  EXPECT_EQ(origin("https://elsewhere", "PUT", ""), "");
  EXPECT_EQ(origin("https://elsewhere", "GET", ""), "*");
  EXPECT_TRUE(CorsHeaders("", "https://a", "GET", "").empty());
}

TEST(LifecycleTest, RulesThatAreNotUnderstoodRemoveNothing) {
  constexpr char kRules[] =
      "<LifecycleConfiguration xmlns=\"http://s3.amazonaws.com/doc/2006-03-01/\">"
      "<Rule><Filter><Prefix>tmp/</Prefix></Filter><Status>Enabled</Status>"
      "<Expiration><Days>2</Days></Expiration></Rule>"
      "<Rule><Prefix>old/</Prefix><Status>Disabled</Status><Expiration><Days>1</Days></"
      "Expiration></Rule>"
      "<Rule><Filter><Tag><Value>a</Value></Tag></Filter><Status>Enabled</Status>"
      "<Expiration><Days>1</Days></Expiration></Rule>"
      "<Rule><Filter><Prefix>a</Prefix><Other>1</Other></Filter><Status>Enabled</Status>"
      "<Expiration><Days>1</Days></Expiration></Rule>"
      "<Rule><Prefix>logs </Prefix><Status>Enabled</Status>"
      "<Expiration><Days>1</Days></Expiration></Rule>"
      "<Rule><Filter/><Status>Enabled</Status><AbortIncompleteMultipartUpload>"
      "<DaysAfterInitiation>7</DaysAfterInitiation></AbortIncompleteMultipartUpload></Rule>"
      "</LifecycleConfiguration>";
  const auto rules = ParseLifecycle(kRules);
  ASSERT_EQ(rules.size(), 3u);
  EXPECT_EQ(rules[0].prefix, "tmp/");
  EXPECT_EQ(rules[0].object_age, absl::Hours(48));
  EXPECT_EQ(rules[0].upload_age, absl::InfiniteDuration());
  EXPECT_EQ(rules[1].prefix, "logs ");
  EXPECT_EQ(rules[2].upload_age, absl::Hours(7 * 24));
  EXPECT_EQ(rules[2].object_age, absl::InfiniteDuration());
}

TEST(ToS3Test, LackOfSpaceIsSlowDownOnlyWithADelay) {
  for (const v1::Reason reason : {v1::REASON_NO_SPACE, v1::REASON_METADATA_FULL}) {
    v1::ErrorDetail detail;
    detail.set_reason(reason);
    EXPECT_EQ(ErrorOf(ToS3(ballast::MakeError(detail, "full"))).name, "InsufficientStorage");
    detail.set_retry_after_ms(100);
    EXPECT_EQ(ErrorOf(ToS3(ballast::MakeError(detail, "soon"))).name, "SlowDown");
  }
}

TEST(XmlDateTest, IsIso8601ToTheMillisecond) {
  EXPECT_EQ(XmlDate(0), "1970-01-01T00:00:00.000Z");
  EXPECT_EQ(XmlDate(1'709'251'199'007), "2024-02-29T23:59:59.007Z");
}

}  // namespace
}  // namespace ballast::s3
