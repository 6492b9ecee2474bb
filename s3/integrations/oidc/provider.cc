// SPDX-License-Identifier: Apache-2.0
#include "s3/integrations/oidc/provider.h"

#include <cjose/cjose.h>
#include <openssl/err.h>
#include <openssl/sha.h>

#include <memory>
#include <set>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/cleanup/cleanup.h"
#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "catalog/policy/pattern.h"
#include "catalog/records/envelope.h"
#include "common/base/json_syntax.h"
#include "common/base/printable.h"
#include "common/base/status_macros.h"
#include "common/security/crypto.h"
#include "common/types/objects/events.h"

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

constexpr size_t kAccountRulesBytesMax = 64 * 1024;

// A namespace and a name; empty if `text` is not that.
std::vector<std::string> SplitAccount(absl::string_view text, char separator, bool wildcards) {
  std::vector<std::string> parts = absl::StrSplit(text, separator);
  if (parts.size() != 2) return {};
  for (const std::string& part : parts) {
    if (part.empty()) return {};
    for (const char c : part) {
      const bool in_names =
          absl::ascii_islower(c) || absl::ascii_isdigit(c) || c == '-' || c == '.';
      if (!in_names && !(wildcards && (c == '*' || c == '?'))) return {};
    }
  }
  return parts;
}

