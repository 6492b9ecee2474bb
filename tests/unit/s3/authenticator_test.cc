// SPDX-License-Identifier: Apache-2.0
// The expected signatures are those of AWS's documentation, or were made with Python's hmac.
#include "s3/auth/authenticator.h"

#include <gtest/gtest.h>

#include "absl/strings/str_cat.h"
#include "catalog/protocol/s3_error.h"
#include "tests/unit/s3/wire_request.h"

namespace ballast::s3 {
namespace {

constexpr absl::string_view kEmptyHash =
    "e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855";
const absl::Time kThen = absl::FromCivil(absl::CivilSecond(2013, 5, 24), absl::UTCTimeZone());

class AuthenticatorTest : public testing::Test {
 protected:
  Authenticator Make(bool allow_v2 = true) {
    const auto find = [this](absl::string_view key,
                             absl::string_view) -> absl::StatusOr<std::string> {
      if (key != "AKIAIOSFODNN7EXAMPLE") return absl::NotFoundError("no such access key");
      return secret_;
    };
    return Authenticator({.allow_v2 = allow_v2, .domains = {"s3.amazonaws.com"}},
                         Authenticator::KeyStore{find});
  }
  // The access key, or the name of the error.
  std::string Ask(const std::string& head, absl::Time now = kThen, bool allow_v2 = true) {
    Authenticator authenticator = Make(allow_v2);
    const WireRequest request(head + "\r\n");
    const auto caller = authenticator.Authenticate(*request, now);
    return caller.ok() ? caller->access_key_id : ErrorOf(caller.status()).name;
  }

