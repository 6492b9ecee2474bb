// SPDX-License-Identifier: Apache-2.0
#include "common/security/crypto.h"

#include <openssl/crypto.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>
#include <openssl/rand.h>

#include <memory>

#include "absl/strings/escaping.h"
#include "common/base/check.h"
#include "common/security/aes_gcm.h"

namespace ballast::security {
namespace {

constexpr size_t kDigestBytes = 32;
constexpr size_t kNonceBytes = AesGcm::kNonceBytes;
constexpr size_t kTagBytes = AesGcm::kTagBytes;
constexpr int kStretchRounds = 200'000;
constexpr absl::string_view kStretchSalt = "ballast cluster secret";

// By default OpenSSL frees its state at exit, while a thread of gRPC may still be in a handshake.
// The option counts only in the first call to the library.
[[maybe_unused]] const int kInitialized = OPENSSL_init_crypto(OPENSSL_INIT_NO_ATEXIT, nullptr);

const unsigned char* In(absl::string_view text) {
  return reinterpret_cast<const unsigned char*>(text.data());
}
unsigned char* Out(std::string& text) { return reinterpret_cast<unsigned char*>(text.data()); }
int Length(absl::string_view text) { return static_cast<int>(text.size()); }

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

std::string SealingKeyId(absl::string_view key) {
  constexpr char kPurpose[] = "fingerprint";  // with its terminating zero
  return absl::BytesToHexString(HmacSha256(key, {kPurpose, sizeof kPurpose}).substr(0, 8));
}

std::string Seal(absl::string_view key, absl::string_view context, absl::string_view plain) {
  std::string sealed = RandomBytes(kNonceBytes);
  AesGcm gcm(AesGcm::Direction::kEncrypt);
  gcm.SetKey(key);
  gcm.Begin(sealed, context);
  sealed.resize(kNonceBytes + plain.size());
  gcm.Update(plain.data(), plain.size(), sealed.data() + kNonceBytes);
  gcm.AppendTag(sealed);
  return sealed;
}

absl::StatusOr<std::string> Unseal(absl::string_view key, absl::string_view context,
                                   absl::string_view sealed) {
  if (key.size() == kSealingKeyBytes && sealed.size() >= kNonceBytes + kTagBytes) {
    std::string text(sealed.substr(kNonceBytes, sealed.size() - kNonceBytes - kTagBytes));
    AesGcm gcm(AesGcm::Direction::kDecrypt);
    gcm.SetKey(key);
    gcm.Begin(sealed.substr(0, kNonceBytes), context);
    gcm.Update(text.data(), text.size(), text.data());
    if (gcm.VerifyTag(sealed.substr(sealed.size() - kTagBytes))) return text;
  }
  return absl::DataLossError("it was encrypted with another sealing key, or is damaged");
}

}  // namespace ballast::security
