// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <openssl/evp.h>

#include <memory>
#include <string>

#include "s3/integrations/oidc/provider.h"

namespace ballast::s3::oidc {

// A provider's key. It signs with OpenSSL alone, so that the tests do not compare cjose with itself.
class Signer {
 public:
  static Signer Rsa(size_t bits = 2048);
  static Signer Ec(const char* curve);

  Json Jwk(const std::string& key_id) const;
  // Signs as header["alg"] says.
  std::string Sign(const Json& header, const Json& claims) const;

 private:
  Signer(EVP_PKEY* key, const char* curve) : key_(key, &EVP_PKEY_free), curve_(curve) {}

  std::shared_ptr<EVP_PKEY> key_;
  std::string curve_;  // empty: RSA
};

// One key for all tests, because generating it is slow.
const Signer& SharedRsaSigner();

// The header and the claims of a token, without the final dot.
std::string SigningInput(const Json& header, const Json& claims);
std::string JwksOf(const std::vector<Json>& keys);

}  // namespace ballast::s3::oidc
