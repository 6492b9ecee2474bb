// SPDX-License-Identifier: Apache-2.0
#include "s3/integrations/oidc/provider.h"

#include <openssl/sha.h>

#include "absl/algorithm/container.h"
#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "common/base/printable.h"
#include "common/base/status_macros.h"
#include "common/security/crypto.h"
#include "common/types/objects/events.h"
#include "s3/integrations/oidc/token.h"

namespace ballast::s3::oidc {
namespace {

constexpr size_t kSettingBytesMax = 2048;
constexpr size_t kSettingListMax = 64;
constexpr size_t kAccountHashBytes = 16;

bool IsSettingText(const std::string& text) {
  return text.size() <= kSettingBytesMax && PrintableText(text) == text;
}

bool IsSettingList(const std::vector<std::string>& list) {
  return list.size() <= kSettingListMax && absl::c_all_of(list, [](const std::string& text) {
           return !text.empty() && IsSettingText(text);
         });
}

absl::Status Require(bool holds, absl::string_view rule) {
  return holds ? absl::OkStatus() : absl::InvalidArgumentError(rule);
}

absl::Status ValidateEndpoints(const Provider& provider) {
  RETURN_IF_ERROR(
      Require(provider.certificates.empty() ||
                  (absl::StrContains(provider.certificates, "-----BEGIN CERTIFICATE-----") &&
                   !absl::StrContains(provider.certificates, "PRIVATE KEY-----")),
              "the authorities must be PEM certificates without a private key"));
  RETURN_IF_ERROR(
      Require(provider.redirect_uri.empty() || IsRedirectUri(provider.redirect_uri),
              "the redirect URI must be the console's URL followed by /oauth_callback"));
  const bool discovered = !provider.config_url.empty();
  RETURN_IF_ERROR(Require(
      (discovered || !provider.issuer.empty()) && provider.jwks.empty() == discovered,
      "a provider needs either the URL of its discovery document, or an issuer and a key set"));
  if (discovered) {
    return Require(IsHttpUrl(provider.config_url),
                   "the discovery URL must be an http or https URL without credentials");
  }
  RETURN_IF_ERROR(Require(provider.redirect_uri.empty() && !provider.claim_userinfo,
                          "the console's login and userinfo need a discovery document"));
  return KeySet::Parse(provider.jwks).status();
}

absl::Status ValidateRights(const Provider& provider) {
  if (!provider.service_accounts.empty()) return absl::OkStatus();
  const bool has_role = !provider.role_policies.empty();
  RETURN_IF_ERROR(Require(provider.policy_claim.empty() == has_role,
                          "a provider needs either a policy claim or role policies"));
  bool limited = false;
  for (const auto& [claim, patterns] : provider.conditions) {
    RETURN_IF_ERROR(Require(provider.conditions.size() <= kSettingListMax &&
                                IsSettingList({claim}) && !patterns.empty() &&
                                IsSettingList(patterns),
                            "a condition needs a claim and 1 to 64 patterns, each in one line"));
    // Every token of the provider has the same issuer and audience.
    limited |= claim != "iss" && claim != "aud" && claim != "azp" &&
               absl::c_none_of(patterns, [](const std::string& pattern) {
                 return pattern.find_first_not_of("*?") == std::string::npos;
               });
  }
  return Require(
      !has_role || limited || provider.any_subject,
      "role policies would apply to everybody who gets a token from this provider; limit "
      "them with --require CLAIM=PATTERN, or confirm that with --any-subject");
}

}  // namespace

bool IsProviderName(absl::string_view name) { return IsEventTargetName(name); }

bool IsHttpUrl(absl::string_view url) {
  if (url.size() > kSettingBytesMax || !absl::c_all_of(url, absl::ascii_isgraph) ||
      url.find_first_of("#\\") != url.npos ||
      !(absl::ConsumePrefix(&url, "http://") || absl::ConsumePrefix(&url, "https://"))) {
    return false;
  }
  const absl::string_view host = url.substr(0, url.find_first_of("/?"));
  return !host.empty() && !absl::StrContains(host, '@');
}

bool IsRedirectUri(absl::string_view url) {
  // The path becomes an attribute of cookies, which a semicolon would end.
  return absl::ConsumeSuffix(&url, kCallbackPath) && IsHttpUrl(url) &&
         url.find_first_of("?;") == url.npos;
}

std::vector<std::string> SplitList(absl::string_view text, absl::string_view separators) {
  std::vector<std::string> entries;
  for (const absl::string_view entry :
       absl::StrSplit(text, absl::ByAnyChar(separators), absl::SkipWhitespace())) {
    entries.emplace_back(absl::StripAsciiWhitespace(entry));
  }
  return entries;
}

absl::Status ValidateProvider(const Provider& provider) {
  RETURN_IF_ERROR(
      Require(IsProviderName(provider.name),
              "a provider's name has 1 to 64 letters, digits, hyphens and underscores"));
  RETURN_IF_ERROR(Require(!provider.client_id.empty(), "a provider needs a client id"));
  for (const std::string& text :
       {provider.display_name, provider.issuer, provider.client_id, provider.client_secret,
        provider.policy_claim, provider.groups_claim, provider.pod_directory}) {
    RETURN_IF_ERROR(Require(IsSettingText(text),
                            "each name, id and secret must be one line of at most 2048 bytes"));
  }
  RETURN_IF_ERROR(Require(IsSettingList(provider.scopes) && IsSettingList(provider.role_policies),
                          "a provider has at most 64 scopes and role policies, each in one line"));
  RETURN_IF_ERROR(ValidateEndpoints(provider));
  return ValidateRights(provider);
}

std::string RoleArnOf(const Provider& provider) {
  return absl::StrCat("arn:minio:iam:::role/", provider.name);
}

bool IsRoleOf(const Provider& provider, absl::string_view role_arn) {
  std::string hash(SHA_DIGEST_LENGTH, '\0');
  SHA1(reinterpret_cast<const unsigned char*>(provider.client_id.data()), provider.client_id.size(),
       reinterpret_cast<unsigned char*>(hash.data()));
  return absl::EndsWith(role_arn, absl::StrCat(":role/", provider.name)) ||
         absl::EndsWith(role_arn, absl::StrCat(":role/", absl::WebSafeBase64Escape(hash)));
}

std::string AccountOf(absl::string_view provider, absl::string_view subject) {
  return absl::StrCat(
      "oidc$", provider, "$",
      absl::BytesToHexString(security::Sha256(subject).substr(0, kAccountHashBytes)));
}

Json ParseObject(absl::string_view text) {
  constexpr int kDepthMax = 16;
  bool too_deep = false;
  Json parsed = Json::parse(
      text.begin(), text.end(),
      [&too_deep](int depth, Json::parse_event_t, Json&) {
        too_deep |= depth > kDepthMax;
        return true;
      },
      /*allow_exceptions=*/false);
  if (too_deep || !parsed.is_object()) return nullptr;
  return parsed;
}

const Json& Member(const Json& object, std::string_view name) {
  static const Json kAbsent;
  const auto found = object.find(name);
  return found == object.end() ? kAbsent : *found;
}

std::string TextOf(const Json& object, const std::string& name) {
  const Json& value = Member(object, name);
  return value.is_string() ? value.get<std::string>() : "";
}

std::vector<std::string> ValuesOf(const Json& value) {
  std::vector<std::string> values;
  if (value.is_object()) return values;
  for (const Json& one : value) {  // a scalar is a range of itself
    if (one.is_string()) values.push_back(one.get<std::string>());
    if (one.is_number() || one.is_boolean()) values.push_back(one.dump());
  }
  return values;
}

}  // namespace ballast::s3::oidc
