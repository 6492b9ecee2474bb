// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <map>
#include <nlohmann/json.hpp>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/time/time.h"
#include "catalog/policy/evaluator.h"
#include "catalog/protocol/s3_error.h"

namespace ballast::s3::oidc {

// The settings of an OpenID provider (docs/s3/sso.md#openid-connect). Pure.

inline constexpr size_t kProvidersMax = 32;
inline constexpr char kDefaultPolicyClaim[] = "policy";
inline constexpr absl::string_view kCallbackPath = "/oauth_callback";
inline constexpr absl::string_view kDiscoveryPath = "/.well-known/openid-configuration";

struct Provider {
  std::string name;
  std::string display_name = "";  // on the login page; empty: the name

  // Either a discovery document, or an issuer with a fixed key set. Beside a document, the issuer is
  // a second name of the provider.
  std::string config_url = "";
  std::string issuer = "";
  std::string jwks = "";
  std::string certificates = "";  // PEM of the authorities to trust besides the system's

  std::string client_id = "";
  std::string client_secret = "";        // empty: a public client
  std::vector<std::string> scopes = {};  // empty: openid, profile and email
  std::string redirect_uri = "";         // empty: the console does not offer this provider
  bool claim_userinfo = false;           // also take claims from the userinfo endpoint

  // Either a claim that names policies, or fixed ones.
  std::string policy_claim = "";
  std::vector<std::string> role_policies = {};
  std::string groups_claim = "";  // empty: none
  // Each claim must have a value that matches one of its patterns, which may contain * and ?.
  std::map<std::string, std::vector<std::string>> conditions = {};
  bool any_subject = false;  // allows role policies without conditions

  // Only of the Kubernetes API server, instead of a policy claim or role policies.
  std::map<std::string, std::vector<std::string>> service_accounts = {};  // ServiceAccountRules
  std::string pod_directory = "";                                         // as in FetchRequest

  bool operator==(const Provider&) const = default;
};

// INVALID_ARGUMENT. Quotes no secret.
absl::Status ValidateProvider(const Provider& provider);
// 1 to 64 letters, digits, hyphens and underscores.
bool IsProviderName(absl::string_view name);
// In printable ASCII, with a host, and without credentials or a fragment.
bool IsHttpUrl(absl::string_view url);
// Such a URL without a query whose path ends with kCallbackPath.
bool IsRedirectUri(absl::string_view url);
// Without surrounding spaces and empty entries.
std::vector<std::string> SplitList(absl::string_view text, absl::string_view separators);

// The RoleArn that selects the provider.
std::string RoleArnOf(const Provider& provider);
// Whether the role is the provider's name, or the hash of its client id that MinIO uses.
bool IsRoleOf(const Provider& provider, absl::string_view role_arn);

// The name of the user or session of a subject. It depends on nothing else.
std::string AccountOf(absl::string_view provider, absl::string_view subject);

// Reads JSON from untrusted sources without exceptions. Pure.

using Json = nlohmann::json;

// Null if the text is not an object, or is nested too deeply.
Json ParseObject(absl::string_view text);
// Null if `object` is not one, or has no such member.
const Json& Member(const Json& object, std::string_view name);
// Empty if the member is not a string.
std::string TextOf(const Json& object, const std::string& name);
// A string, number or boolean, or those in an array, as text.
std::vector<std::string> ValuesOf(const Json& value);

// Verifies the signed tokens of an OpenID provider. Keys and URLs in a token are never used, and no
// error quotes a token. Pure.

inline constexpr ErrorCode kInvalidIdentityToken{"InvalidIdentityToken", 400};
inline constexpr ErrorCode kExpiredIdentityToken{"ExpiredToken", 400};

inline constexpr size_t kTokenBytesMax = 24 * 1024;

// A well-formed token with an RS, PS or ES algorithm. Nothing in it has been verified.
struct Token {
  std::string text;
  std::string algorithm;
  std::string key_id;  // may be empty
  Json claims;

  // InvalidIdentityToken.
  static absl::StatusOr<Token> Parse(absl::string_view text);
  // Whether `aud` contains the client id, or with `or_party` `azp` equals it.
  bool IsFor(const std::string& client_id, bool or_party) const;
};

// The public signing keys of a provider.
class KeySet {
 public:
  // Takes a JWKS, and skips the keys that cannot verify a supported algorithm, such as symmetric ones and
  // RSA keys below 2048 bits. INVALID_ARGUMENT if none remains.
  static absl::StatusOr<KeySet> Parse(absl::string_view jwks);

  // Whether a key that fits the token's algorithm and key id has signed it.
  bool Verifies(const Token& token) const;

 private:
  struct Key {
    std::string id;
    std::string algorithm;  // empty: any of its type
    std::string curve;      // empty: RSA
    std::string jwk;        // only the public parameters
  };

  std::vector<Key> keys_;
};

struct ExpectedClaims {
  std::string issuer;
  std::string client_id;
  // Of a login, whose ID token must name the client in `aud`. Empty: an access token is accepted too.
  std::string nonce = "";
};

// Checks the claims of a token whose signature is valid. InvalidIdentityToken, ExpiredToken.
absl::Status CheckClaims(const Token& token, const ExpectedClaims& expected, absl::Time now);

// InvalidIdentityToken with a message that starts with "the token ".
absl::Status InvalidToken(absl::string_view problem);

// What the verified claims of a token mean to the store. Pure.

struct Identity {
  std::string subject;
  // Sorted. They may include names that the store does not know.
  std::vector<std::string> policies = {};
  std::vector<std::string> groups = {};
  // For jwt: keys, by lower-case name: the short standard claims, and those of the provider's conditions.
  std::map<std::string, std::vector<std::string>> claims = {};

  bool operator==(const Identity&) const = default;
};

// AccessDenied if a condition of the provider does not hold.
absl::StatusOr<Identity> IdentityOf(const Provider& provider, const Json& claims);
// Removes the policies and groups that `principal`, which was made from `identity`, does not have.
// AccessDenied if it has no policy.
absl::Status KeepKnownNames(const Provider& provider, const iam::Principal& principal,
                            Identity& identity);
// For the audit log.
std::string DescribeSubject(absl::string_view provider, absl::string_view subject);
// A name for people, in one line of at most 256 bytes.
std::string DisplayNameOf(const Identity& identity);

// One line.
std::string EncodeIdentity(const Identity& identity);
std::optional<Identity> DecodeIdentity(absl::string_view text);

// The names of policies by NAMESPACE/NAME, which may contain * and ?.
using ServiceAccountRules = std::map<std::string, std::vector<std::string>>;

// Each text has rules such as "shop/web=uploads,reports", separated by semicolons or line breaks.
// INVALID_ARGUMENT quotes the rule.
absl::StatusOr<ServiceAccountRules> ParseServiceAccountRules(const std::vector<std::string>& texts);

// Whether a token's `sub` has the form of a service account's.
bool IsServiceAccount(absl::string_view subject);

// Replaces the identity's policies with those of all rules that match its subject, and sets the
// claims `namespace` and `serviceaccount`. AccessDenied if no rule matches.
absl::Status ApplyServiceAccountRules(const ServiceAccountRules& rules, Identity& identity);

}  // namespace ballast::s3::oidc
