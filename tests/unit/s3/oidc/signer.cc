// SPDX-License-Identifier: Apache-2.0
#include "tests/unit/s3/oidc/signer.h"

#include <openssl/ec.h>
#include <openssl/rsa.h>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "common/base/check.h"

namespace ballast::s3::oidc {
namespace {

unsigned char* BytesOf(std::string& text) { return reinterpret_cast<unsigned char*>(text.data()); }

std::string NumberBytes(const BIGNUM* number, int size) {
  std::string bytes(size == 0 ? BN_num_bytes(number) : size, '\0');
  BN_bn2binpad(number, BytesOf(bytes), static_cast<int>(bytes.size()));
  return bytes;
}

int CoordinateBytes(const EVP_PKEY* key) { return (EVP_PKEY_get_bits(key) + 7) / 8; }

}  // namespace

Signer Signer::Rsa(size_t bits) { return {EVP_PKEY_Q_keygen(nullptr, nullptr, "RSA", bits), ""}; }

Signer Signer::Ec(const char* curve) {
  return {EVP_PKEY_Q_keygen(nullptr, nullptr, "EC", curve), curve};
}

const Signer& SharedRsaSigner() {
  static const Signer kSigner = Signer::Rsa();
  return kSigner;
}

Json Signer::Jwk(const std::string& key_id) const {
  const auto parameter = [this](const char* name) {
    BIGNUM* number = nullptr;
    CHECK(EVP_PKEY_get_bn_param(key_.get(), name, &number) == 1);
    const std::string bytes = NumberBytes(number, curve_.empty() ? 0 : CoordinateBytes(key_.get()));
    BN_free(number);
    return absl::WebSafeBase64Escape(bytes);
  };
  if (curve_.empty())
    return {{"kty", "RSA"}, {"kid", key_id}, {"n", parameter("n")}, {"e", parameter("e")}};
  return {{"kty", "EC"},
          {"kid", key_id},
          {"crv", curve_},
          {"x", parameter("qx")},
          {"y", parameter("qy")}};
}

std::string Signer::Sign(const Json& header, const Json& claims) const {
  const std::string algorithm = TextOf(header, "alg");
  std::string input = SigningInput(header, claims);
  const std::unique_ptr<EVP_MD_CTX, decltype(&EVP_MD_CTX_free)> context(EVP_MD_CTX_new(),
                                                                        &EVP_MD_CTX_free);
  EVP_PKEY_CTX* options = nullptr;
  const EVP_MD* const digest = EVP_get_digestbyname(("SHA" + algorithm.substr(2)).c_str());
  CHECK(EVP_DigestSignInit(context.get(), &options, digest, nullptr, key_.get()) == 1);
  if (algorithm[0] == 'P') {
    EVP_PKEY_CTX_set_rsa_padding(options, RSA_PKCS1_PSS_PADDING);
    EVP_PKEY_CTX_set_rsa_pss_saltlen(options, RSA_PSS_SALTLEN_DIGEST);
  }
  size_t size = EVP_PKEY_get_size(key_.get());
  std::string signature(size, '\0');
  CHECK(EVP_DigestSign(context.get(), BytesOf(signature), &size, BytesOf(input), input.size()) ==
        1);
  if (!curve_.empty()) {
    const unsigned char* der = BytesOf(signature);
    ECDSA_SIG* const pair = d2i_ECDSA_SIG(nullptr, &der, static_cast<int>(size));
    signature = NumberBytes(ECDSA_SIG_get0_r(pair), CoordinateBytes(key_.get())) +
                NumberBytes(ECDSA_SIG_get0_s(pair), CoordinateBytes(key_.get()));
    ECDSA_SIG_free(pair);
  }
  return absl::StrCat(input, ".", absl::WebSafeBase64Escape(signature));
}

std::string SigningInput(const Json& header, const Json& claims) {
  return absl::StrCat(absl::WebSafeBase64Escape(header.dump()), ".",
                      absl::WebSafeBase64Escape(claims.dump()));
}

std::string JwksOf(const std::vector<Json>& keys) { return Json{{"keys", keys}}.dump(); }

}  // namespace ballast::s3::oidc