  std::string secret_ = "wJalrXUtnFEMI/K7MDENG/bPxRfiCYEXAMPLEKEY";
};

std::string AuthorizationV4(absl::string_view headers, absl::string_view signature) {
  return absl::StrCat(
      "Authorization: AWS4-HMAC-SHA256 Credential=AKIAIOSFODNN7EXAMPLE/20130524/"
      "us-east-1/s3/aws4_request,SignedHeaders=",
      headers, ",Signature=", signature);
}

std::string GetFile(absl::string_view range = "bytes=0-9", absl::string_view more = "X: y") {
  return Lines({"GET /test.txt HTTP/1.1", "Host: examplebucket.s3.amazonaws.com",
                AuthorizationV4("host;range;x-amz-content-sha256;x-amz-date",
                                "f0e8bdb87c964420e857bd35b5d6ed310bd44f0170aba48dd91039c6036bdb41"),
                absl::StrCat("Range: ", range), absl::StrCat("x-amz-content-sha256: ", kEmptyHash),
                "x-amz-date: 20130524T000000Z", more});
}

TEST_F(AuthenticatorTest, KnowsWhoSignedTheHeaders) {
  EXPECT_EQ(Ask(GetFile()), "AKIAIOSFODNN7EXAMPLE");
  EXPECT_EQ(Ask(Lines({"PUT /test%24file.text HTTP/1.1", "Host: examplebucket.s3.amazonaws.com",
                       "Date: Fri, 24 May 2013 00:00:00 GMT",
                       AuthorizationV4(
                           "date;host;x-amz-content-sha256;x-amz-date;x-amz-storage-class",
                           "98ad721746da40c64f1a55b78f14c238d841ea1380cd77a1b5971af0ece108bd"),
                       "x-amz-date: 20130524T000000Z", "x-amz-storage-class: REDUCED_REDUNDANCY",
                       "x-amz-content-sha256: "
                       "44ce7dd67c959e0d3524ffac1771dfbba87d2b6b4b4e99e42034a8b803f8b072"})),
            "AKIAIOSFODNN7EXAMPLE");
}

TEST_F(AuthenticatorTest, RefusesWhatWasNotSigned) {
  EXPECT_EQ(Ask(GetFile("bytes=0-10")), "SignatureDoesNotMatch");
  EXPECT_EQ(Ask(GetFile("bytes=0-9", "x-amz-copy-source: b/other")), "AccessDenied");
  secret_ = "another";
  EXPECT_EQ(Ask(GetFile()), "SignatureDoesNotMatch");
}

TEST_F(AuthenticatorTest, AllowsClocksToDifferByAQuarterOfAnHour) {
  EXPECT_EQ(Ask(GetFile(), kThen + absl::Minutes(15)), "AKIAIOSFODNN7EXAMPLE");
  EXPECT_EQ(Ask(GetFile(), kThen - absl::Minutes(15)), "AKIAIOSFODNN7EXAMPLE");
  EXPECT_EQ(Ask(GetFile(), kThen + absl::Minutes(16)), "RequestTimeTooSkewed");
  EXPECT_EQ(Ask(GetFile(), kThen - absl::Minutes(16)), "RequestTimeTooSkewed");
}

TEST_F(AuthenticatorTest, AQueryMayBeSignedInItsEncodedForm) {
  const auto list = [&](absl::string_view query) {
    return Ask(Lines({absl::StrCat("GET /b/?", query, " HTTP/1.1"), "Host: 127.0.0.1:9000",
                      AuthorizationV4("host;x-amz-content-sha256;x-amz-date",
                                      "3df6de9572f9bf26791878da6fe1c07a"
                                      "79cf42ecfade75dd56d3b6b05f894512"),
                      absl::StrCat("x-amz-content-sha256: ", kEmptyHash),
                      "x-amz-date: 20130524T000000Z"}));
  };
  EXPECT_EQ(list("delimiter=/&max-keys=1000&prefix=dir/"), "AKIAIOSFODNN7EXAMPLE");
  EXPECT_EQ(list("prefix=dir%2F&delimiter=%2F&max-keys=1000"), "AKIAIOSFODNN7EXAMPLE");
  EXPECT_EQ(list("delimiter=/&max-keys=1000&prefix=dir"), "SignatureDoesNotMatch");
}

TEST_F(AuthenticatorTest, HeadersAreSignedWithOneBlankEachAndJoined) {
  EXPECT_EQ(Ask(Lines({"PUT /b/k HTTP/1.1", "Host: 127.0.0.1",
                       AuthorizationV4("host;x-amz-content-sha256;x-amz-date;x-amz-meta-a",
                                       "a4cc859f71addf9d15aa8448710a1aa5"
                                       "2e7c5c919f5fda52c217373cac80161d"),
                       "x-amz-content-sha256: UNSIGNED-PAYLOAD", "X-Amz-Date: 20130524T000000Z",
                       "X-Amz-Meta-A:  \xC3\xA9  two   blanks ", "X-Amz-Meta-A: second"})),
            "AKIAIOSFODNN7EXAMPLE");
}

std::string Presigned(absl::string_view more_headers = "X: y") {
  return Lines(
      {"GET /test.txt?X-Amz-Algorithm=AWS4-HMAC-SHA256&X-Amz-Credential="
       "AKIAIOSFODNN7EXAMPLE%2F20130524%2Fus-east-1%2Fs3%2Faws4_request&X-Amz-Date="
       "20130524T000000Z&X-Amz-Expires=86400&X-Amz-SignedHeaders=host&X-Amz-Signature="
       "aeeed9bbccd4d02ee5c0109b86d86835f995330da4c265957d157751f604d404 HTTP/1.1",
       "Host: examplebucket.s3.amazonaws.com", more_headers});
}

TEST_F(AuthenticatorTest, APresignedUrlHoldsForItsTimeAndItsRequest) {
  EXPECT_EQ(Ask(Presigned()), "AKIAIOSFODNN7EXAMPLE");
  EXPECT_EQ(Ask(Presigned(), kThen + absl::Hours(24)), "AKIAIOSFODNN7EXAMPLE");
  EXPECT_EQ(Ask(Presigned(), kThen + absl::Hours(25)), "AccessDenied");
  EXPECT_EQ(Ask(Presigned(), kThen - absl::Hours(1)), "AccessDenied");
  EXPECT_EQ(Ask(Presigned("x-amz-copy-source: b/other")), "AccessDenied");
}

TEST_F(AuthenticatorTest, SaysWhatIsWrongWithAnAuthorization) {
  EXPECT_EQ(Ask(Lines({"GET / HTTP/1.1", "Host: h"})), "");  // anonymous
  EXPECT_EQ(Ask(Lines({"GET / HTTP/1.1", "Host: h", "Authorization: Basic eA=="})),
            "AuthorizationHeaderMalformed");
  const auto with_key = [&](absl::string_view credential) {
    return Ask(Lines({"GET / HTTP/1.1", "Host: h", "x-amz-date: 20130524T000000Z",
                      absl::StrCat("x-amz-content-sha256: ", kEmptyHash),
                      absl::StrCat("Authorization: AWS4-HMAC-SHA256 Credential=", credential,
                                   ", SignedHeaders=host, Signature=00")}));
  };
  EXPECT_EQ(with_key("nobody/20130524/r/s3/aws4_request"), "InvalidAccessKeyId");
  EXPECT_EQ(with_key("nobody/20130525/r/s3/aws4_request"), "AccessDenied");
  EXPECT_EQ(with_key("nobody/20130524"), "AuthorizationHeaderMalformed");
}

TEST_F(AuthenticatorTest, KnowsSignaturesOfVersionTwoWhereTheyAreAllowed) {
  const absl::Time then =
      absl::FromCivil(absl::CivilSecond(2007, 3, 27, 19, 40), absl::UTCTimeZone());
  const std::string photo =
      Lines({"GET /photos/puppy.jpg HTTP/1.1", "Host: johnsmith.s3.amazonaws.com",
             "Date: Tue, 27 Mar 2007 19:36:42 +0000",
             "Authorization: AWS AKIAIOSFODNN7EXAMPLE:bWq2s1WEIj+Ydj0vQ697zp+IXMU="});
  EXPECT_EQ(Ask(photo, then), "AKIAIOSFODNN7EXAMPLE");
  EXPECT_EQ(Ask(photo, then, false), "AccessDenied");
  EXPECT_EQ(Ask(photo, then + absl::Hours(1)), "RequestTimeTooSkewed");
  EXPECT_EQ(Ask(Lines({"GET /?acl HTTP/1.1", "Host: johnsmith.s3.amazonaws.com",
                       "Date: Tue, 27 Mar 2007 19:44:46 +0000",
                       "Authorization: AWS AKIAIOSFODNN7EXAMPLE:c2WLPFtWHVgbEmeEG93a4cG37dM="}),
                then),
            "AKIAIOSFODNN7EXAMPLE");
  const std::string presigned =
      Lines({"GET /photos/puppy.jpg?AWSAccessKeyId=AKIAIOSFODNN7EXAMPLE&Signature="
             "NpgCjnDzrM%2BWFzoENXmpNDUsSn8%3D&Expires=1175139620 HTTP/1.1",
             "Host: johnsmith.s3.amazonaws.com"});
  EXPECT_EQ(Ask(presigned, then), "AKIAIOSFODNN7EXAMPLE");
  EXPECT_EQ(Ask(presigned, absl::FromUnixSeconds(1175139621)), "AccessDenied");
}

TEST_F(AuthenticatorTest, SignsVersionTwoOverPathsAsSentAndDecodedParameters) {
  EXPECT_EQ(Ask(Lines({"PUT /b/a+b%2Bc HTTP/1.1", "Host: 127.0.0.1", "Content-Type: text/plain",
                       "Date: Sat, 25 May 2013 07:00:00 GMT", "x-amz-meta-c: 2", "x-amz-meta-b: 1",
                       "x-amz-date: Fri, 24 May 2013 00:00:00 GMT", "x-amz-meta-c: 3",
                       "Authorization: AWS AKIAIOSFODNN7EXAMPLE:U/V69XSCjA6kNwhy/YXffJnQME4="})),
            "AKIAIOSFODNN7EXAMPLE");
  EXPECT_EQ(Ask(Lines({"PUT /b/dir%2Ff?uploadId=u%2F1&partNumber=2&AWSAccessKeyId="
                       "AKIAIOSFODNN7EXAMPLE&Expires=1369353600&x-id=a&response-content-type="
                       "text%2Fplain&Signature=uqPItVyQxT/qHOe8s%2Bj4EILg3n0%3D HTTP/1.1",
                       "Host: 127.0.0.1"})),
            "AKIAIOSFODNN7EXAMPLE");
}

class FormAuthenticatorTest : public AuthenticatorTest {
 protected:
  std::string AskForm(absl::Time now = kThen, absl::string_view bucket = "b") {
    Authenticator authenticator = Make();
    const auto caller = authenticator.AuthenticateForm(fields_, bucket, now);
    EXPECT_TRUE(!caller.ok() || caller->caller.anonymous() ||
                (caller->file_bytes_min == 1 && caller->file_bytes_max == 1000));
    return caller.ok() ? caller->caller.access_key_id : ErrorOf(caller.status()).name;
  }

