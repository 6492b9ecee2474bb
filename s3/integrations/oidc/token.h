// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/time/time.h"
#include "catalog/policy/evaluator.h"
#include "catalog/protocol/s3_error.h"
#include "s3/integrations/oidc/provider.h"

namespace ballast::s3::oidc {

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

}  // namespace ballast::s3::oidc
