// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/time/time.h"
#include "gateway/s3/http/s3_error.h"
#include "gateway/s3/oidc/json_fields.h"

// Verifies the signed tokens of an OpenID provider. Keys and URLs in a token are never used, and no
// error quotes a token. Pure.

namespace ballast::s3::oidc {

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

}  // namespace ballast::s3::oidc
