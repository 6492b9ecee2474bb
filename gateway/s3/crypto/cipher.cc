// SPDX-License-Identifier: Apache-2.0
#include "gateway/s3/crypto/cipher.h"

#include <openssl/core_names.h>
#include <openssl/crypto.h>
#include <openssl/evp.h>
#include <openssl/rand.h>

#include <climits>

#include "absl/strings/escaping.h"
#include "common/base/check.h"

namespace ballast::s3::crypto {
namespace {

constexpr size_t kNonceBytes = 12;
constexpr size_t kFingerprintBytes = 8;

const unsigned char* In(const char* bytes) { return reinterpret_cast<const unsigned char*>(bytes); }
unsigned char* Out(char* bytes) { return reinterpret_cast<unsigned char*>(bytes); }

// Looking an algorithm up takes a global lock and costs more than encrypting a small object, so both
// are looked up once.
const EVP_CIPHER* AesGcm() {
  static const EVP_CIPHER* const kCipher = EVP_CIPHER_fetch(nullptr, "AES-256-GCM", nullptr);
  return kCipher;
}

const EVP_MAC_CTX* HmacPrototype() {
  static const EVP_MAC_CTX* const kPrototype = [] {
    EVP_MAC* const hmac = EVP_MAC_fetch(nullptr, "HMAC", nullptr);
    CHECK(hmac != nullptr);
    EVP_MAC_CTX* const context = EVP_MAC_CTX_new(hmac);
    EVP_MAC_free(hmac);
    char digest[] = "SHA256";
    const OSSL_PARAM parameters[] = {
        OSSL_PARAM_construct_utf8_string(OSSL_MAC_PARAM_DIGEST, digest, 0),
        OSSL_PARAM_construct_end()};
    const unsigned char zeros[kKeyBytes] = {};
    CHECK(EVP_MAC_init(context, zeros, sizeof(zeros), parameters) == 1);
    return context;
  }();
  return kPrototype;
}

}  // namespace

std::string RandomBytes(size_t count) {
  std::string bytes(count, '\0');
  CHECK(RAND_bytes(Out(bytes.data()), static_cast<int>(count)) == 1);
  return bytes;
}

Key Key::Random() {
  Key key;
  CHECK(RAND_bytes(Out(key.bytes_.data()), kKeyBytes) == 1);
  return key;
}

std::optional<Key> Key::FromBytes(absl::string_view bytes) {
  if (bytes.size() != kKeyBytes) return std::nullopt;
  Key key;
  bytes.copy(key.bytes_.data(), kKeyBytes);
  return key;
}

Key::~Key() { OPENSSL_cleanse(bytes_.data(), bytes_.size()); }

Key Key::Derive(absl::string_view purpose, absl::string_view salt) const {
  const std::unique_ptr<EVP_MAC_CTX, decltype(&EVP_MAC_CTX_free)> hmac(
      EVP_MAC_CTX_dup(HmacPrototype()), EVP_MAC_CTX_free);
  CHECK(hmac != nullptr);
  CHECK(EVP_MAC_init(hmac.get(), In(bytes_.data()), kKeyBytes, nullptr) == 1);
  for (const absl::string_view piece : {purpose, absl::string_view("\0", 1), salt}) {
    CHECK(EVP_MAC_update(hmac.get(), In(piece.data()), piece.size()) == 1);
  }
  Key derived;
  size_t written = 0;
  CHECK(EVP_MAC_final(hmac.get(), Out(derived.bytes_.data()), &written, kKeyBytes) == 1);
  return derived;
}

std::string Key::Fingerprint() const {
  return absl::BytesToHexString(Derive("fingerprint", "").Reveal().substr(0, kFingerprintBytes));
}

Gcm::Gcm(Direction direction) : context_(EVP_CIPHER_CTX_new(), EVP_CIPHER_CTX_free) {
  CHECK(EVP_CipherInit_ex2(context_.get(), AesGcm(), nullptr, nullptr,
                           direction == Direction::kEncrypt ? 1 : 0, nullptr) == 1);
}

void Gcm::SetKey(const Key& key) {
  CHECK(EVP_CipherInit_ex2(context_.get(), nullptr, In(key.Reveal().data()), nullptr, -1,
                           nullptr) == 1);
}

void Gcm::Begin(uint64_t index) {
  unsigned char nonce[kNonceBytes] = {};
  for (size_t i = 0; i < sizeof(index); ++i) {
    nonce[kNonceBytes - 1 - i] = static_cast<unsigned char>(index >> (8 * i));
  }
  CHECK(EVP_CipherInit_ex2(context_.get(), nullptr, nullptr, nonce, -1, nullptr) == 1);
}

void Gcm::Update(const char* in, size_t bytes, char* out) {
  if (bytes == 0) return;
  CHECK(bytes <= INT_MAX);
  int written = 0;
  CHECK(EVP_CipherUpdate(context_.get(), Out(out), &written, In(in), static_cast<int>(bytes)) == 1);
}

void Gcm::AppendTag(std::string& out) {
  char tag[kTagBytes];
  int written = 0;
  CHECK(EVP_CipherFinal_ex(context_.get(), Out(tag), &written) == 1);
  CHECK(EVP_CIPHER_CTX_ctrl(context_.get(), EVP_CTRL_GCM_GET_TAG, kTagBytes, tag) == 1);
  out.append(tag, kTagBytes);
}

bool Gcm::VerifyTag(absl::string_view tag) {
  char buffer[kTagBytes];
  CHECK_EQ(tag.copy(buffer, kTagBytes), kTagBytes);
  CHECK(EVP_CIPHER_CTX_ctrl(context_.get(), EVP_CTRL_GCM_SET_TAG, kTagBytes, buffer) == 1);
  int written = 0;
  return EVP_CipherFinal_ex(context_.get(), Out(buffer), &written) == 1;
}

std::string Wrap(const Key& key, absl::string_view purpose, absl::string_view plain) {
  std::string wrapped = RandomBytes(kSaltBytes);
  Gcm gcm(Gcm::Direction::kEncrypt);
  gcm.SetKey(key.Derive(purpose, wrapped));
  gcm.Begin(0);
  wrapped.reserve(kSaltBytes + plain.size() + kTagBytes);
  wrapped.resize(kSaltBytes + plain.size());
  gcm.Update(plain.data(), plain.size(), wrapped.data() + kSaltBytes);
  gcm.AppendTag(wrapped);
  return wrapped;
}

std::optional<std::string> Unwrap(const Key& key, absl::string_view purpose,
                                  absl::string_view wrapped) {
  if (wrapped.size() < kSaltBytes + kTagBytes) return std::nullopt;
  Gcm gcm(Gcm::Direction::kDecrypt);
  gcm.SetKey(key.Derive(purpose, wrapped.substr(0, kSaltBytes)));
  gcm.Begin(0);
  std::string plain(wrapped.size() - kSaltBytes - kTagBytes, '\0');
  gcm.Update(wrapped.data() + kSaltBytes, plain.size(), plain.data());
  if (!gcm.VerifyTag(wrapped.substr(wrapped.size() - kTagBytes))) return std::nullopt;
  return plain;
}

}  // namespace ballast::s3::crypto
