// SPDX-License-Identifier: Apache-2.0
#include "common/security/aes_gcm.h"

#include <openssl/evp.h>

#include <climits>

#include "common/base/check.h"

namespace ballast::security {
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