std::vector<std::string> SplitSubject(absl::string_view subject) {
  if (!absl::ConsumePrefix(&subject, "system:serviceaccount:")) return {};
  return SplitAccount(subject, ':', /*wildcards=*/false);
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

namespace {

constexpr size_t kKeysMax = 100;
constexpr size_t kRsaBitsMin = 2048;
constexpr size_t kRsaBitsMax = 8192;
constexpr size_t kSubjectBytesMax = 255;
constexpr double kClockSkewSeconds = 60;

struct SignatureAlgorithm {
  absl::string_view name;
  absl::string_view curve = "";
};

// cjose also accepts HS*, whose key would be the client secret or a public key.
constexpr SignatureAlgorithm kSignatureAlgorithms[] = {
    {"RS256"}, {"RS384"},          {"RS512"},          {"PS256"},         {"PS384"},
    {"PS512"}, {"ES256", "P-256"}, {"ES384", "P-384"}, {"ES512", "P-521"}};

const SignatureAlgorithm* FindAlgorithm(absl::string_view name) {
  for (const SignatureAlgorithm& algorithm : kSignatureAlgorithms) {
    if (algorithm.name == name) return &algorithm;
  }
  return nullptr;
}

// Empty if it is malformed.
std::string DecodePart(absl::string_view text) {
  std::string bytes;
  return absl::WebSafeBase64Unescape(text, &bytes) ? bytes : "";
}

using ImportedKey = std::unique_ptr<cjose_jwk_t, decltype(&cjose_jwk_release)>;

ImportedKey ImportKey(const std::string& jwk) {
  return {cjose_jwk_import(jwk.data(), jwk.size(), nullptr), &cjose_jwk_release};
}

// Null if the key is not usable.
Json PublicParameters(const Json& key) {
  const std::string type = TextOf(key, "kty");
  const std::string use = TextOf(key, "use");
  const Json& operations = Member(key, "key_ops");
  if ((!use.empty() && use != "sig") ||
      (!operations.is_null() && !absl::c_linear_search(ValuesOf(operations), "verify"))) {
    return nullptr;
  }
  if (type == "EC" && !TextOf(key, "x").empty() && !TextOf(key, "y").empty()) {
    return {{"kty", type},
            {"crv", TextOf(key, "crv")},
            {"x", TextOf(key, "x")},
            {"y", TextOf(key, "y")}};
  }
  std::string modulus = DecodePart(TextOf(key, "n"));
  modulus.erase(0, modulus.find_first_not_of('\0'));
  const std::string exponent = DecodePart(TextOf(key, "e"));
  const size_t bits = modulus.size() * 8;
  if (type != "RSA" || bits < kRsaBitsMin || bits > kRsaBitsMax || exponent.empty()) return nullptr;
  return {{"kty", type},
          {"n", absl::WebSafeBase64Escape(modulus)},
          {"e", absl::WebSafeBase64Escape(exponent)}};
}

bool HasSigned(const std::string& jwk, const Token& token) {
  const ImportedKey key = ImportKey(jwk);
  const std::unique_ptr<cjose_jws_t, decltype(&cjose_jws_release)> jws(
      cjose_jws_import(token.text.data(), token.text.size(), nullptr), &cjose_jws_release);
  if (key == nullptr || jws == nullptr) return false;
  // cjose has its own parser, which must agree about the algorithm.
  const char* const algorithm =
      cjose_header_get(cjose_jws_get_protected(jws.get()), CJOSE_HDR_ALG, nullptr);
  return algorithm != nullptr && algorithm == token.algorithm &&
         cjose_jws_verify(jws.get(), key.get(), nullptr);
}

// Errors that remain in OpenSSL's queue would break the thread's next TLS call.
auto ClearsOpenSslErrors() {
  return absl::MakeCleanup([] { ERR_clear_error(); });
}

}  // namespace

absl::Status InvalidToken(absl::string_view problem) {
  return MakeError(kInvalidIdentityToken, absl::StrCat("the token ", problem));
}

absl::StatusOr<Token> Token::Parse(absl::string_view text) {
  if (text.size() > kTokenBytesMax) return InvalidToken("is larger than 24 KiB");
  const std::vector<absl::string_view> parts = absl::StrSplit(text, '.');
  const bool compact = parts.size() == 3 && absl::c_all_of(text, [](char c) {
                         return absl::ascii_isalnum(c) || c == '-' || c == '_' || c == '.';
                       });
  if (!compact) return InvalidToken("is not a signed JWT");
  const Json header = ParseObject(DecodePart(parts[0]));
  Token token{std::string(text), TextOf(header, "alg"), TextOf(header, "kid"),
              ParseObject(DecodePart(parts[1]))};
  if (header.is_null() || token.claims.is_null()) return InvalidToken("is not a signed JWT");
  if (FindAlgorithm(token.algorithm) == nullptr || DecodePart(parts[2]).empty())
    return InvalidToken("must be signed with an RS, PS or ES algorithm");
  if (header.contains("crit")) return InvalidToken("requires an unsupported extension");
  return token;
}

bool Token::IsFor(const std::string& client_id, bool or_party) const {
  return absl::c_linear_search(ValuesOf(Member(claims, "aud")), client_id) ||
         (or_party && TextOf(claims, "azp") == client_id);
}

absl::StatusOr<KeySet> KeySet::Parse(absl::string_view jwks) {
  const auto clear = ClearsOpenSslErrors();
  const Json document = ParseObject(jwks);
  if (document.is_null() && FindJsonSyntaxError(jwks).has_value()) {
    return absl::InvalidArgumentError(InvalidJsonText("the key set (JWKS)", jwks));
  }
  const Json& keys = Member(document, "keys");
  if (!keys.is_array() || keys.size() > kKeysMax)
    return absl::InvalidArgumentError("the key set is not a JWKS with at most 100 keys");
  KeySet set;
  for (const Json& key : keys) {
    const Json parameters = PublicParameters(key);
    std::string jwk = client::RecordText(parameters);
    if (parameters.is_null() || ImportKey(jwk) == nullptr) continue;
    set.keys_.push_back(
        {TextOf(key, "kid"), TextOf(key, "alg"), TextOf(parameters, "crv"), std::move(jwk)});
  }
  if (set.keys_.empty()) {
    return absl::InvalidArgumentError(
        "the key set has no EC signing key and no RSA signing key of 2048 to 8192 bits");
  }
  return set;
}

bool KeySet::Verifies(const Token& token) const {
  const auto clear = ClearsOpenSslErrors();
  const SignatureAlgorithm* const algorithm = FindAlgorithm(token.algorithm);
  return algorithm != nullptr && absl::c_any_of(keys_, [&](const Key& key) {
           return (token.key_id.empty() || key.id.empty() || key.id == token.key_id) &&
                  (key.algorithm.empty() || key.algorithm == token.algorithm) &&
                  key.curve == algorithm->curve && HasSigned(key.jwk, token);
         });
}

absl::Status CheckClaims(const Token& token, const ExpectedClaims& expected, absl::Time now) {
  const Json& claims = token.claims;
  if (const std::string issuer = TextOf(claims, "iss"); issuer != expected.issuer) {
    return InvalidToken(
        absl::StrCat("has the issuer '", PrintableText(issuer.substr(0, kSubjectBytesMax)),
                     "', but the provider's is '", PrintableText(expected.issuer),
                     "'; if both are its names, set --issuer or MINIO_IDENTITY_OPENID_ISSUER"));
  }
  const bool of_login = !expected.nonce.empty();
  const std::string party = TextOf(claims, "azp");
  if (!token.IsFor(expected.client_id, /*or_party=*/!of_login) ||
      (of_login && !party.empty() && party != expected.client_id)) {
    return InvalidToken("is meant for another client id");
  }
  if (of_login && TextOf(claims, "nonce") != expected.nonce)
    return InvalidToken("belongs to another login");
  const std::string subject = TextOf(claims, "sub");
  if (subject.empty() || subject.size() > kSubjectBytesMax || PrintableText(subject) != subject)
    return InvalidToken("needs a claim 'sub' of 1 to 255 bytes in one line");
  const Json& expires = Member(claims, "exp");
  const Json& begins = Member(claims, "nbf");
  const double seconds = absl::ToDoubleSeconds(now - absl::UnixEpoch());
  if (!expires.is_number()) return InvalidToken("needs a numeric claim 'exp'");
  if (seconds >= expires.get<double>())
    return MakeError(kExpiredIdentityToken, "the token has expired");
  if (!begins.is_null() &&
      (!begins.is_number() || begins.get<double>() > seconds + kClockSkewSeconds))
    return InvalidToken("is not valid yet");
  return absl::OkStatus();
}

namespace {

constexpr size_t kDisplayNameBytesMax = 256;

// The list is fixed, so that a policy's Deny does not depend on how much else a token holds.
constexpr const char* kKeptClaims[] = {"sub",
                                       "iss",
                                       "aud",
                                       "upn",
                                       "name",
                                       "groups",
                                       "given_name",
                                       "family_name",
                                       "middle_name",
                                       "nickname",
                                       "preferred_username",
                                       "profile",
                                       "website",
                                       "email",
                                       "email_verified",
                                       "gender",
                                       "birthdate",
                                       "phone_number",
                                       "scope",
                                       "client_id"};

// If no claim has this name, it is a path such as realm_access.roles.
const Json& FindClaim(const Json& claims, const std::string& name) {
  if (claims.contains(name)) return Member(claims, name);
  const Json* value = &claims;
  for (const absl::string_view step : absl::StrSplit(name, '.')) {
    value = &Member(*value, std::string(step));
  }
  return *value;
}

// Only a string is split: an array's element with a comma is one name, such as an LDAP group's.
std::vector<std::string> NamesIn(const Json& claim) {
  return claim.is_string() ? SplitList(claim.get<std::string>(), ",") : ValuesOf(claim);
}

// MinIO splits the elements of this claim too, and one of the names may be that of a Deny.
std::vector<std::string> PolicyNamesIn(const Json& claim) {
  return SplitList(absl::StrJoin(ValuesOf(claim), ","), ",");
}

std::vector<std::string> SortedNames(const std::vector<std::string>& names) {
  const std::set<std::string> unique(names.begin(), names.end());
  return {unique.begin(), unique.end()};
}

bool AnyMatches(const std::vector<std::string>& patterns, const std::vector<std::string>& values) {
  const iam::Context none;
  return absl::c_any_of(patterns, [&](const std::string& text) {
    const auto pattern = iam::Pattern::Plain(text, {.wildcards = true});
    return absl::c_any_of(values,
                          [&](const std::string& value) { return pattern.Matches(value, none); });
  });
}

}  // namespace

absl::StatusOr<Identity> IdentityOf(const Provider& provider, const Json& claims) {
  Identity identity{TextOf(claims, "sub")};
  for (const auto& [name, patterns] : provider.conditions) {
    std::vector<std::string> values = ValuesOf(FindClaim(claims, name));
    if (!AnyMatches(patterns, values)) {
      return MakeError(kAccessDenied,
                       absl::StrCat("access denied: the claim '", name,
                                    "' does not have a value that the store requires"));
    }
    identity.claims[absl::AsciiStrToLower(name)] = std::move(values);
  }
  for (const char* const name : kKeptClaims) {
    std::vector<std::string> values = ValuesOf(Member(claims, name));
    // An empty name in a policy variable would stand for everybody's directory.
    std::erase(values, "");
    if (!values.empty()) identity.claims[name] = std::move(values);
  }
  identity.policies = SortedNames(provider.policy_claim.empty()
                                      ? provider.role_policies
                                      : PolicyNamesIn(FindClaim(claims, provider.policy_claim)));
  if (!provider.groups_claim.empty())
    identity.groups = SortedNames(NamesIn(FindClaim(claims, provider.groups_claim)));
  if (!provider.service_accounts.empty())
    RETURN_IF_ERROR(ApplyServiceAccountRules(provider.service_accounts, identity));
  return identity;
}

absl::Status KeepKnownNames(const Provider& provider, const iam::Principal& principal,
                            Identity& identity) {
  std::erase_if(identity.policies, [&](const std::string& name) {
    return absl::c_none_of(principal.attached,
                           [&](const iam::AttachedPolicy& policy) { return policy.name == name; });
  });
  std::erase_if(identity.groups, [&](const std::string& name) {
    return !absl::c_linear_search(principal.groups, name);
  });
  if (!principal.attached.empty()) return absl::OkStatus();
  if (!provider.service_accounts.empty())
    return MakeError(kAccessDenied, "access denied: none of the service account's policies exists");
  return MakeError(kAccessDenied,
                   provider.policy_claim.empty()
                       ? "access denied: none of the provider's role policies exists"
                       : absl::StrCat("access denied: the token's claim '", provider.policy_claim,
                                      "' names no policy of this store"));
}

std::string DescribeSubject(absl::string_view provider, absl::string_view subject) {
  return absl::StrCat("provider ", provider, ", subject ", subject);
}

std::string DisplayNameOf(const Identity& identity) {
  for (const char* const claim : {"preferred_username", "email", "name"}) {
    const auto found = identity.claims.find(claim);
    if (found == identity.claims.end() || found->second.empty()) continue;
    std::string name = PrintableText(found->second.front());
    if (name.size() <= kDisplayNameBytesMax) return name;
  }
  return identity.subject;
}

std::string EncodeIdentity(const Identity& identity) {
  return client::RecordText({{"sub", identity.subject},
                             {"policies", identity.policies},
                             {"groups", identity.groups},
                             {"claims", identity.claims}});
}

std::optional<Identity> DecodeIdentity(absl::string_view text) {
  const Json json = ParseObject(text);
  Identity identity{TextOf(json, "sub"), ValuesOf(Member(json, "policies")),
                    ValuesOf(Member(json, "groups"))};
  const Json& claims = Member(json, "claims");
  if (identity.subject.empty() || !claims.is_object()) return std::nullopt;
  for (const auto& claim : claims.items()) identity.claims[claim.key()] = ValuesOf(claim.value());
  return identity;
}

absl::StatusOr<ServiceAccountRules> ParseServiceAccountRules(
    const std::vector<std::string>& texts) {
  const std::string text = absl::StrJoin(texts, ";");
  if (text.size() > kAccountRulesBytesMax)
    return absl::InvalidArgumentError("the rules exceed 64 KiB");
  ServiceAccountRules rules;
  for (const std::string& rule : SplitList(text, ";\n")) {
    const std::pair<std::string, std::string> sides = absl::StrSplit(rule, absl::MaxSplits('=', 1));
    const std::string accounts(absl::StripAsciiWhitespace(sides.first));
    const std::vector<std::string> policies = SplitList(sides.second, ",");
    // Otherwise a second rule after a comma or a space would pass for the name of a policy.
    const bool holds_rule = sides.second.find('=', sides.second.find('/')) != std::string::npos;
    if (SplitAccount(accounts, '/', /*wildcards=*/true).empty() || policies.empty() || holds_rule ||
        PrintableText(rule) != rule) {
      return absl::InvalidArgumentError(absl::StrCat(
          "'", PrintableText(rule),
          "' must be NAMESPACE/NAME=POLICY[,POLICY...], with the namespace and name in lower case; "
          "separate rules with semicolons"));
    }
    std::vector<std::string>& all = rules[accounts];
    all.insert(all.end(), policies.begin(), policies.end());
  }
  return rules;
}

bool IsServiceAccount(absl::string_view subject) { return !SplitSubject(subject).empty(); }

absl::Status ApplyServiceAccountRules(const ServiceAccountRules& rules, Identity& identity) {
  const std::vector<std::string> parts = SplitSubject(identity.subject);
  if (parts.empty())
    return MakeError(kAccessDenied, "access denied: the token's subject is not a service account");
  // It has one slash, like each pattern, so no wildcard reaches from the namespace into the name.
  const std::string account = absl::StrJoin(parts, "/");
  const iam::Context none;
  std::set<std::string> policies;
  for (const auto& [accounts, names] : rules) {
    const bool matches =
        accounts.find_first_of("*?") == std::string::npos
            ? accounts == account
            : iam::Pattern::Plain(accounts, {.wildcards = true}).Matches(account, none);
    if (matches) policies.insert(names.begin(), names.end());
  }
  if (policies.empty()) {
    return MakeError(kAccessDenied,
                     absl::StrCat("access denied: no rule matches the service account ", account));
  }
  identity.policies.assign(policies.begin(), policies.end());
  identity.claims["namespace"] = {parts[0]};
  identity.claims["serviceaccount"] = {parts[1]};
  return absl::OkStatus();
}

}  // namespace ballast::s3::oidc
