// SPDX-License-Identifier: Apache-2.0
#include "tests/integration/s3/documents/document_case.h"

#include "absl/strings/escaping.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "catalog/protocol/uri_coding.h"

namespace ballast::harness::documents {

std::string Repeated(const std::string& text, size_t times) {
  return absl::StrJoin(Strings(times, text), "");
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

std::string DocumentCase::PathOf(const std::string& key) const {
  return bucket_ + "/" + s3::UriEncode(key, s3::Slash::kKept);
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
  const ReferenceSigner signer{root_};
  Pairs fields = {{"x-amz-algorithm", kSigningAlgorithm},
                  {"x-amz-credential", signer.Credential()},
                  {"x-amz-date", signer.time}};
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
