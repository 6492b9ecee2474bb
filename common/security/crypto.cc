// SPDX-License-Identifier: Apache-2.0
#include "common/security/crypto.h"

#include <openssl/crypto.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>
#include <openssl/rand.h>

#include <climits>
#include <memory>

#include "absl/strings/escaping.h"
#include "common/base/check.h"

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

namespace {

const unsigned char* Readable(const char* bytes) {
  return reinterpret_cast<const unsigned char*>(bytes);
}
unsigned char* Writable(char* bytes) { return reinterpret_cast<unsigned char*>(bytes); }

// Looking the algorithm up takes a global lock and costs more than encrypting a small object.
const EVP_CIPHER* GcmAlgorithm() {
  static const EVP_CIPHER* const kCipher = EVP_CIPHER_fetch(nullptr, "AES-256-GCM", nullptr);
  return kCipher;
}

}  // namespace

AesGcm::AesGcm(Direction direction) : context_(EVP_CIPHER_CTX_new(), EVP_CIPHER_CTX_free) {
  CHECK(EVP_CipherInit_ex2(context_.get(), GcmAlgorithm(), nullptr, nullptr,
                           direction == Direction::kEncrypt ? 1 : 0, nullptr) == 1);
}

void AesGcm::SetKey(absl::string_view key) {
  CHECK_EQ(key.size(), kKeyBytes);
  CHECK(EVP_CipherInit_ex2(context_.get(), nullptr, Readable(key.data()), nullptr, -1, nullptr) ==
        1);
}

void AesGcm::Begin(absl::string_view nonce, absl::string_view context) {
  CHECK_EQ(nonce.size(), kNonceBytes);
  CHECK(EVP_CipherInit_ex2(context_.get(), nullptr, nullptr, Readable(nonce.data()), -1, nullptr) ==
        1);
  Update(context.data(), context.size(), /*out=*/nullptr);
}

void AesGcm::Update(const char* in, size_t bytes, char* out) {
  if (bytes == 0) return;
  CHECK(bytes <= INT_MAX);
  int written = 0;
  CHECK(EVP_CipherUpdate(context_.get(), Writable(out), &written, Readable(in),
                         static_cast<int>(bytes)) == 1);
}

void AesGcm::AppendTag(std::string& out) {
  char tag[kTagBytes];
  int written = 0;
  CHECK(EVP_CipherFinal_ex(context_.get(), Writable(tag), &written) == 1);
  CHECK(EVP_CIPHER_CTX_ctrl(context_.get(), EVP_CTRL_GCM_GET_TAG, kTagBytes, tag) == 1);
  out.append(tag, kTagBytes);
}

bool AesGcm::VerifyTag(absl::string_view tag) {
  char buffer[kTagBytes];
  CHECK_EQ(tag.copy(buffer, kTagBytes), kTagBytes);
  CHECK(EVP_CIPHER_CTX_ctrl(context_.get(), EVP_CTRL_GCM_SET_TAG, kTagBytes, buffer) == 1);
  int written = 0;
  return EVP_CipherFinal_ex(context_.get(), Writable(buffer), &written) == 1;
}

}  // namespace ballast::security
