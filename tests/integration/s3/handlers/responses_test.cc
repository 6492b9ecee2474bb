// SPDX-License-Identifier: Apache-2.0
#include <algorithm>
#include <set>

#include "absl/strings/escaping.h"
#include "absl/strings/str_split.h"
#include "absl/time/time.h"
#include "tests/integration/s3/handlers/exact_client.h"

namespace ballast::harness {
namespace {

using ::testing::Contains;
using ::testing::Key;
using ::testing::Not;
using ::testing::PrintToString;

constexpr char kNamedOrigin[] = "https://a.example";
constexpr char kAskedMethod[] = "Access-Control-Request-Method";

// Responses have the headers and elements that Amazon documents, and no others that a client chose.
class ResponsesTest : public ExactCase {
 protected:
  Reply Attributes(const std::string& names, const Fields& headers = {}) const {
    return client_.Send("GET", object_ + "?attributes",
                        Joined(headers, {{"x-amz-object-attributes", names}}));
  }

  Reply Preflight(const Headers& headers) const {
    return anonymous_.Send("OPTIONS", object_, "", headers);
  }

  void AllowOrigins() const {
    client_.Store(bucket_ + "?cors",
                  CorsXml({absl::StrCat("<AllowedOrigin>", kNamedOrigin,
                                        "</AllowedOrigin><AllowedMethod>GET</AllowedMethod>"
                                        "<AllowedMethod>POST</AllowedMethod>"
                                        "<ExposeHeader>ETag</ExposeHeader>"),
                           "<AllowedOrigin>*</AllowedOrigin><AllowedMethod>GET</AllowedMethod>"}));
    Preflight({{"Origin", kNamedOrigin}, {kAskedMethod, "GET"}}).Must();
  }
};

// --- objects ---

TEST_F(ResponsesTest, OnlyASignedRequestOverridesResponseHeaders) {
  const std::string path = NewBucket(root_, {}, CannedAcl("public-read")) + "/k";
  client_.Store(path, "old", {{"Content-Type", "text/plain"}});
  for (const auto& [name, value] : Fields{{"content-type", "text/html"},
                                          {"content-language", "de"},
                                          {"expires", kFutureDate},
                                          {"cache-control", "max-age=9"},
                                          {"content-disposition", "inline"},
                                          {"content-encoding", "gzip"}}) {
    const std::string target = WithQuery(path, {{"response-" + name, value}});
    for (const char* method : {"GET", "HEAD"}) {
      EXPECT_THAT(anonymous_.Send(method, target), HasStatus(400));
      EXPECT_EQ(client_.SendPresigned(method, target).Must().Header(name), value) << method;
    }
  }
}

TEST_F(ResponsesTest, AnOverrideAddsNoOtherHeader) {
  client_.Store(object_);
  const Reply reply = root_.Get(
      WithQuery(object_, {{"response-content-disposition", "inline\r\nSet-Cookie: a=1"}}));
  EXPECT_THAT(reply.status, ::testing::AnyOf(200, 400));
  EXPECT_THAT(reply.headers, Not(Contains(Key("set-cookie"))));
}

TEST_F(ResponsesTest, RangesReachTheChunksThatTheFirstLookupLeavesOut) {
  constexpr size_t kPartBytes = 5 << 20;
  const std::string data = ContentOfSize(2 * kPartBytes + 100'000);
  const std::string upload = BeginUpload(root_, object_);
  Strings etags;
  for (size_t at = 0; at < data.size(); at += kPartBytes) {
    etags.push_back(client_.StorePart(upload, etags.size() + 1, data.substr(at, kPartBytes)));
  }
  client_.Complete(upload, etags).Must();
  const auto expect_read = [&](const Headers& headers, const std::string& wanted) {
    EXPECT_TRUE(root_.Get(object_, headers).Must().body == wanted) << PrintToString(headers);
  };
  const std::string last_byte = absl::StrCat("bytes=", data.size() - 1, "-", data.size() - 1);
  const std::string beyond = absl::StrCat("bytes=", data.size(), "-");
  expect_read({{"Range", "bytes=-8"}}, data.substr(data.size() - 8));
  expect_read({{"Range", "bytes=-100001"}}, data.substr(data.size() - 100'001));
  expect_read({{"Range", "bytes=5242879-5242880"}}, data.substr(5242879, 2));
  expect_read({{"Range", "bytes=5242881-"}}, data.substr(5242881));
  expect_read({{"Range", last_byte}, {"If-Range", kOtherEtag}}, data);
  expect_read({{"Range", beyond}, {"If-Range", kOtherEtag}}, data);
  EXPECT_TRUE(Read("k?partNumber=2") == data.substr(kPartBytes, kPartBytes));
  EXPECT_THAT(root_.Get(object_, {{"Range", beyond}}), IsS3Error(416, "InvalidRange"));
}

TEST_F(ResponsesTest, NotModifiedRepeatsTheCacheHeaders) {
  const Fields stored = {{"Cache-Control", "max-age=60"}, {"Expires", kFutureDate}};
  const std::string etag = client_.Store(object_, "old", stored);
  const std::string modified = root_.Head(object_).Must().Header("last-modified");
  for (const char* method : {"GET", "HEAD"}) {
    for (const auto& [condition, given] :
         Fields{{"If-None-Match", etag}, {"If-Modified-Since", modified}}) {
      SCOPED_TRACE(absl::StrCat(method, " ", condition));
      const Reply reply = root_.Send(method, object_, "", {{condition, given}});
      EXPECT_THAT(reply, HasStatus(304));
      for (const auto& [name, value] :
           Joined(stored, {{"ETag", etag}, {"Last-Modified", modified}})) {
        EXPECT_EQ(reply.Header(name), value) << name;
      }
    }
  }
}

TEST_F(ResponsesTest, AFailedPreconditionIsNamed) {
  const std::string etag = client_.Store(object_);
  const auto expect_named = [&](const std::string& method, const std::string& name,
                                const std::string& value) {
    SCOPED_TRACE(method + " " + name);
    const Reply reply = method == "COPY" ? client_.Copy(object_, bucket_ + "/copy", {{name, value}})
                                         : client_.Send(method, object_, {{name, value}});
    EXPECT_THAT(reply, IsS3Error(412, "PreconditionFailed"));
    EXPECT_THAT(reply.Xml("Condition"), ::testing::StrCaseEq(name));
  };
  expect_named("GET", "If-Match", kOtherEtag);
  expect_named("GET", "If-Unmodified-Since", kPastDate);
  expect_named("PUT", "If-Match", kOtherEtag);
  expect_named("PUT", "If-None-Match", "*");
  expect_named("DELETE", "If-Match", kOtherEtag);
  expect_named("COPY", "x-amz-copy-source-If-Match", kOtherEtag);
  expect_named("COPY", "x-amz-copy-source-If-None-Match", etag);
  expect_named("COPY", "x-amz-copy-source-If-Unmodified-Since", kPastDate);
}

TEST_F(ResponsesTest, AnErrorDoesNotHaveTheHeadersOfTheObject) {
  client_.Store(
      object_, "old",
      {{"Content-Encoding", "gzip"}, {"Content-Type", "text/html"}, {"Cache-Control", "public"}});
  for (const auto& [name, value] : Fields{{"If-Match", kOtherEtag}, {"Range", "bytes=9-"}}) {
    SCOPED_TRACE(name);
    const Reply reply = root_.Get(object_, {{name, value}});
    EXPECT_EQ(reply.Header("content-type"), "application/xml");
    EXPECT_THAT(reply.headers, Not(Contains(Key("content-encoding"))));
    EXPECT_THAT(reply.headers, Not(Contains(Key("cache-control"))));
  }
}

TEST_F(ResponsesTest, EveryResponseHasItsOwnRequestId) {
  std::set<std::string> seen;
  const auto expect_new_id = [&](const Reply& reply) {
    EXPECT_NE(reply.Header("x-amz-request-id"), "") << reply;
    EXPECT_TRUE(seen.insert(reply.Header("x-amz-request-id")).second) << reply;
  };
  for (const Reply& reply :
       {root_.Put(object_).Must(), root_.Get(object_).Must(), root_.Head(object_).Must(),
        root_.Get(bucket_).Must(), root_.Get(object_, {{"If-None-Match", "*"}}),
        client_.PostForm(bucket_, "k"), root_.Delete(object_).Must(), root_.Get("/"),
        root_.Head(object_)}) {
    expect_new_id(reply);
  }
  for (const Reply& error :
       {root_.Get(object_), anonymous_.Get(object_), root_.Send("PATCH", object_),
        root_.Put(bucket_ + "?website"), Preflight({}), anonymous_.Get("/?prefix=%zz")}) {
    expect_new_id(error);
    EXPECT_EQ(TextsAt(error, "RequestId"), Strings{error.Header("x-amz-request-id")}) << error;
  }
}

TEST_F(ResponsesTest, EmptyMetadataValuesAreKept) {
  for (const auto& [way, write] : client_.Writers(bucket_)) {
    const std::string path = bucket_ + "/" + way;
    write(path, {{"x-amz-meta-empty", ""}}).Must();
    client_.Copy(path, object_).Must();
    for (const std::string& one : {path, object_}) {
      Headers metadata = root_.Head(one).Must().headers;
      std::erase_if(metadata, [](const auto& it) { return !it.first.starts_with("x-amz-meta-"); });
      EXPECT_EQ(metadata, (Headers{{"x-amz-meta-empty", ""}})) << way << " " << one;
    }
  }
}

TEST_F(ResponsesTest, RepeatedMetadataIsJoined) {
  client_.Store(object_, "old", {{"X-Amz-Meta-A", "1"}, {"x-amz-meta-a", "2"}});
  EXPECT_EQ(root_.Head(object_).Must().Header("x-amz-meta-a"), "1,2");
}

// --- attributes ---

TEST_F(ResponsesTest, TheRequestedAttributesAreReturned) {
  client_.Store(object_);
  const std::string md5 = ReferenceEtag("old").substr(1, 32);
  const std::string modified = root_.Head(object_).Must().headers.at("last-modified");
  const auto expect_exactly = [&](const Reply& reply, const Headers& elements) {
    EXPECT_EQ(reply.Must().Header("last-modified"), modified);
    EXPECT_EQ(TextsAt(reply, "*").size(), elements.size()) << reply;
    for (const auto& [name, text] : elements) {
      EXPECT_EQ(TextsAt(reply, name), Strings{text}) << reply;
    }
  };
  expect_exactly(Attributes("ObjectSize"), {{"ObjectSize", "3"}});
  expect_exactly(Attributes("ETag,StorageClass,ObjectParts"),
                 {{"ETag", md5}, {"StorageClass", "STANDARD"}});
  expect_exactly(Attributes("ObjectSize", {{"x-amz-object-attributes", "ETag"}}),
                 {{"ETag", md5}, {"ObjectSize", "3"}});
  EXPECT_THAT(root_.Get(object_ + "?attributes"), HasStatus(400));
  EXPECT_THAT(Attributes("Colour"), HasStatus(400));
  EXPECT_EQ(root_.Get(bucket_ + "/other?attributes", {{"x-amz-object-attributes", "ETag"}}).code,
            "NoSuchKey");
}

TEST_F(ResponsesTest, ThePartsOfAnObjectAreListedInPages) {
  const std::string upload = BeginUpload(root_, object_, {{"x-amz-checksum-algorithm", "SHA1"}});
  Strings etags;
  Strings elements;
  for (const std::string data : {"a", "bb", "ccc"}) {
    const std::string sha1 = absl::Base64Escape(ReferenceDigest("SHA1", data));
    etags.push_back(client_.StorePart(upload, data.size(), data, {{"x-amz-checksum-sha1", sha1}}));
    elements.push_back("<ChecksumSHA1>" + sha1 + "</ChecksumSHA1>");
  }
  client_.Complete(upload, etags, {}, elements).Must();
  // The size of each part is its number.
  const auto expect_page = [](const Reply& page, const char* truncated, const Strings& numbers) {
    SCOPED_TRACE(page.Must().body);
    EXPECT_EQ(TextsAt(page, "ObjectParts/PartsCount"), Strings{"3"});
    EXPECT_EQ(TextsAt(page, "ObjectParts/IsTruncated"), Strings{truncated});
    EXPECT_EQ(TextsAt(page, "ObjectParts/Part/PartNumber"), numbers);
    EXPECT_EQ(TextsAt(page, "ObjectParts/Part/Size"), numbers);
  };
  const Reply first = Attributes("ObjectParts", {{"x-amz-max-parts", "2"}});
  expect_page(first, "true", {"1", "2"});
  expect_page(
      Attributes("ObjectParts", {{"x-amz-part-number-marker", first.Xml("NextPartNumberMarker")}}),
      "false", {"3"});
}

// --- lists and uploads ---

TEST_F(ResponsesTest, ListsAndCopiesReportTheTimeOfTheHeader) {
  client_.Store(source_);
  const Reply copied = client_.Copy(source_, object_);
  absl::Time modified;
  ASSERT_TRUE(absl::ParseTime("%a, %d %b %Y %H:%M:%S GMT",
                              root_.Head(object_).Header("last-modified"), &modified, nullptr));
  const std::string list = bucket_ + "?prefix=k";
  for (const Reply& reply :
       {copied, root_.Get(list), root_.Get(list + "&list-type=2"), root_.Get(list + "&versions")}) {
    const Strings times = reply.Must().XmlAll("LastModified");
    ASSERT_EQ(times.size(), 1U) << reply;
    absl::Time reported;
    EXPECT_TRUE(absl::ParseTime(absl::RFC3339_full, times[0], &reported, nullptr)) << reply;
    EXPECT_EQ(reported, modified) << reply;
  }
}

TEST_F(ResponsesTest, AListHasNoDelimiterUnlessOneWasSent) {
  for (const char* query : {"", "?list-type=2", "?versions", "?uploads"}) {
    EXPECT_EQ(TextsAt(root_.Get(bucket_ + query).Must(), "Delimiter"), Strings{}) << query;
  }
}

TEST_F(ResponsesTest, UploadsAreGroupedByADelimiterInPages) {
  for (const char* key : {"a/1", "a/2", "a/b/3", "b", "b", "c/1", "c/1", "d"}) {
    BeginUpload(root_, bucket_ + "/" + key);
  }
  for (const auto& [prefix, wanted] : std::map<std::string, Strings>{
           {"", {"a/", "b", "b", "c/", "d"}}, {"a/", {"a/1", "a/2", "a/b/"}}}) {
    for (const size_t size : {1U, 2U, 1000U}) {
      const std::string list =
          WithQuery(bucket_ + "?uploads",
                    {{"prefix", prefix}, {"delimiter", "/"}, {"max-uploads", absl::StrCat(size)}});
      SCOPED_TRACE(list);
      Strings found;
      Fields markers;
      for (size_t pages = 1;; ++pages) {
        ASSERT_LE(pages, wanted.size() + 1);
        const Reply page = root_.Get(WithQuery(list, markers)).Must();
        Strings names = TextsAt(page, "Upload/Key | CommonPrefixes/Prefix");
        EXPECT_EQ(page.Xml("Delimiter"), "/");
        EXPECT_LE(names.size(), size);
        std::sort(names.begin(), names.end());
        found.insert(found.end(), names.begin(), names.end());
        if (page.Xml("IsTruncated") != "true") break;
        markers = {{"key-marker", page.Xml("NextKeyMarker")},
                   {"upload-id-marker", page.Xml("NextUploadIdMarker")}};
        std::erase_if(markers, [](const auto& marker) { return marker.second.empty(); });
      }
      EXPECT_EQ(found, wanted);
    }
  }
}

TEST_F(ResponsesTest, AListingOfUploadsSkipsTheRestOfACommonPrefix) {
  // Each prefix has more than a page, and keys behind the one to which the listing skips.
  for (const std::string prefix : {"a/", "c/"}) {
    for (int i = 0; i < 20; ++i) BeginUpload(root_, absl::StrCat(bucket_, "/", prefix, i));
    BeginUpload(root_, bucket_ + "/" + prefix + PercentEncoded("\U0010FFFFz"));
  }
  for (const char* key : {"a0", "b"}) BeginUpload(root_, bucket_ + "/" + key);
  const Reply listed = root_.Get(bucket_ + "?uploads&delimiter=%2F&max-uploads=4").Must();
  EXPECT_EQ(TextsAt(listed, "Upload/Key"), (Strings{"a0", "b"}));
  EXPECT_EQ(TextsAt(listed, "CommonPrefixes/Prefix"), (Strings{"a/", "c/"}));
  EXPECT_EQ(listed.Xml("IsTruncated"), "false");
}

TEST_F(ResponsesTest, ThePrefixesOfUploadsAreEncodedOnRequest) {
  BeginUpload(root_, bucket_ + "/" + PercentEncoded("a%ü") + "/1");
  const Reply listed = root_.Get(bucket_ + "?uploads&delimiter=%2F&encoding-type=url").Must();
  EXPECT_EQ(TextsAt(listed, "CommonPrefixes/Prefix"), Strings{"a%25%C3%BC/"});
}

TEST_F(ResponsesTest, ListsOfUploadsAndPartsNameTheOwnerAndTheMarkers) {
  const std::string upload = BeginUpload(root_, object_);
  client_.StorePart(upload, 1, "new");
  const Reply parts = root_.Get(upload).Must();
  const Reply uploads = root_.Get(bucket_ + "?uploads").Must();
  for (const auto& [path, text] :
       Fields{{"Owner/ID", "ballast"}, {"Initiator/ID", "ballast"}, {"StorageClass", "STANDARD"}}) {
    EXPECT_EQ(TextsAt(parts, path), Strings{text}) << path;
    EXPECT_EQ(TextsAt(uploads, "Upload/" + path), Strings{text}) << path;
  }
  EXPECT_EQ(TextsAt(root_.Get(upload + "&max-parts=0").Must(), "Part"), Strings{});
  const std::string id = upload.substr(upload.find('=') + 1);
  const Reply after = root_.Get(bucket_ + "?uploads&key-marker=k&upload-id-marker=" + id).Must();
  EXPECT_EQ(TextsAt(after, "KeyMarker"), Strings{"k"});
  EXPECT_EQ(TextsAt(after, "UploadIdMarker"), Strings{id});
  EXPECT_EQ(TextsAt(after, "Upload"), Strings{});
}

TEST_F(ResponsesTest, ACompletedUploadHasAFullUrl) {
  const std::string path = bucket_ + "/a%20b";
  EXPECT_EQ(client_.Finish(BeginUpload(root_, path)).Must().Xml("Location"), store_.url() + path);
  EXPECT_EQ(
      client_.Finish(BeginUpload(root_, path), {{"Host", "s3.example:81"}}).Must().Xml("Location"),
      "http://s3.example:81" + path);
}

// --- CORS ---

TEST_F(ResponsesTest, CredentialsAreAllowedForANamedOriginOnly) {
  AllowOrigins();
  client_.Store(object_);
  for (const std::string origin : {kNamedOrigin, "https://b.example"}) {
    const Headers sent = {{"Origin", origin}};
    for (const Reply& reply : {Preflight(Merged(sent, {{kAskedMethod, "GET"}})),
                               root_.Get(object_, sent).Must(), root_.Get(bucket_ + "/other", sent),
                               root_.Get(object_, Merged(sent, {{"If-None-Match", "*"}})),
                               anonymous_.Get(object_, sent)}) {
      SCOPED_TRACE(origin + " " + PrintToString(reply));
      if (origin == kNamedOrigin) {
        EXPECT_EQ(reply.Header("access-control-allow-origin"), origin);
        EXPECT_EQ(reply.Header("access-control-allow-credentials"), "true");
      } else {
        EXPECT_EQ(reply.Header("access-control-allow-origin"), "*");
        EXPECT_THAT(reply.headers, Not(Contains(Key("access-control-allow-credentials"))));
      }
      EXPECT_THAT(reply.Header("vary"), ::testing::HasSubstr("Origin"));
    }
  }
  const Reply posted = client_.PostForm(bucket_, "k", {}, "new", {{"Origin", kNamedOrigin}}).Must();
  EXPECT_EQ(posted.Header("access-control-expose-headers"), "ETag");
}

TEST_F(ResponsesTest, APreflightVariesByAllThatItAsks) {
  AllowOrigins();
  const std::set<std::string> varies = absl::StrSplit(
      Preflight({{"Origin", kNamedOrigin}, {kAskedMethod, "GET"}}).Header("vary"), ", ");
  EXPECT_THAT(varies, ::testing::UnorderedElementsAre("Origin", "Access-Control-Request-Headers",
                                                      kAskedMethod));
}

TEST_F(ResponsesTest, AnIncompletePreflightIsABadRequest) {
  AllowOrigins();
  EXPECT_THAT(Preflight({}), HasStatus(400));
  EXPECT_THAT(Preflight({{kAskedMethod, "GET"}}), HasStatus(400));
  EXPECT_THAT(Preflight({{"Origin", kNamedOrigin}}), HasStatus(400));
  EXPECT_THAT(Preflight({{"Origin", kNamedOrigin}, {kAskedMethod, "DELETE"}}), HasStatus(403));
}

}  // namespace
}  // namespace ballast::harness
