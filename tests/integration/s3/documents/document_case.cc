// SPDX-License-Identifier: Apache-2.0
#include "tests/integration/s3/documents/document_case.h"

#include "absl/strings/escaping.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "absl/time/clock.h"
#include "catalog/protocol/uri_coding.h"
#include "s3/auth/signature_v4.h"

namespace ballast::harness::documents {

::testing::Matcher<Reply> IsError(int status, const std::string& code) {
  const auto has_status = ::testing::Field("status", &Reply::status, status);
  if (code.empty()) return has_status;
  return ::testing::AllOf(has_status, ::testing::Field("code", &Reply::code, code));
}

::testing::Matcher<Reply> IsRejected() { return ::testing::AnyOf(IsError(400), IsError(501)); }

std::string Repeated(const std::string& text, size_t times) {
  return absl::StrJoin(Strings(times, text), "");
}

std::string XmlList(const std::string& root, const std::string& item, const Strings& contents) {
  std::string items;
  for (const std::string& content : contents) {
    absl::StrAppend(&items, "<", item, ">", content, "</", item, ">");
  }
  return absl::StrCat("<", root, ">", items, "</", root, ">");
}

std::string TaggingOf(const Pairs& tags) {
  Strings contents;
  for (const auto& [key, value] : tags) {
    contents.push_back(absl::StrCat("<Key>", key, "</Key><Value>", value, "</Value>"));
  }
  return "<Tagging>" + XmlList("TagSet", "Tag", contents) + "</Tagging>";
}

std::string LifecycleOf(const Strings& rules) {
  return XmlList("LifecycleConfiguration", "Rule", rules);
}

std::string Unescaped(const std::string& text) {
  // A parser reads a literal carriage return as a line feed.
  return absl::StrReplaceAll(text, {{"&amp;", "&"},
                                    {"&lt;", "<"},
                                    {"&gt;", ">"},
                                    {"&quot;", "\""},
                                    {"&#13;", "\r"},
                                    {"\r", "\n"}});
}

Strings KeysIn(const Actor& actor, const std::string& bucket) {
  Strings keys = actor.Get(bucket + "?list-type=2").Must().XmlAll("Key");
  for (std::string& key : keys) key = Unescaped(key);
  return keys;
}

Signer::Signer(const Actor& actor)
    : actor_(actor), time_(absl::FormatTime("%Y%m%dT%H%M%SZ", absl::Now(), absl::UTCTimeZone())) {}

std::string Signer::Scope() const { return time_.substr(0, 8) + "/us-east-1/s3/aws4_request"; }

std::string Signer::Credential() const { return actor_.key_id + "/" + Scope(); }

std::string Signer::SignText(const std::string& text) const {
  std::string key = "AWS4" + actor_.secret;
  for (const absl::string_view word : absl::StrSplit(Scope(), '/')) key = s3::HmacSha256(key, word);
  return absl::BytesToHexString(s3::HmacSha256(key, text));
}

std::string Signer::SignRequest(const std::string& canonical_request) const {
  return SignText(absl::StrCat(kAlgorithm, "\n", time_, "\n", Scope(), "\n",
                               absl::BytesToHexString(s3::Sha256(canonical_request))));
}

std::string DocumentCase::PathOf(const std::string& key) const {
  return bucket_ + "/" + s3::UriEncode(key, s3::Slash::kKept);
}

Headers DocumentCase::TagsOf(const std::string& path) const {
  const Reply reply = root_.Get(path + "?tagging").Must();
  const Strings keys = reply.XmlAll("Key");
  const Strings values = reply.XmlAll("Value");
  Headers tags;
  for (size_t i = 0; i < keys.size(); ++i) tags[keys[i]] = values.at(i);
  return tags;
}

Reply DocumentCase::PutPresigned(const std::string& path, Headers query,
                                 const std::string& body) const {
  const Signer signer(root_);
  query["X-Amz-Algorithm"] = Signer::kAlgorithm;
  query["X-Amz-Credential"] = signer.Credential();
  query["X-Amz-Date"] = signer.time();
  query["X-Amz-Expires"] = "3600";
  query["X-Amz-SignedHeaders"] = "host";
  for (auto& [name, value] : query) value = s3::UriEncode(value, s3::Slash::kEncoded);
  const std::string encoded = absl::StrJoin(query, "&", absl::PairFormatter("="));
  const std::string signature = signer.SignRequest(absl::StrCat(
      "PUT\n", path, "\n", encoded, "\nhost:", absl::StripPrefix(store_.url(), "http://"),
      "\n\nhost\nUNSIGNED-PAYLOAD"));
  return anonymous_.Put(absl::StrCat(path, "?", encoded, "&X-Amz-Signature=", signature), body);
}

std::map<std::string, DocumentCase::Writer> DocumentCase::Writers() const {
  Write("source", "new");
  std::map<std::string, Writer> writers;
  writers["put"] = [this](const std::string& key, const Headers& attributes) {
    return root_.Put(PathOf(key), "new", attributes);
  };
  writers["query"] = [this](const std::string& key, const Headers& attributes) {
    return PutPresigned(PathOf(key), attributes, "new");
  };
  writers["copy"] = [this](const std::string& key, const Headers& attributes) {
    const Headers replace = {{"x-amz-metadata-directive", "REPLACE"},
                             {"x-amz-tagging-directive", "REPLACE"}};
    return Copy(root_, PathOf("source"), PathOf(key), Merged(replace, attributes));
  };
  writers["multipart"] = [this](const std::string& key, const Headers& attributes) {
    Reply created = root_.Post(PathOf(key) + "?uploads", "", attributes);
    if (!created.ok()) return created;
    const std::string upload = PathOf(key) + "?uploadId=" + created.Xml("UploadId");
    const Reply part = root_.Put(upload + "&partNumber=1", "new").Must();
    return CompleteUpload(root_, upload, {{1, part.Header("etag")}});
  };
  return writers;
}

Reply DocumentCase::PostForm(const Form& form) const {
  std::vector<Json> conditions = form.conditions.value_or(std::vector<Json>());
  if (!form.conditions.has_value()) {
    for (const auto& [name, value] : form.fields) {
      conditions.push_back(Json::array({"starts-with", "$" + name, ""}));
    }
  }
  conditions.push_back({{"bucket", bucket_.substr(1)}});
  conditions.push_back(Json::array({"starts-with", "$key", ""}));
  Form whole = form;
  whole.fields = SignedFields(form.key, std::move(conditions));
  whole.fields.insert(whole.fields.end(), form.fields.begin(), form.fields.end());
  return PostFields(bucket_, whole);
}

Pairs DocumentCase::SignedFields(const std::string& key, std::vector<Json> conditions) const {
  const Signer signer(root_);
  Pairs fields = {{"x-amz-algorithm", Signer::kAlgorithm},
                  {"x-amz-credential", signer.Credential()},
                  {"x-amz-date", signer.time()}};
  for (const auto& [name, value] : fields) conditions.push_back({{name, value}});
  const std::string policy = absl::Base64Escape(
      Json{{"expiration", "2100-01-01T00:00:00Z"}, {"conditions", conditions}}.dump());
  fields.emplace(fields.begin(), "key", key);
  fields.emplace_back("policy", policy);
  fields.emplace_back("x-amz-signature", signer.SignText(policy));
  return fields;
}

Reply DocumentCase::PostFields(const std::string& bucket, const Form& form) const {
  const std::string start = "--BOUNDARY\r\nContent-Disposition: form-data; name=";
  std::string body;
  for (const auto& [name, value] : form.fields) {
    absl::StrAppend(&body, start, "\"", name, "\"\r\n\r\n", value, "\r\n");
  }
  absl::StrAppend(&body, start, "\"file\"; filename=\"", form.filename, "\"\r\n\r\n", form.content,
                  "\r\n--BOUNDARY--\r\n");
  return anonymous_.Post(
      bucket, body,
      Merged({{"Content-Type", "multipart/form-data; boundary=BOUNDARY"}}, form.headers));
}

}  // namespace ballast::harness::documents
