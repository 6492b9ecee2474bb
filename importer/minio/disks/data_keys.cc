// SPDX-License-Identifier: Apache-2.0
#include "importer/minio/disks/data_keys.h"

#include <openssl/evp.h>

#include <array>
#include <bit>
#include <memory>
#include <nlohmann/json.hpp>

#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "common/base/byte_units.h"
#include "common/base/check.h"
#include "common/base/printable.h"
#include "common/base/status_macros.h"
#include "common/security/crypto.h"
#include "importer/minio/disks/deployment.h"
#include "replication/transfer/store_errors.h"

namespace ballast::s3::importer::minio {
namespace {

constexpr size_t kWrappedKeyBytes = 48;  // with its tag
constexpr size_t kWrappingIvBytes = 16;
constexpr size_t kSealedPrefixBytes = 5;
constexpr size_t kShownKeyIdBytesMax = 80;

std::string QuotedInContext(absl::string_view text) {
  constexpr absl::string_view kSpecial = "\"\\\n\r\t";
  constexpr absl::string_view kEscaped = "\"\\nrt";
  std::string quoted = "\"";
  for (const char c : text) {
    const auto byte = static_cast<uint8_t>(c);
    if (const size_t special = kSpecial.find(c); special != kSpecial.npos) {
      absl::StrAppend(&quoted, "\\", kEscaped.substr(special, 1));
    } else if (byte < ' ' || absl::StrContains("<>&", c)) {
      absl::StrAppend(&quoted, "\\u", absl::Hex(byte, absl::kZeroPad4));
    } else {
      quoted += c;
    }
  }
  return absl::StrReplaceAll(quoted, {{"\u2028", "\\u2028"}, {"\u2029", "\\u2029"}}) + '"';
}

// The exact bytes that a data key is bound to.
std::string ContextText(const KeyContext& context) {
  std::string members;
  for (const auto& [name, value] : context) {
    absl::StrAppend(&members, members.empty() ? "" : ",", QuotedInContext(name), ":",
                    QuotedInContext(value));
  }
  return absl::StrCat("{", members, "}");
}

std::string StringMember(const nlohmann::json& object, const char* name) {
  return object.contains(name) && object[name].is_string() ? object[name].get<std::string>() : "";
}

// The values are those of the format.
enum class Aead : uint8_t { kAes256Gcm = 0, kChaCha20Poly1305 = 1 };

constexpr size_t kAeadNonceBytes = 12;
constexpr size_t kAeadTagBytes = 16;

// `sealed` ends with its tag. False, and `plain` must not be used, unless it is authentic.
[[nodiscard]] bool OpenAead(Aead cipher, absl::string_view key, absl::string_view nonce,
                            absl::string_view associated, absl::string_view sealed,
                            std::string& plain) {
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

// Requires: a key of 32 bytes and an input of 16.
// OpenSSL has only the cipher, whose blocks end with an addition that this function omits.
std::string HChaCha20(absl::string_view key, absl::string_view input) {
  const std::string initial = absl::StrCat("expand 32-byte k", key, input);
  std::array<uint32_t, 16> x = {};
  for (size_t i = 0; i < x.size(); ++i) x[i] = LittleEndian(initial.substr(4 * i, 4));
  for (size_t round = 0; round < 20; ++round) {
    for (size_t column = 0; column < 4; ++column) {
      const auto word = [&](size_t row) -> uint32_t& {
        return x[4 * row + (column + row * (round % 2)) % 4];
      };
      for (const auto& [first, second] : {std::pair(16, 12), std::pair(8, 7)}) {
        word(0) += word(1);
        word(3) = std::rotl(word(3) ^ word(0), first);
        word(2) += word(3);
        word(1) = std::rotl(word(1) ^ word(2), second);
      }
    }
  }
  std::string derived;
  for (const size_t i : {0, 1, 2, 3, 12, 13, 14, 15}) {
    for (const int shift : {0, 8, 16, 24}) derived += static_cast<char>(x[i] >> shift);
  }
  return derived;
}

// Empty unless `master` has wrapped it.
std::string UnwrapDataKey(const std::string& master, std::string wrapped,
                          const KeyContext& context) {
  Aead cipher = Aead::kAes256Gcm;
  if (const auto older = nlohmann::json::parse(wrapped, nullptr, false); older.is_object()) {
    wrapped.clear();
    for (const char* name : {"bytes", "iv", "nonce"})
      wrapped += FromBase64(StringMember(older, name));
    if (StringMember(older, "aead") == "ChaCha20Poly1305") cipher = Aead::kChaCha20Poly1305;
  }
  if (master.size() != kCipherKeyBytes || wrapped.size() < kWrappedKeyBytes + kWrappingIvBytes)
    return "";
  const std::string iv = wrapped.substr(kWrappedKeyBytes, kWrappingIvBytes);
  const std::string key =
      cipher == Aead::kAes256Gcm ? security::HmacSha256(master, iv) : HChaCha20(master, iv);
  std::string plain;
  const bool opened = OpenAead(cipher, key, wrapped.substr(kWrappedKeyBytes + kWrappingIvBytes),
                               ContextText(context), wrapped.substr(0, kWrappedKeyBytes), plain);
  return opened ? plain : "";
}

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

std::string FromBase64(absl::string_view text) {
  std::string bytes;
  return absl::Base64Unescape(text, &bytes) ? bytes : "";
}

absl::StatusOr<std::string> OpenDataKey(const std::string& kms_secret_key, absl::string_view key_id,
                                        const std::string& sealed, const KeyContext& context) {
  const std::string master = FromBase64(kms_secret_key.substr(kms_secret_key.find(':') + 1));
  // The name counts too, because copies under SSE-KMS are written with it.
  if (key_id.empty() || absl::StartsWith(kms_secret_key, absl::StrCat(key_id, ":"))) {
    if (std::string key = UnwrapDataKey(master, sealed, context); !key.empty()) return key;
  }
  const std::string text = absl::StrCat(
      "it is encrypted with the key '", PrintableText(key_id.substr(0, kShownKeyIdBytesMax)),
      "', and MINIO_KMS_SECRET_KEY", kms_secret_key.empty() ? " is not set" : " holds another key");
  return WithErrorCode(absl::UnimplementedError(text), kNeedsMasterKeyCode);
}

absl::StatusOr<SealedFile> OpenFileHeader(absl::string_view kms_secret_key, absl::string_view key,
                                          absl::string_view file) {
  const absl::string_view text = file.substr(kSealedPrefixBytes, LittleEndian(file.substr(1, 4)));
  const auto header = nlohmann::json::parse(text.begin(), text.end(), nullptr, false);
  if (!header.is_object()) return absl::DataLossError("its encryption header is damaged");
  const auto open = [&](const std::string& path) {
    return OpenDataKey(std::string(kms_secret_key), StringMember(header, "keyid"),
                       FromBase64(StringMember(header, "kmskey")),
                       KeyContext{{kSystemBucket, path}});
  };
  absl::StatusOr<std::string> data_key = open(absl::StrCat(kSystemBucket, "/", key));
  if (!data_key.ok()) data_key = open(std::string(key));
  RETURN_IF_ERROR(data_key.status());
  return SealedFile{*std::move(data_key), FromBase64(StringMember(header, "nonce")),
                    StringMember(header, "algorithm") == "AES-256-GCM",
                    file.substr(kSealedPrefixBytes + text.size())};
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

ByteStream StreamOf(absl::string_view bytes) {
  return [bytes]() mutable { return std::exchange(bytes, absl::string_view()); };
}

absl::StatusOr<std::string> ReadStream(const ByteStream& stream, size_t bytes_max) {
  std::string all;
  while (true) {
    ASSIGN_OR_RETURN(const absl::string_view piece, stream());
    if (piece.empty()) return all;
    if (piece.size() > bytes_max - all.size()) return absl::DataLossError("it is too long");
    absl::StrAppend(&all, piece);
  }
}

uint32_t LittleEndian(absl::string_view bytes) {
  uint32_t number = 0;
  for (size_t i = bytes.size(); i-- > 0;) number = number << 8 | static_cast<uint8_t>(bytes[i]);
  return number;
}

absl::StatusOr<bool> FieldReader::AtEnd() {
  if (rest_.empty()) {
    ASSIGN_OR_RETURN(rest_, stream_());
  }
  return rest_.empty();
}

absl::StatusOr<absl::string_view> FieldReader::Take(size_t bytes) {
  joined_.clear();
  while (joined_.size() < bytes) {
    ASSIGN_OR_RETURN(const bool ended, AtEnd());
    if (ended) return absl::DataLossError("its stored bytes are truncated");
    const absl::string_view piece = rest_.substr(0, bytes - joined_.size());
    rest_.remove_prefix(piece.size());
    if (piece.size() == bytes) return piece;
    absl::StrAppend(&joined_, piece);
  }
  return absl::string_view(joined_);
}

}  // namespace ballast::s3::importer::minio
