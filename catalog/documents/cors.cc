// SPDX-License-Identifier: Apache-2.0
#include "catalog/documents/cors.h"

#include <algorithm>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "catalog/policy/pattern.h"
#include "catalog/protocol/errors.h"
#include "catalog/protocol/xml.h"
#include "common/base/status_macros.h"

namespace ballast::s3 {
namespace {

// A pattern has at most one star.
bool Fits(absl::string_view pattern, absl::string_view text) {
  const size_t star = pattern.find('*');
  if (star == absl::string_view::npos) return absl::EqualsIgnoreCase(pattern, text);
  return text.size() + 1 >= pattern.size() &&
         absl::StartsWithIgnoreCase(text, pattern.substr(0, star)) &&
         absl::EndsWithIgnoreCase(text, pattern.substr(star + 1));
}

std::vector<std::string> TextsOf(pugi::xml_node rule, const char* name) {
  std::vector<std::string> texts;
  for (const pugi::xml_node one : rule.children(name)) {
    texts.emplace_back(absl::StripAsciiWhitespace(one.text().get()));
  }
  return texts;
}

bool AnyFits(const std::vector<std::string>& patterns, absl::string_view text) {
  return std::ranges::any_of(patterns, [&](const std::string& one) { return Fits(one, text); });
}

absl::Status CheckCorsRule(pugi::xml_node rule) {
  RETURN_IF_ERROR(CheckChildren(rule, {"ID", "*AllowedOrigin", "*AllowedMethod", "*AllowedHeader",
                                       "*ExposeHeader", "MaxAgeSeconds"}));
  if (!rule.child("AllowedOrigin") || !rule.child("AllowedMethod")) {
    return MakeError(kMalformedXml, "a CORSRule needs an AllowedOrigin and an AllowedMethod");
  }
  for (const std::string& method : TextsOf(rule, "AllowedMethod")) {
    if (method != "GET" && method != "HEAD" && method != "PUT" && method != "POST" &&
        method != "DELETE") {
      return MakeError(kInvalidRequest, absl::StrCat("unsupported AllowedMethod '", method, "'"));
    }
  }
  for (const char* name : {"AllowedOrigin", "AllowedHeader"}) {
    for (const std::string& pattern : TextsOf(rule, name)) {
      if (std::count(pattern.begin(), pattern.end(), '*') > 1) {
        return MakeError(kInvalidRequest, absl::StrCat(name, " may have at most one wildcard"));
      }
    }
  }
  if (int32_t seconds = 0;
      rule.child("MaxAgeSeconds") && !absl::SimpleAtoi(TextOf(rule, "MaxAgeSeconds"), &seconds)) {
    return MakeError(kMalformedXml, "MaxAgeSeconds is not a number");
  }
  return absl::OkStatus();
}

}  // namespace

absl::Status CheckCors(pugi::xml_node rules) {
  constexpr int kRulesMax = 100;
  RETURN_IF_ERROR(CheckChildren(rules, {"*CORSRule/"}));
  int count = 0;
  for (const pugi::xml_node rule : rules.children("CORSRule")) {
    RETURN_IF_ERROR(CheckCorsRule(rule));
    ++count;
  }
  return count >= 1 && count <= kRulesMax
             ? absl::OkStatus()
             : MakeError(kMalformedXml, "a CORSConfiguration has 1 to 100 rules");
}

std::vector<std::pair<std::string, std::string>> CorsHeaders(absl::string_view rules,
                                                             absl::string_view origin,
                                                             absl::string_view method,
                                                             absl::string_view wanted_headers) {
  pugi::xml_document document;
  const auto root = ParseRoot(document, rules, "CORSConfiguration");
  if (!root.ok() || origin.empty()) return {};
  const std::vector<absl::string_view> headers =
      absl::StrSplit(wanted_headers, absl::ByAnyChar(", "), absl::SkipEmpty());
  for (const pugi::xml_node rule : root->children("CORSRule")) {
    const std::vector<std::string> methods = TextsOf(rule, "AllowedMethod");
    const std::vector<std::string> allowed = TextsOf(rule, "AllowedHeader");
    const std::vector<std::string> origins = TextsOf(rule, "AllowedOrigin");
    if (!AnyFits(origins, origin) || !AnyFits(methods, method) ||
        !std::all_of(headers.begin(), headers.end(),
                     [&](absl::string_view header) { return AnyFits(allowed, header); })) {
      continue;
    }
    const bool all = std::ranges::contains(origins, "*");
    std::vector<std::pair<std::string, std::string>> answer = {
        {"Access-Control-Allow-Origin", all ? "*" : std::string(origin)},
        {"Access-Control-Allow-Methods", absl::StrJoin(methods, ", ")},
        {"Vary", "Origin, Access-Control-Request-Headers, Access-Control-Request-Method"}};
    if (!all) answer.emplace_back("Access-Control-Allow-Credentials", "true");
    if (!headers.empty()) {
      answer.emplace_back("Access-Control-Allow-Headers", absl::StrJoin(headers, ", "));
    }
    if (const auto exposed = TextsOf(rule, "ExposeHeader"); !exposed.empty()) {
      answer.emplace_back("Access-Control-Expose-Headers", absl::StrJoin(exposed, ", "));
    }
    if (const std::string age = TextOf(rule, "MaxAgeSeconds"); !age.empty()) {
      answer.emplace_back("Access-Control-Max-Age", age);
    }
    return answer;
  }
  return {};
}

std::vector<std::pair<std::string, std::string>> DefaultCorsHeaders(
    const std::vector<std::string>& origins, absl::string_view origin,
    absl::string_view wanted_headers, bool preflight) {
  const auto matches = [origin](const std::string& pattern) {
    return iam::Pattern::Plain(pattern, {.wildcards = true, .ignores_case = true})
        .Matches(origin, iam::Context());
  };
  if (std::none_of(origins.begin(), origins.end(), matches)) return {};
  std::vector<std::pair<std::string, std::string>> headers = {
      {"Access-Control-Allow-Origin", std::string(origin)},
      {"Access-Control-Allow-Credentials", "true"},
      {"Vary", preflight ? "Origin, Access-Control-Request-Headers" : "Origin"}};
  if (preflight) {
    headers.emplace_back("Access-Control-Allow-Methods", "GET, HEAD, PUT, POST, DELETE");
    if (!wanted_headers.empty()) {
      headers.emplace_back("Access-Control-Allow-Headers", std::string(wanted_headers));
    }
  } else {
    // Browsers ignore the star if a request has credentials.
    headers.emplace_back("Access-Control-Expose-Headers",
                         "Accept-Ranges, Content-Disposition, Content-Encoding, Content-Range, "
                         "Date, ETag, Retry-After, x-amz-bucket-region, x-amz-version-id, *");
  }
  return headers;
}

}  // namespace ballast::s3
