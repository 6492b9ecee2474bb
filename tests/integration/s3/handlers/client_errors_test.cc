// SPDX-License-Identifier: Apache-2.0
#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "tests/integration/s3/handlers/exact_client.h"

namespace ballast::harness {
namespace {

// A client's fault is 4xx.
using ClientErrorsTest = ExactCase;

const Strings kInvalidTexts = {"caf\351s",            // Latin-1
                               "a\300\257b",          // an overlong encoding
                               "a\355\260\200b",      // a surrogate
                               "a\364\220\200\200b",  // above U+10FFFF
                               "a\342\202",           // a truncated sequence
                               std::string("a\0b", 3)};

void ExpectWellFormedClientError(const Reply& reply) {
  EXPECT_THAT(reply, IsClientError());
  if (reply.body.empty()) return;
  EXPECT_EQ(TextsAt(reply, "/Error").size(), 1U) << reply;
  // The XML parser accepts characters that XML forbids.
  EXPECT_NO_THROW(Json(reply.body).dump()) << "not UTF-8: " << reply;
  EXPECT_EQ(reply.body.find('\0'), std::string::npos) << reply;
  EXPECT_THAT(absl::AsciiStrToLower(reply.body),
              ::testing::Not(::testing::ContainsRegex("&#(x?0+|xd[89a-f]..|x110000);")));
}

TEST_F(ClientErrorsTest, InvalidTextInAUrlIsAClientError) {
  for (const std::string& invalid : kInvalidTexts) {
    const std::string text = PercentEncoded(invalid);
    const std::string path = bucket_ + "/" + text;
    Fields requests = {{"PUT", path},
                       {"GET", path},
                       {"HEAD", path},
                       {"DELETE", path},
                       {"POST", path + "?uploads"},
                       {"GET", path + "?tagging"},
                       {"GET", object_ + "?uploadId=" + text},
                       {"GET", object_ + "?versionId=" + text},
                       {"PUT", object_ + "?x-amz-meta-a=" + text},
                       {"PUT", object_ + "?x-amz-meta-" + text + "=1"},
                       {"PUT", "/" + text},
                       {"GET", "/?prefix=" + text}};
    for (const char* query : {"prefix", "delimiter", "marker", "list-type=2&start-after",
                              "list-type=2&continuation-token", "uploads&prefix",
                              "uploads&delimiter", "uploads&key-marker", "versions&key-marker"}) {
      requests.emplace("GET", absl::StrCat(bucket_, "?", query, "=", text));
    }
    for (const auto& [method, target] : requests) {
      ExpectWellFormedClientError(client_.Send(method, target));
    }
  }
  EXPECT_EQ(client_.Keys(bucket_), Strings{});
}

TEST_F(ClientErrorsTest, InvalidTextInADocumentIsAClientError) {
  client_.Store(object_);
  Strings texts = kInvalidTexts;
  texts.insert(texts.end(), {"a&#0;b", "a&#xD800;b", "a&#x110000;b"});
  for (const std::string& text : texts) {
    SCOPED_TRACE(absl::CEscape(text));
    const auto expect_refused = [&](const char* method, const std::string& target,
                                    const std::string& body) {
      ExpectWellFormedClientError(client_.Send(method, target, {}, body));
    };
    expect_refused("PUT", object_ + "?tagging", TaggingXml("a", text));
    expect_refused("PUT", bucket_ + "?tagging", TaggingXml(text, "1"));
    expect_refused(
        "PUT", bucket_ + "?cors",
        CorsXml({"<AllowedOrigin>" + text + "</AllowedOrigin><AllowedMethod>GET</AllowedMethod>"}));
    expect_refused("PUT", bucket_ + "?lifecycle",
                   LifecycleXml("<Status>Enabled</Status><Prefix>" + text +
                                "</Prefix><Expiration><Days>1</Days></Expiration>"));
    expect_refused("POST", bucket_ + "?delete", DeletionXml({"<Key>" + text + "</Key>"}));
  }
  EXPECT_EQ(Read("k"), "old");
}

TEST_F(ClientErrorsTest, InvalidTextInAFormIsAClientError) {
  client_.Store(object_);
  for (const std::string& text : kInvalidTexts) {
    SCOPED_TRACE(absl::CEscape(text));
    const std::map<std::string, Reply> replies = {
        {"key", client_.PostForm(bucket_, text)},
        {"file name", client_.PostForm(bucket_, "${filename}", {}, "new", {}, text)},
        {"metadata", client_.PostForm(bucket_, "k", {{"x-amz-meta-a", text}})},
        {"content type", client_.PostForm(bucket_, "k", {{"Content-Type", text}})},
        {"field name", client_.PostForm(bucket_, "k", {{text, "1"}})}};
    for (const auto& [place, reply] : replies) {
      SCOPED_TRACE(place);
      ExpectWellFormedClientError(reply);
    }
  }
  EXPECT_EQ(Read("k"), "old");
}

TEST_F(ClientErrorsTest, AnOversizedValueIsNoServerError) {
  client_.Store(object_);
  const std::string upload = BeginUpload(root_, object_);
  const std::string text(2000, 'x');
  const std::string huge = "1" + std::string(30, '0');
  for (const char* method : {"PUT", "GET", "DELETE"}) {
    EXPECT_THAT(root_.Send(method, bucket_ + "/" + text), HasStatus(400));
  }
  EXPECT_THAT(client_.Copy(bucket_ + "/" + text, bucket_ + "/copy"), IsClientError());
  EXPECT_THAT(root_.Put(object_, "", {{"x-amz-meta-a", std::string(9000, 'x')}}),
              IsS3Error(400, "MetadataTooLarge"));
  for (const std::string& target :
       {bucket_ + "?marker=" + text, bucket_ + "?delimiter=" + text, bucket_ + "?max-keys=" + huge,
        object_ + "?partNumber=" + huge,
        bucket_ + "?list-type=2&continuation-token=_w_w_w_w_w_w_w_w",
        bucket_ + "?uploads&key-marker=" + text, upload + "&part-number-marker=" + huge}) {
    EXPECT_LT(root_.Get(target).status, 500) << target;
  }
  EXPECT_LT(root_.Get(object_, {{"Range", "bytes=" + huge + "-"}}).status, 500);
  for (const char* query : {"?prefix=", "?uploads&prefix="}) {
    EXPECT_EQ(TextsAt(root_.Get(bucket_ + query + text).Must(), ".//Key"), Strings{}) << query;
  }
}

TEST_F(ClientErrorsTest, AnUploadWhoseMetadataWasAcceptedCanBeCompleted) {
  for (size_t size = 2000; size <= 9000; size += 500) {
    SCOPED_TRACE(size);
    const Reply created =
        root_.Post(object_ + "?uploads", "", {{"x-amz-meta-a", std::string(size, 'x')}});
    if (!created.ok() && size > 2000) {
      EXPECT_THAT(created, IsS3Error(400, "MetadataTooLarge"));
      continue;
    }
    const Reply completed = client_.Finish(object_ + "?uploadId=" + created.Must().Xml("UploadId"));
    EXPECT_TRUE(completed.ok()) << completed;
  }
}

}  // namespace
}  // namespace ballast::harness
