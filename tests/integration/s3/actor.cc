// SPDX-License-Identifier: Apache-2.0
#include <algorithm>
#include <ostream>
#include <stdexcept>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "absl/time/clock.h"
#include "admin/contract.h"
#include "s3/auth/signature_v4.h"
#include "s3/body/checksum.h"
#include "s3/router.h"
#include "tests/integration/s3/reply_sink.h"
#include "tests/integration/s3/store_harness.h"
#include "tests/integration/s3/text_body.h"

namespace ballast::harness {
namespace {

std::string HexSha256(absl::string_view text) { return absl::BytesToHexString(s3::Sha256(text)); }

void Sign(const Actor& actor, const std::string& method, const std::string& target,
          const std::string& body, Headers& headers) {
  const s3::RawTarget parts = s3::SplitTarget(target);
  headers.emplace("x-amz-date",
                  absl::FormatTime("%Y%m%dT%H%M%SZ", absl::Now(), absl::UTCTimeZone()));
  headers.emplace("x-amz-content-sha256", HexSha256(body));
  if (!actor.session_token.empty()) headers["x-amz-security-token"] = actor.session_token;

  std::vector<std::pair<std::string, std::string>> query;
  for (const absl::string_view part : absl::StrSplit(parts.query, '&', absl::SkipEmpty())) {
    const std::pair<std::string, std::string> pair = absl::StrSplit(part, absl::MaxSplits('=', 1));
    query.push_back(pair);
  }
  std::sort(query.begin(), query.end());
  std::string text = absl::StrCat(method, "\n", parts.path, "\n",
                                  absl::StrJoin(query, "&", absl::PairFormatter("=")), "\n");
  std::string names;
  for (const auto& [name, value] : headers) {
    absl::StrAppend(&text, name, ":",
                    absl::StrJoin(absl::StrSplit(value, ' ', absl::SkipEmpty()), " "), "\n");
    absl::StrAppend(&names, names.empty() ? "" : ";", name);
  }
  absl::StrAppend(&text, "\n", names, "\n", headers["x-amz-content-sha256"]);

  const std::string time = headers["x-amz-date"];
  const s3::CredentialV4 credential{actor.key_id, time.substr(0, 8), "us-east-1",
                                    method == "POST" && parts.path == "/" ? "sts" : "s3"};
  headers["authorization"] =
      absl::StrCat("AWS4-HMAC-SHA256 Credential=", actor.key_id, "/", credential.Scope(),
                   ", SignedHeaders=", names, ", Signature=",
                   s3::SignTextV4(s3::DeriveKeyV4(actor.secret, credential), "AWS4-HMAC-SHA256",
                                  time, credential.Scope(), HexSha256(text)));
}

// Strings, because this file's unoptimized JSON parser for views would replace the store's.
std::vector<std::string> JsonLines(const std::string& body) {
  return absl::StrSplit(body, '\n', absl::SkipEmpty());
}

bool IsStream(const Reply& reply) { return reply.Header("content-type") == "application/x-ndjson"; }

// An admin stream and CompleteMultipartUpload can fail after the status 200.
std::string ErrorCodeOf(const Reply& reply) {
  const bool failed = reply.status / 100 != 2;
  if (absl::StrContains(reply.request, admin::kHttpPrefix)) {
    if (reply.body.empty() || (!failed && !IsStream(reply))) return "";
    const std::string last = JsonLines(reply.body).back();
    return Json::parse(last).value("error", Json::object()).value("code", "");
  }
  const bool has_own_body = !absl::StartsWith(reply.request, "GET ");
  return failed || (has_own_body &&
                    absl::EndsWith(absl::StripAsciiWhitespace(reply.body), "</Error>"))
             ? reply.Xml("Code")
             : "";
}

}  // namespace

absl::Status ReplySink::Write(absl::Span<const absl::string_view> pieces) {
  for (const absl::string_view piece : pieces) absl::StrAppend(&bytes_, piece);
  return absl::OkStatus();
}

Reply ReplySink::Finish(std::string request) const {
  const std::pair<absl::string_view, absl::string_view> message =
      absl::StrSplit(bytes_, absl::MaxSplits("\r\n\r\n", 1));
  Reply reply;
  reply.status = response_.status();
  reply.body = std::string(message.second);
  reply.request = std::move(request);
  for (const absl::string_view line : absl::StrSplit(message.first, "\r\n")) {
    const size_t colon = line.find(": ");
    if (colon == absl::string_view::npos) continue;
    std::string& value = reply.headers[absl::AsciiStrToLower(line.substr(0, colon))];
    absl::StrAppend(&value, value.empty() ? "" : ", ", line.substr(colon + 2));
  }
  reply.code = response_.complete() ? ErrorCodeOf(reply) : "IncompleteResponse";
  return reply;
}

Reply Reply::Must() const {
  if (!ok()) throw std::runtime_error(absl::StrCat(request, ": ", status, " ", code, " ", body));
  return *this;
}

std::string Reply::Header(const std::string& name) const {
  const auto found = headers.find(absl::AsciiStrToLower(name));
  return found == headers.end() ? "" : found->second;
}

std::string Reply::Xml(const std::string& element) const {
  const std::vector<std::string> all = XmlAll(element);
  return all.empty() ? "" : all.front();
}

std::vector<std::string> Reply::XmlAll(const std::string& element) const {
  const std::string open = "<" + element;
  std::vector<std::string> all;
  for (size_t at = body.find(open); at != std::string::npos; at = body.find(open, at + 1)) {
    if (!absl::StrContains("> /", body[at + open.size()])) continue;
    const size_t begin = body.find('>', at) + 1;
    const size_t end = body[begin - 2] == '/' ? begin : body.find("</" + element + ">", begin);
    all.push_back(body.substr(begin, end - begin));
  }
  return all;
}

Json Reply::json() const {
  Must();
  if (!IsStream(*this)) return Json::parse(body);
  Json results = Json::array();
  for (const std::string& text : JsonLines(body)) {
    const Json line = Json::parse(text);
    if (line.contains("result")) results.push_back(line["result"]);
  }
  return results;
}

std::ostream& operator<<(std::ostream& out, const Reply& reply) {
  return out << reply.request << ": " << reply.status << " " << reply.body.substr(0, 2000);
}

Reply Actor::Send(const std::string& method, const std::string& target, const std::string& body,
                  const Headers& headers) const {
  Headers all;
  bool has_checksum = false;
  for (const auto& [name, value] : headers) {
    all[absl::AsciiStrToLower(name)] = value;
    has_checksum |= absl::StartsWithIgnoreCase(name, "x-amz-checksum-");
  }
  all.emplace("host", store->url().substr(sizeof("http://") - 1));
  all.emplace("content-length", std::to_string(body.size()));
  if (!body.empty() && !has_checksum) all.emplace("content-md5", ContentMd5(body));
  if (!key_id.empty()) Sign(*this, method, target, body, all);
  std::vector<s3::HeaderField> fields;
  fields.reserve(all.size());
  for (const auto& [name, value] : all) fields.push_back({name, value});

  TextBody reader(body);
  ReplySink sink(method == "HEAD");
  if (expires_caches) ExpireCaches();
  store->router().Handle({.method = method,
                          .target = target,
                          .headers = fields,
                          .peer = peer,
                          .over_tls = over_tls,
                          .content_length = body.size(),
                          .body = &reader,
                          .tls_version = over_tls ? "1.3" : ""},
                         sink.response());
  if (expires_caches) ExpireCaches();
  return sink.Finish(absl::StrCat(method, " ", target));
}

Reply Actor::Get(const std::string& target, const Headers& headers) const {
  return Send("GET", target, "", headers);
}

Reply Actor::Head(const std::string& target, const Headers& headers) const {
  return Send("HEAD", target, "", headers);
}

Reply Actor::Delete(const std::string& target, const Headers& headers) const {
  return Send("DELETE", target, "", headers);
}

Reply Actor::Put(const std::string& target, const std::string& body, const Headers& headers) const {
  return Send("PUT", target, body, headers);
}

Reply Actor::Post(const std::string& target, const std::string& body,
                  const Headers& headers) const {
  return Send("POST", target, body, headers);
}

Reply Actor::Admin(const std::string& method, const Json& request) const {
  return Post(absl::StrCat(admin::kHttpPrefix, method), request.is_null() ? "" : request.dump());
}

Actor Actor::At(TestStore& other) const {
  Actor moved = *this;
  moved.store = &other;
  return moved;
}

std::string ContentMd5(const std::string& body) {
  return absl::Base64Escape(s3::ComputeChecksum(s3::ChecksumKind::kMd5, body));
}

}  // namespace ballast::harness
