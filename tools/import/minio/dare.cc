// SPDX-License-Identifier: Apache-2.0
#include "tools/import/minio/dare.h"

#include <openssl/evp.h>

#include <memory>

#include "common/base/byte_units.h"
#include "common/base/check.h"
#include "common/base/status_macros.h"

namespace ballast::s3::importer::minio {
namespace {

constexpr size_t kAeadNonceBytes = 12;
constexpr size_t kAeadTagBytes = 16;
constexpr size_t kPackageHeaderBytes = 16;
constexpr size_t kPackagePlainBytes = KiB(64);
constexpr char kDareVersion = 0x20;

class DareStream {
 public:
  DareStream(std::string key, ByteStream stored)
      : key_(std::move(key)), stored_(std::move(stored)) {}

  absl::StatusOr<absl::string_view> operator()() {
    ASSIGN_OR_RETURN(const bool ended, stored_.AtEnd());
    if (ended && (has_last_ || index_ == 0)) return absl::string_view();
    ASSIGN_OR_RETURN(const absl::string_view field, stored_.Take(kPackageHeaderBytes));
    const std::string header(field);
    ASSIGN_OR_RETURN(const absl::string_view sealed,
                     stored_.Take(1 + LittleEndian(header.substr(2, 2)) + kAeadTagBytes));
    if (!OpenPackage(header, sealed)) return absl::DataLossError("its encrypted bytes are damaged");
    return absl::string_view(plain_);
  }

 private:
  bool OpenPackage(const std::string& header, absl::string_view sealed) {
    std::string nonce = header.substr(kPackageHeaderBytes - kAeadNonceBytes);
    // A part that was sent twice has two streams under one key, which must not be mixed.
    if (index_ == 0) stream_id_ = nonce.substr(1);
    const auto cipher = static_cast<Aead>(header[1]);
    if (has_last_ || header[0] != kDareVersion || cipher > Aead::kChaCha20Poly1305 ||
        nonce.substr(1) != stream_id_) {
      return false;
    }
    has_last_ = (nonce[0] & 0x80) != 0;
    for (size_t i = 0; i < 4; ++i) nonce[8 + i] ^= static_cast<char>(index_ >> (8 * i));
    ++index_;
    return OpenAead(cipher, key_, nonce, header.substr(0, 4), sealed, plain_) &&
           (has_last_ || plain_.size() == kPackagePlainBytes);
  }

  std::string key_;
  FieldReader stored_;
  std::string stream_id_;
  std::string plain_;
  uint32_t index_ = 0;
  bool has_last_ = false;
};

}  // namespace

bool OpenAead(Aead cipher, absl::string_view key, absl::string_view nonce,
              absl::string_view associated, absl::string_view sealed, std::string& plain) {
  if (key.size() != kCipherKeyBytes || nonce.size() != kAeadNonceBytes ||
      sealed.size() < kAeadTagBytes) {
    return false;
  }
  const std::unique_ptr<EVP_CIPHER_CTX, decltype(&EVP_CIPHER_CTX_free)> context(
      EVP_CIPHER_CTX_new(), EVP_CIPHER_CTX_free);
  const auto in = [](absl::string_view text) {
    return reinterpret_cast<const uint8_t*>(text.data());
  };
  const EVP_CIPHER* const algorithm =
      cipher == Aead::kAes256Gcm ? EVP_aes_256_gcm() : EVP_chacha20_poly1305();
  CHECK(EVP_DecryptInit_ex(context.get(), algorithm, nullptr, in(key), in(nonce)) == 1);
  int unused = 0;
  const auto update = [&](absl::string_view text, uint8_t* to) {
    return text.empty() || EVP_DecryptUpdate(context.get(), to, &unused, in(text),
                                             static_cast<int>(text.size())) == 1;
  };
  plain.resize(sealed.size() - kAeadTagBytes);
  auto* const out = reinterpret_cast<uint8_t*>(plain.data());
  std::string tag(sealed.substr(plain.size()));
  return update(associated, nullptr) && update(sealed.substr(0, plain.size()), out) &&
         EVP_CIPHER_CTX_ctrl(context.get(), EVP_CTRL_AEAD_SET_TAG, kAeadTagBytes, tag.data()) ==
             1 &&
         EVP_DecryptFinal_ex(context.get(), out, &unused) == 1;
}

ByteStream Decrypted(std::string key, ByteStream stored) {
  return DareStream(std::move(key), std::move(stored));
}

std::optional<uint64_t> DecryptedSize(uint64_t stored_bytes) {
  constexpr uint64_t kOverhead = kPackageHeaderBytes + kAeadTagBytes;
  const uint64_t rest = stored_bytes % (kPackagePlainBytes + kOverhead);
  if (rest != 0 && rest <= kOverhead) return std::nullopt;
  return stored_bytes - CeilDiv(stored_bytes, kPackagePlainBytes + kOverhead) * kOverhead;
}

}  // namespace ballast::s3::importer::minio
