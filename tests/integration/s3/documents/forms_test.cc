// SPDX-License-Identifier: Apache-2.0
#include "absl/strings/ascii.h"
#include "absl/strings/str_split.h"
#include "catalog/protocol/uri_coding.h"
#include "tests/integration/s3/documents/document_case.h"

namespace ballast::harness::documents {
namespace {

using ::testing::AnyOf;

// Every field is honoured or refused, and the policy limits all that is stored.
using BrowserFormTest = DocumentCase;

TEST_F(BrowserFormTest, TheFieldsAreStored) {
  const Pairs stored = {{"Content-Type", "text/plain"},
                        {"Cache-Control", "no-store"},
                        {"Content-Disposition", "inline"},
                        {"Content-Encoding", "gzip"},
                        {"x-amz-meta-Colour", "red"},
                        {"x-amz-meta-empty", ""},
                        {"x-amz-website-redirect-location", "/other"}};
  Pairs fields = stored;
  fields.emplace_back("tagging", TaggingOf({{"a", "1"}, {"b<!--x-->c", "2"}}));
  fields.emplace_back("x-amz-storage-class", "STANDARD");
  fields.emplace_back("x-ignore-me", "1");
  fields.emplace_back("submit", "Go");
  PostForm({.fields = fields}).Must();
  const Headers headers = root_.Head(object_).Must().headers;
  for (const auto& [name, value] : stored) {
    EXPECT_THAT(headers, ::testing::Contains(::testing::Pair(absl::AsciiStrToLower(name), value)));
  }
  EXPECT_EQ(client_.Tags(object_), (Strings{"a=1", "bc=2"}));
}

TEST_F(BrowserFormTest, AFieldThatCannotBeHonouredIsRefused) {
  const std::vector<std::tuple<std::string, std::string, int>> cases = {
      {"tagging", "a=1", 400},
      {"acl", "public-ready", 400},
      {"x-amz-storage-class", "FROZEN", 400},
      {"x-amz-meta-a", Repeated("x", 20'000), 400},
      {"x-amz-grant-read", "id=somebody", 400},
      {"x-amz-server-side-encryption", "aws:kms", 501},
      {"x-amz-write-offset-bytes", "3", 501},
      {"x-amz-if-invented", "1", 501},
      {"x-amz-object-lock-mode", "COMPLIANCE", 400},
      {"x-amz-expected-bucket-owner", "111122223333", 403}};
  for (const auto& [name, value, status] : cases) {
    SCOPED_TRACE(name);
    Write("k", "old");
    EXPECT_THAT(PostForm({.fields = {{name, value}}}), HasStatus(status));
    EXPECT_EQ(Read("k"), "old");
  }
}

TEST_F(BrowserFormTest, AConditionIsNotDropped) {
  for (const Form& form :
       {Form{.fields = {{"If-None-Match", "*"}}}, Form{.headers = {{"If-None-Match", "*"}}}}) {
    SCOPED_TRACE(form.fields.empty() ? "header" : "field");
    Write("k", "old");
    EXPECT_THAT(PostForm(form).status, AnyOf(400, 412, 501));
    EXPECT_EQ(Read("k"), "old");
  }
}

TEST_F(BrowserFormTest, AFieldNameThatIsNoHeaderNameIsRefused) {
  for (const char* name : {"x-amz-meta-a\nSet-Cookie: a=1\nb", "x-amz-meta-a\rb", "x-amz-meta-a: b",
                           "x-amz-meta-a b", "x-amz-meta-ü"}) {
    EXPECT_THAT(PostForm({.fields = {{name, "1"}}}), HasStatus(400)) << name;
  }
  ExpectMissing(object_);
}

TEST_F(BrowserFormTest, AFieldValueAddsNoHeaderToAResponse) {
  for (const char* name : {"Content-Type", "x-amz-meta-a", "success_action_redirect"}) {
    SCOPED_TRACE(name);
    const Reply reply =
        PostForm({.key = name, .fields = {{name, "https://a.example/\r\nSet-Cookie: a=1"}}});
    EXPECT_LT(reply.status, 500);
    EXPECT_FALSE(reply.headers.contains("set-cookie"));
    EXPECT_FALSE(root_.Get(PathOf(name)).headers.contains("set-cookie"));
  }
}

TEST_F(BrowserFormTest, TheFileNameIsExpandedInEveryField) {
  const Form form = {.key = "in/${filename}/${filename}",
                     .fields = {{"Content-Disposition", "attachment; filename=${filename}"},
                                {"x-amz-meta-name", "${filename}"}},
                     .filename = "C:\\photos\\a.txt"};
  PostForm(form).Must();
  const Reply head = root_.Head(PathOf("in/a.txt/a.txt")).Must();
  EXPECT_EQ(head.Header("Content-Disposition"), "attachment; filename=a.txt");
  EXPECT_EQ(head.Header("x-amz-meta-name"), "a.txt");
}

TEST_F(BrowserFormTest, AnEmptyKeyIsRefused) {
  EXPECT_THAT(PostForm({.key = "${filename}", .filename = ""}), HasStatus(400));
}

TEST_F(BrowserFormTest, EveryTypeOfAListMustHaveTheAllowedPrefix) {
  const auto post = [&](const std::string& name, const std::string& value, const char* prefix) {
    const Json condition = Json::array({"starts-with", "$" + name, prefix});
    return PostForm({.fields = {{name, value}}, .conditions = std::vector<Json>(1, condition)});
  };
  for (const char* types : {"image/png,text/html", "image/png, text/html", "text/html,image/png"}) {
    EXPECT_THAT(post("Content-Type", types, "image/"), HasStatus(403)) << types;
  }
  ExpectMissing(object_);
  post("Content-Type", "image/png,image/gif", "image/").Must();
  post("x-amz-meta-a", "a,b", "a").Must();
}

TEST_F(BrowserFormTest, ARepeatedFieldDoesNotEvadeThePolicy) {
  const auto post = [&](const Pairs& fields, const std::string& name, const std::string& allowed) {
    const Json condition = {{name, allowed}};
    return PostForm({.fields = fields, .conditions = std::vector<Json>(1, condition)});
  };
  for (const auto& [name, allowed, other] : {std::tuple("Content-Type", "image/png", "text/html"),
                                             std::tuple("x-amz-meta-user", "me", "admin")}) {
    SCOPED_TRACE(name);
    const std::string upper = absl::AsciiStrToUpper(name);
    EXPECT_THAT(post({{name, allowed}, {upper, other}}, name, allowed), IsClientError());
    EXPECT_THAT(post({{name, other}, {upper, allowed}}, name, allowed), IsClientError());
  }
  EXPECT_THAT(post({{"key", "other"}}, "key", "k"), IsClientError());
  EXPECT_EQ(client_.Keys(bucket_), Strings{});
}

TEST_F(BrowserFormTest, AHeaderDoesNotEvadeThePolicy) {
  const Reply reply =
      PostForm({.headers = {{"x-amz-meta-user", "admin"}, {"x-amz-tagging", "a=1"}}});
  if (reply.status == 204) {
    EXPECT_FALSE(root_.Head(object_).Must().headers.contains("x-amz-meta-user"));
    EXPECT_EQ(client_.Tags(object_), Strings{});
  } else {
    EXPECT_THAT(reply.status, AnyOf(400, 403, 501));
  }
}

TEST_F(BrowserFormTest, EveryLengthRangeApplies) {
  const std::vector<Json> ranges = {Json::array({"content-length-range", 2, 4}),
                                    Json::array({"content-length-range", 0, 100})};
  for (const auto& conditions : {ranges, std::vector<Json>(ranges.rbegin(), ranges.rend())}) {
    SCOPED_TRACE(Json(conditions).dump());
    EXPECT_THAT(PostForm({.content = "12345", .conditions = conditions}),
                IsS3Error(400, "EntityTooLarge"));
    EXPECT_THAT(PostForm({.content = "1", .conditions = conditions}),
                IsS3Error(400, "EntityTooSmall"));
  }
  ExpectMissing(object_);
  PostForm({.content = "1234", .conditions = ranges}).Must();
}

TEST_F(BrowserFormTest, APolicyMustNameTheBucketAndTheKey) {
  const auto post = [&](const Json& conditions) {
    return PostFields(bucket_, {.fields = SignedFields("k", conditions.get<std::vector<Json>>())});
  };
  const Json key = {{"key", "k"}};
  const Json bucket = {{"bucket", bucket_.substr(1)}};
  const Json other = {{"bucket", "other"}};
  for (const Json& conditions :
       {Json::array({key}), Json::array({bucket}), Json::array({other, key})}) {
    EXPECT_THAT(post(conditions), IsS3Error(403, "AccessDenied")) << conditions.dump();
  }
  ExpectMissing(object_);
  post(Json::array({bucket, key})).Must();
}

TEST_F(BrowserFormTest, AFormWithoutAPolicyCannotWriteToAPublicBucket) {
  const std::string bucket = NewBucket(root_, {}, CannedAcl("public-read"));
  EXPECT_THAT(PostFields(bucket, {.fields = {{"key", "k"}}}), IsS3Error(403, "AccessDenied"));
  ExpectMissing(bucket + "/k");
}

TEST_F(BrowserFormTest, TheResponseHasTheUrlOfTheObject) {
  const std::string url = store_.url() + bucket_ + "/a%20b";
  const std::vector<std::pair<Pairs, int>> cases = {{{}, 204},
                                                    {{{"success_action_status", "200"}}, 200},
                                                    {{{"success_action_status", "404"}}, 204},
                                                    {{{"success_action_status", "201"}}, 201}};
  Reply reply;
  for (const auto& [fields, status] : cases) {
    SCOPED_TRACE(::testing::PrintToString(fields));
    reply = PostForm({.key = "a b", .fields = fields});
    EXPECT_EQ(reply.status, status);
    EXPECT_EQ(reply.Header("Location"), url);
  }
  EXPECT_EQ(Unescaped(reply.Xml("PostResponse")),
            absl::StrCat("<Location>", url, "</Location><Bucket>", bucket_.substr(1),
                         "</Bucket><Key>a b</Key><ETag>", ReferenceEtag("new"), "</ETag>"));
  EXPECT_THAT(reply.body, ::testing::Not(::testing::HasSubstr("xmlns")));
}

TEST_F(BrowserFormTest, BothRedirectFieldsRedirect) {
  for (const char* name : {"success_action_redirect", "redirect"}) {
    SCOPED_TRACE(name);
    const Reply reply = PostForm({.key = "a&b", .fields = {{name, "https://a.example/done?id=1"}}});
    EXPECT_EQ(reply.status, 303);
    const std::string location = reply.Header("Location");
    Strings query = absl::StrSplit(location.substr(location.find('?') + 1), '&');
    for (std::string& one : query) one = s3::UriDecode(one, s3::Plus::kIsSpace).value();
    EXPECT_THAT(query, ::testing::UnorderedElementsAre("id=1", "bucket=" + bucket_.substr(1),
                                                       "key=a&b", "etag=" + ReferenceEtag("new")));
  }
}

}  // namespace
}  // namespace ballast::harness::documents
