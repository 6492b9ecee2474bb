// SPDX-License-Identifier: Apache-2.0
#include "common/security/crypto.h"

#include <openssl/crypto.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>
#include <openssl/rand.h>

#include <memory>

#include "common/base/check.h"

namespace ballast::security {
namespace {

constexpr size_t kDigestBytes = 32;
constexpr size_t kNonceBytes = 12;
constexpr size_t kTagBytes = 16;
constexpr int kStretchRounds = 200'000;
constexpr absl::string_view kStretchSalt = "ballast cluster secret";

// By default OpenSSL frees its state at exit, while a thread of gRPC may still be in a handshake.
// The option counts only in the first call to the library.
[[maybe_unused]] const int kInitialized = OPENSSL_init_crypto(OPENSSL_INIT_NO_ATEXIT, nullptr);

using Cipher = std::unique_ptr<EVP_CIPHER_CTX, decltype(&EVP_CIPHER_CTX_free)>;

const unsigned char* In(absl::string_view text) {
  return reinterpret_cast<const unsigned char*>(text.data());
}
unsigned char* Out(std::string& text) { return reinterpret_cast<unsigned char*>(text.data()); }
int Length(absl::string_view text) { return static_cast<int>(text.size()); }

// Transforms `text` in place; the caller finishes the returned cipher.
Cipher RunGcm(bool encrypt, absl::string_view key, absl::string_view nonce,
              absl::string_view context, std::string& text) {
  Cipher cipher(EVP_CIPHER_CTX_new(), EVP_CIPHER_CTX_free);
  int written = 0;
  CHECK(EVP_CipherInit_ex(cipher.get(), EVP_aes_256_gcm(), nullptr, In(key), In(nonce),
                          encrypt ? 1 : 0) == 1);
  CHECK(EVP_CipherUpdate(cipher.get(), nullptr, &written, In(context), Length(context)) == 1);
  CHECK(EVP_CipherUpdate(cipher.get(), Out(text), &written, In(text), Length(text)) == 1);
  return cipher;
}

bool FinishGcm(const Cipher& cipher) {
  unsigned char unused[EVP_MAX_BLOCK_LENGTH];
  int written = 0;
  return EVP_CipherFinal_ex(cipher.get(), unused, &written) == 1;
}

}  // namespace

std::string RandomBytes(size_t count) {
  std::string bytes(count, '\0');
  CHECK(RAND_bytes(Out(bytes), Length(bytes)) == 1);
  return bytes;
}

std::string Sha256(absl::string_view data) {
  std::string digest(kDigestBytes, '\0');
  CHECK(EVP_Digest(data.data(), data.size(), Out(digest), nullptr, EVP_sha256(), nullptr) == 1);
  return digest;
}

std::string HmacSha256(absl::string_view key, absl::string_view data) {
  std::string digest(kDigestBytes, '\0');
  CHECK(HMAC(EVP_sha256(), key.data(), Length(key), In(data), data.size(), Out(digest), nullptr) !=
        nullptr);
  return digest;
}

bool SecretsEqual(absl::string_view a, absl::string_view b) {
  return a.size() == b.size() && CRYPTO_memcmp(a.data(), b.data(), a.size()) == 0;
}

std::string StretchSecret(absl::string_view secret) {
  std::string key(kDigestBytes, '\0');
  CHECK(PKCS5_PBKDF2_HMAC(secret.data(), Length(secret), In(kStretchSalt), Length(kStretchSalt),
                          kStretchRounds, EVP_sha256(), Length(key), Out(key)) == 1);
  return key;
}

std::string Seal(absl::string_view key, absl::string_view context, absl::string_view plain) {
  CHECK_EQ(key.size(), kSealingKeyBytes);
  const std::string nonce = RandomBytes(kNonceBytes);
  std::string text(plain);
  std::string tag(kTagBytes, '\0');
  const Cipher cipher = RunGcm(/*encrypt=*/true, key, nonce, context, text);
  CHECK(FinishGcm(cipher));
  CHECK(EVP_CIPHER_CTX_ctrl(cipher.get(), EVP_CTRL_GCM_GET_TAG, Length(tag), tag.data()) == 1);
  return nonce + text + tag;
}

absl::StatusOr<std::string> Unseal(absl::string_view key, absl::string_view context,
                                   absl::string_view sealed) {
  if (key.size() == kSealingKeyBytes && sealed.size() >= kNonceBytes + kTagBytes) {
    std::string text(sealed.substr(kNonceBytes, sealed.size() - kNonceBytes - kTagBytes));
    std::string tag(sealed.substr(sealed.size() - kTagBytes));
    const Cipher cipher =
        RunGcm(/*encrypt=*/false, key, sealed.substr(0, kNonceBytes), context, text);
    CHECK(EVP_CIPHER_CTX_ctrl(cipher.get(), EVP_CTRL_GCM_SET_TAG, Length(tag), tag.data()) == 1);
    if (FinishGcm(cipher)) return text;
  }
  return absl::DataLossError("it was encrypted with another sealing key, or is damaged");
}

}  // namespace ballast::security
