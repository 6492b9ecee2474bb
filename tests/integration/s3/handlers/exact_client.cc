// SPDX-License-Identifier: Apache-2.0
#include "tests/integration/s3/handlers/exact_client.h"

#include <openssl/evp.h>
#include <openssl/hmac.h>

#include <algorithm>
#include <pugixml.hpp>
#include <stdexcept>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "absl/time/clock.h"
#include "s3/router.h"
#include "tests/integration/s3/reply_sink.h"
#include "tests/integration/s3/text_body.h"

namespace ballast::harness {
namespace {

std::string ReferenceHmac(const std::string& key, const std::string& text) {
  std::string digest(32, '\0');
  HMAC(EVP_sha256(), key.data(), static_cast<int>(key.size()),
       reinterpret_cast<const unsigned char*>(text.data()), text.size(),
       reinterpret_cast<unsigned char*>(digest.data()), nullptr);
  return digest;
}

std::string HexOfSha256(const std::string& text) {
  return absl::BytesToHexString(ReferenceDigest("SHA256", text));
}

std::string NamesOf(const Headers& headers) {
  std::string names;
  for (const auto& [name, value] : headers) absl::StrAppend(&names, names.empty() ? "" : ";", name);
  return names;
}

std::string HostOf(const Actor& actor) { return actor.store->url().substr(sizeof("http://") - 1); }

Reply RouteExactly(const Actor& actor, const std::string& method, const std::string& target,
                   Fields headers, const std::string& body) {
  if (!headers.contains("Host")) headers.emplace("Host", HostOf(actor));
  headers.emplace("Content-Length", std::to_string(body.size()));
  Fields lower_case;
  for (const auto& [name, value] : headers) lower_case.emplace(absl::AsciiStrToLower(name), value);
  std::vector<s3::HeaderField> fields;
  fields.reserve(lower_case.size());
  for (const auto& [name, value] : lower_case) fields.push_back({name, value});
  TextBody reader(body);
  ReplySink sink(method == "HEAD");
  ExpireCaches();
  actor.store->router().Handle({.method = method,
                                .target = target,
                                .headers = fields,
                                .peer = actor.peer,
                                .content_length = body.size(),
                                .body = &reader},
                               sink.response());
  ExpireCaches();
  return sink.Finish(absl::StrCat(method, " ", target));
}

}  // namespace

std::string ReferenceSigner::SignText(const std::string& text) const {
  std::string key = "AWS4" + actor.secret;
  for (const absl::string_view word : absl::StrSplit(scope, '/')) {
    key = ReferenceHmac(key, std::string(word));
  }
  return absl::BytesToHexString(ReferenceHmac(key, text));
}

std::string ReferenceSigner::SignCanonical(const std::string& request) const {
  return SignText(
      absl::StrCat(kSigningAlgorithm, "\n", time, "\n", scope, "\n", HexOfSha256(request)));
}

std::string ReferenceSigner::SignRequest(const std::string& method, const std::string& target,
                                         const Headers& headers,
                                         const std::string& payload_hash) const {
  const std::pair<std::string, std::string> parts = absl::StrSplit(target, '?');
  std::vector<std::pair<std::string, std::string>> query;
  for (const absl::string_view part : absl::StrSplit(parts.second, '&', absl::SkipEmpty())) {
    const std::pair<std::string, std::string> parameter = absl::StrSplit(part, '=');
    query.push_back(parameter);
  }
  std::sort(query.begin(), query.end());
  std::string text = absl::StrCat(method, "\n", parts.first, "\n",
                                  absl::StrJoin(query, "&", absl::PairFormatter("=")), "\n");
  for (const auto& [name, value] : headers) {
    absl::StrAppend(&text, name, ":",
                    absl::StrJoin(absl::StrSplit(value, ' ', absl::SkipEmpty()), " "), "\n");
  }
  absl::StrAppend(&text, "\n", NamesOf(headers), "\n", payload_hash);
  return SignCanonical(text);
}

Fields Joined(Fields first, const Fields& second) {
  first.insert(second.begin(), second.end());
  return first;
}

std::string PercentEncoded(const std::string& text) {
  std::string encoded;
  for (const char byte : text) {
    const std::string plain(1, byte);
    const bool unreserved = absl::ascii_isalnum(byte) || absl::StrContains("-._~", byte);
    encoded += unreserved ? plain : "%" + absl::AsciiStrToUpper(absl::BytesToHexString(plain));
  }
  return encoded;
}

std::string WithQuery(std::string target, const Fields& parameters) {
  for (const auto& [name, value] : parameters) {
    absl::StrAppend(&target, absl::StrContains(target, '?') ? "&" : "?", PercentEncoded(name), "=",
                    PercentEncoded(value));
  }
  return target;
}

std::string ReferenceDigest(const std::string& algorithm, const std::string& data) {
  unsigned char digest[EVP_MAX_MD_SIZE];
  unsigned bytes = 0;
  if (EVP_Digest(data.data(), data.size(), digest, &bytes, EVP_get_digestbyname(algorithm.c_str()),
                 nullptr) != 1) {
    throw std::runtime_error("OpenSSL cannot compute " + algorithm);
  }
  return {reinterpret_cast<const char*>(digest), bytes};
}

std::string ReferenceEtag(const std::string& data) {
  return "\"" + absl::BytesToHexString(ReferenceDigest("MD5", data)) + "\"";
}

std::string XmlList(const std::string& root, const std::string& item, const Strings& contents) {
  std::string items;
  for (const std::string& content : contents) {
    absl::StrAppend(&items, "<", item, ">", content, "</", item, ">");
  }
  return absl::StrCat("<", root, ">", items, "</", root, ">");
}

std::string TaggingXml(const std::string& key, const std::string& value) {
  return absl::StrCat("<Tagging><TagSet><Tag><Key>", key, "</Key><Value>", value,
                      "</Value></Tag></TagSet></Tagging>");
}

std::string DeletionXml(const Strings& objects) { return XmlList("Delete", "Object", objects); }

std::string CorsXml(const Strings& rules) {
  return XmlList("CORSConfiguration", "CORSRule", rules);
}

std::string LifecycleXml(const std::string& rule) {
  return "<LifecycleConfiguration><Rule>" + rule + "</Rule></LifecycleConfiguration>";
}

Strings TextsAt(const Reply& reply, const std::string& path) {
  pugi::xml_document document;
  if (!document.load_buffer(reply.body.data(), reply.body.size())) {
    throw std::runtime_error("not XML: " + ::testing::PrintToString(reply));
  }
  pugi::xpath_node_set found = document.document_element().select_nodes(path.c_str());
  found.sort();
  Strings texts;
  for (const pugi::xpath_node& one : found) texts.emplace_back(one.node().text().get());
  return texts;
}

Reply ExactClient::Send(const std::string& method, const std::string& target, const Fields& headers,
                        const std::string& body) const {
  const ReferenceSigner signer{actor};
  Fields all = Joined(headers, {{"X-Amz-Date", signer.time}});
  if (!all.contains("Host")) all.emplace("Host", HostOf(actor));
  if (!all.contains("x-amz-content-sha256")) all.emplace("x-amz-content-sha256", HexOfSha256(body));
  Headers covered;
  for (const auto& [name, value] : all) {
    const auto [entry, is_first] = covered.emplace(absl::AsciiStrToLower(name), value);
    if (!is_first) absl::StrAppend(&entry->second, ",", value);
  }
  all.emplace("Authorization",
              absl::StrCat(
                  kSigningAlgorithm, " Credential=", signer.Credential(),
                  ", SignedHeaders=", NamesOf(covered), ", Signature=",
                  signer.SignRequest(method, target, covered, covered.at("x-amz-content-sha256"))));
  return RouteExactly(actor, method, target, all, body);
}

Reply ExactClient::SendPresigned(const std::string& method, const std::string& target,
                                 const std::string& body) const {
  const ReferenceSigner signer{actor};
  const std::string url = WithQuery(target, {{"X-Amz-Algorithm", kSigningAlgorithm},
                                             {"X-Amz-Credential", signer.Credential()},
                                             {"X-Amz-Date", signer.time},
                                             {"X-Amz-Expires", "3600"},
                                             {"X-Amz-SignedHeaders", "host"}});
  const std::string signature =
      signer.SignRequest(method, url, {{"host", HostOf(actor)}}, "UNSIGNED-PAYLOAD");
  return RouteExactly(actor, method, url + "&X-Amz-Signature=" + signature, {}, body);
}

Reply ExactClient::PostForm(const std::string& bucket, const std::string& key, const Fields& fields,
                            const std::string& data, const Fields& headers,
                            const std::string& filename) const {
  const ReferenceSigner signer{actor};
  Fields all = Joined(fields, {{"key", key},
                               {"x-amz-algorithm", kSigningAlgorithm},
                               {"x-amz-credential", signer.Credential()},
                               {"x-amz-date", signer.time}});
  Json conditions = Json::array({Json::array({"eq", "$bucket", bucket.substr(1)})});
  for (const auto& [name, value] : all) {
    if (PercentEncoded(name) != name) continue;
    conditions.push_back(Json::array({"starts-with", "$" + name, ""}));
  }
  const Json document = {{"expiration", "2100-01-01T00:00:00Z"}, {"conditions", conditions}};
  const std::string policy = absl::Base64Escape(document.dump());
  all.emplace("policy", policy);
  all.emplace("x-amz-signature", signer.SignText(policy));

  const std::string start = "--BOUNDARY\r\nContent-Disposition: form-data; name=\"";
  std::string body;
  for (const auto& [name, value] : all)
    absl::StrAppend(&body, start, name, "\"\r\n\r\n", value, "\r\n");
  absl::StrAppend(&body, start, "file\"; filename=\"", filename, "\"\r\n\r\n", data,
                  "\r\n--BOUNDARY--\r\n");
  return RouteExactly(actor, "POST", bucket,
                      Joined(headers, {{"Content-Type", "multipart/form-data; boundary=BOUNDARY"}}),
                      body);
}

std::string ExactClient::Store(const std::string& path, const std::string& data,
                               const Fields& headers) const {
  return Send("PUT", path, headers, data).Must().Header("etag");
}

std::string ExactClient::StorePart(const std::string& upload, size_t number,
                                   const std::string& data, const Fields& headers) const {
  return Store(absl::StrCat(upload, "&partNumber=", number), data, headers);
}

Reply ExactClient::Copy(const std::string& source, const std::string& target,
                        const Fields& headers) const {
  return Send("PUT", target, Joined(headers, {{"x-amz-copy-source", source.substr(1)}}));
}

Reply ExactClient::Complete(const std::string& upload, const Strings& etags, const Fields& headers,
                            const Strings& extras) const {
  std::string body = "<CompleteMultipartUpload>";
  for (size_t i = 0; i < etags.size(); ++i) {
    absl::StrAppend(&body, "<Part><PartNumber>", i + 1, "</PartNumber><ETag>", etags[i], "</ETag>",
                    extras.empty() ? "" : extras[i], "</Part>");
  }
  return Send("POST", upload, headers, body + "</CompleteMultipartUpload>");
}

Reply ExactClient::Finish(const std::string& upload, const Fields& headers) const {
  return Complete(upload, {StorePart(upload, 1, "new")}, headers);
}

std::map<std::string, ExactClient::Writer> ExactClient::Writers(const std::string& bucket) const {
  const std::string source = bucket + "/source";
  Store(source, "new");
  std::map<std::string, Writer> writers;
  writers["put"] = [this](const std::string& path, const Fields& attributes) {
    return Send("PUT", path, attributes, "new");
  };
  writers["query"] = [this](const std::string& path, const Fields& attributes) {
    return SendPresigned("PUT", WithQuery(path, attributes), "new");
  };
  writers["copy"] = [this, source](const std::string& path, const Fields& attributes) {
    return Copy(source, path,
                Joined(attributes, {{"x-amz-metadata-directive", "REPLACE"},
                                    {"x-amz-tagging-directive", "REPLACE"}}));
  };
  writers["multipart"] = [this](const std::string& path, const Fields& attributes) {
    const Reply created = Send("POST", path + "?uploads", attributes);
    return created.ok() ? Finish(path + "?uploadId=" + created.Xml("UploadId")) : created;
  };
  return writers;
}

std::map<std::string, ExactClient::Writer> ExactClient::WritersAndForm(
    const std::string& bucket) const {
  std::map<std::string, Writer> writers = Writers(bucket);
  writers["form"] = [this, bucket](const std::string& path, const Fields& attributes) {
    return PostForm(bucket, path.substr(bucket.size() + 1), attributes);
  };
  return writers;
}

Strings ExactClient::Keys(const std::string& bucket) const {
  return TextsAt(Send("GET", bucket + "?list-type=2").Must(), "Contents/Key");
}

Strings ExactClient::Tags(const std::string& path) const {
  const Reply reply = Send("GET", path + "?tagging").Must();
  Strings tags = TextsAt(reply, "TagSet/Tag/Key");
  const Strings values = TextsAt(reply, "TagSet/Tag/Value");
  for (size_t i = 0; i < tags.size(); ++i) absl::StrAppend(&tags[i], "=", values.at(i));
  return tags;
}

}  // namespace ballast::harness