  std::vector<FormField> fields_ = {
      {"key", "user/a"},
      {"acl", "private"},
      {"x-amz-credential", "AKIAIOSFODNN7EXAMPLE/20130524/us-east-1/s3/aws4_request"},
      {"x-amz-algorithm", "AWS4-HMAC-SHA256"},
      {"x-amz-date", "20130524T000000Z"},
      {"x-amz-signature", "f25a33150c668388a975393dd7a74243de076e476ae310a6fef1b93506dc6acc"},
      {"policy",
       // {"expiration": "2013-05-25T00:00:00Z", "conditions": [{"bucket": "b"},
       //  ["starts-with", "$key", "user/"], {"acl": "private"},
       //  ["content-length-range", 1, "1000"], and the fields of the signature]}
       "eyJleHBpcmF0aW9uIjogIjIwMTMtMDUtMjVUMDA6MDA6MDBaIiwgImNvbmRpdGlvbnMiOiBbeyJidWNrZXQiOiAi"
       "YiJ9LCBbInN0YXJ0cy13aXRoIiwgIiRrZXkiLCAidXNlci8iXSwgeyJhY2wiOiAicHJpdmF0ZSJ9LCBbImNvbnRl"
       "bnQtbGVuZ3RoLXJhbmdlIiwgMSwgIjEwMDAiXSwgeyJ4LWFtei1jcmVkZW50aWFsIjogIkFLSUFJT1NGT0ROTjdF"
       "WEFNUExFLzIwMTMwNTI0L3VzLWVhc3QtMS9zMy9hd3M0X3JlcXVlc3QifSwgeyJ4LWFtei1hbGdvcml0aG0iOiAi"
       "QVdTNC1ITUFDLVNIQTI1NiJ9LCBbImVxIiwgIiR4LWFtei1kYXRlIiwgIjIwMTMwNTI0VDAwMDAwMFoiXV19"}};
};

TEST_F(FormAuthenticatorTest, AFormMayDoWhatItsPolicyAllows) {
  EXPECT_EQ(AskForm(), "AKIAIOSFODNN7EXAMPLE");
  EXPECT_EQ(AskForm(kThen + absl::Hours(25)), "AccessDenied");
  EXPECT_EQ(AskForm(kThen, "c"), "AccessDenied");
  fields_[0].value = "other/a";
  EXPECT_EQ(AskForm(), "AccessDenied");
}

TEST_F(FormAuthenticatorTest, EveryFieldNeedsACondition) {
  fields_.push_back({"x-ignore-me", "1"});
  EXPECT_EQ(AskForm(), "AKIAIOSFODNN7EXAMPLE");
  fields_.push_back({"content-type", "text/html"});
  EXPECT_EQ(AskForm(), "AccessDenied");
}

TEST_F(FormAuthenticatorTest, APolicyMustBeSigned) {
  fields_[5].value[0] = '0';
  EXPECT_EQ(AskForm(), "SignatureDoesNotMatch");
  fields_.pop_back();
  EXPECT_EQ(AskForm(), "");  // anonymous
}

TEST(PostPolicyTest, RefusesWhatIsNoPolicy) {
  for (const char* text :
       {"", "[]", "{}", "{\"expiration\":1,\"conditions\":[]}",
        "{\"expiration\":\"2013-05-25T00:00:00Z\",\"conditions\":[[\"eq\",\"key\",\"a\"]]}",
        "{\"expiration\":\"2013-05-25T00:00:00Z\",\"conditions\":[[\"eq\",\"$key\"]]}",
        "{\"expiration\":\"2013-05-25T00:00:00Z\",\"conditions\":[{\"key\":1}]}",
        "{\"expiration\":\"2013-05-25T00:00:00Z\","
        "\"conditions\":[[\"content-length-range\",-1,2]]}"}) {
    EXPECT_EQ(ErrorOf(PostPolicy::Parse(text).status()).name, "InvalidPolicyDocument") << text;
  }
}

}  // namespace
}  // namespace ballast::s3
