// SPDX-License-Identifier: Apache-2.0
#include "gateway/s3/auth/digest.h"

#include <openssl/crypto.h>
#include <openssl/evp.h>

#include <memory>

#include "common/base/check.h"

namespace ballast::s3 {
namespace {

struct FreeContext {
  void operator()(EVP_MD_CTX* context) const { EVP_MD_CTX_free(context); }
};

std::string Digest(const EVP_MD* kind, absl::string_view a, absl::string_view b) {
  static thread_local const std::unique_ptr<EVP_MD_CTX, FreeContext> context(EVP_MD_CTX_new());
  std::string value(EVP_MD_get_size(kind), '\0');
  CHECK(EVP_DigestInit_ex(context.get(), kind, nullptr) == 1 &&
        EVP_DigestUpdate(context.get(), a.data(), a.size()) == 1 &&
        EVP_DigestUpdate(context.get(), b.data(), b.size()) == 1 &&
        EVP_DigestFinal_ex(context.get(), reinterpret_cast<unsigned char*>(value.data()),
                           nullptr) == 1);
  return value;
}

// Looked up once: OpenSSL's own look-up costs more than the hash of a short text.
const EVP_MD* Sha256Kind() {
  static const EVP_MD* const kind = EVP_MD_fetch(nullptr, "SHA256", nullptr);
  return kind;
}
const EVP_MD* Sha1Kind() {
  static const EVP_MD* const kind = EVP_MD_fetch(nullptr, "SHA1", nullptr);
  return kind;
}

// RFC 2104, for the same reason.
std::string Hmac(const EVP_MD* kind, absl::string_view key, absl::string_view text) {
  const auto block_bytes = static_cast<size_t>(EVP_MD_get_block_size(kind));
  std::string inner = key.size() > block_bytes ? Digest(kind, key, "") : std::string(key);
  inner.resize(block_bytes, '\0');
  std::string outer = inner;
  for (size_t i = 0; i < block_bytes; ++i) {
    inner[i] ^= 0x36;
    outer[i] ^= 0x5c;
  }
  return Digest(kind, outer, Digest(kind, inner, text));
}

}  // namespace

std::string Sha256(absl::string_view text) { return Digest(Sha256Kind(), text, ""); }

std::string HmacSha256(absl::string_view key, absl::string_view text) {
  return Hmac(Sha256Kind(), key, text);
}

std::string HmacSha512(absl::string_view key, absl::string_view text) {
  return Hmac(EVP_sha512(), key, text);
}

std::string HmacSha1(absl::string_view key, absl::string_view text) {
  return Hmac(Sha1Kind(), key, text);
}

bool EqualSecrets(absl::string_view a, absl::string_view b) {
  return a.size() == b.size() && CRYPTO_memcmp(a.data(), b.data(), a.size()) == 0;
}

}  // namespace ballast::s3
