// SPDX-License-Identifier: Apache-2.0
#include "admin/minio/encrypted_body.h"

#include <argon2.h>
#include <openssl/crypto.h>
#include <openssl/evp.h>
#include <openssl/rand.h>
#include <sys/mman.h>

#include <array>
#include <map>
#include <memory>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/synchronization/mutex.h"
#include "common/base/check.h"
#include "common/base/status_macros.h"

namespace ballast::admin::minio {
namespace {

constexpr size_t kSaltBytes = 32;
constexpr size_t kNoncePrefixBytes = 8;
constexpr size_t kHeaderBytes = kSaltBytes + 1 + kNoncePrefixBytes;
constexpr size_t kFragmentBytes = size_t{16} * 1024;
constexpr size_t kTagBytes = 16;
constexpr uint32_t kArgon2MemoryKib = 64 * 1024;
constexpr uint32_t kArgon2Lanes = 4;
constexpr int kPbkdf2Rounds = 8192;
constexpr size_t kResponseKeysMax = 1000;

const uint8_t* Bytes(absl::string_view text) {
  return reinterpret_cast<const uint8_t*>(text.data());
}
uint8_t* Bytes(std::string& text) { return reinterpret_cast<uint8_t*>(text.data()); }

// With ordinary pages, the page faults take about as long as Argon2 itself.
int AllocateHugePages(uint8_t** memory, size_t bytes) {
  void* const mapped =
      mmap(nullptr, bytes, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
  *memory = mapped == MAP_FAILED ? nullptr : static_cast<uint8_t*>(mapped);
  if (*memory == nullptr) return ARGON2_MEMORY_ALLOCATION_ERROR;
  madvise(mapped, bytes, MADV_HUGEPAGE);
  return ARGON2_OK;
}

std::string RandomHeader(BodyCipher cipher) {
  std::string header(kHeaderBytes, '\0');
  CHECK(RAND_bytes(Bytes(header), kHeaderBytes) == 1);
  header[kSaltBytes] = static_cast<char>(cipher);
  return header;
}

// The fragments of one body, in order.
class FragmentCipher {
 public:
  explicit FragmentCipher(absl::string_view header)
      : header_(header), cipher_(static_cast<BodyCipher>(header[kSaltBytes])) {}
  FragmentCipher(const FragmentCipher&) = delete;
  FragmentCipher& operator=(const FragmentCipher&) = delete;
  ~FragmentCipher() { OPENSSL_cleanse(key_.data(), key_.size()); }

  // Must precede the fragments.
  absl::Status SetPassword(absl::string_view password) {
    RETURN_IF_ERROR(DeriveKey(password));
    BeginStream();
    return absl::OkStatus();
  }
  void SetKey(absl::string_view key) {
    key.copy(reinterpret_cast<char*>(key_.data()), key_.size());
    BeginStream();
  }

  std::string key() const { return {key_.begin(), key_.end()}; }

  // With the header.
  std::string SealAll(absl::string_view plain) {
    std::string body(header_);
    do {
      const absl::string_view piece = plain.substr(0, kFragmentBytes);
      plain.remove_prefix(piece.size());
      body += Seal(piece, plain.empty());
    } while (!plain.empty());
    return body;
  }

  std::string Seal(absl::string_view plain, bool last) {
    Begin(true, AssociatedData(last));
    const std::string encrypted = Transform(plain);
    return encrypted + FinishTag();
  }

  absl::StatusOr<std::string> Open(absl::string_view fragment, bool last) {
    if (fragment.size() < kTagBytes)
      return absl::InvalidArgumentError("the encrypted data is truncated");
    Begin(false, AssociatedData(last));
    std::string plain = Transform(fragment.substr(0, fragment.size() - kTagBytes));
    std::string tag(fragment.substr(plain.size()));
    CHECK(EVP_CIPHER_CTX_ctrl(context_.get(), EVP_CTRL_AEAD_SET_TAG, kTagBytes, tag.data()) == 1);
    int unused = 0;
    if (EVP_CipherFinal_ex(context_.get(), Bytes(tag), &unused) != 1) {
      return absl::InvalidArgumentError(
          "the data cannot be decrypted: the password is wrong, or the data is damaged");
    }
    return plain;
  }

  absl::StatusOr<std::string> OpenAll(absl::string_view body) {
    std::string plain;
    do {
      const absl::string_view fragment = body.substr(0, kFragmentBytes + kTagBytes);
      body.remove_prefix(fragment.size());
      ASSIGN_OR_RETURN(const std::string piece, Open(fragment, body.empty()));
      plain += piece;
    } while (!body.empty());
    return plain;
  }

 private:
  void BeginStream() {
    Begin(true, "");
    stream_tag_ = FinishTag();
  }

  absl::Status DeriveKey(absl::string_view password) {
    static absl::Mutex one_at_a_time(absl::kConstInit);
    const absl::MutexLock lock(&one_at_a_time);
    if (cipher_ == BodyCipher::kPbkdf2AesGcm) {
      CHECK(PKCS5_PBKDF2_HMAC(password.data(), static_cast<int>(password.size()), Bytes(header_),
                              kSaltBytes, kPbkdf2Rounds, EVP_sha256(),
                              static_cast<int>(key_.size()), key_.data()) == 1);
      return absl::OkStatus();
    }
    // Without flags that ask for it, the library changes neither the password nor the salt.
    argon2_context argon2 = {};
    argon2.out = key_.data();
    argon2.outlen = static_cast<uint32_t>(key_.size());
    argon2.pwd = const_cast<uint8_t*>(Bytes(password));
    argon2.pwdlen = static_cast<uint32_t>(password.size());
    argon2.salt = const_cast<uint8_t*>(Bytes(header_));
    argon2.saltlen = kSaltBytes;
    argon2.t_cost = 1;
    argon2.m_cost = kArgon2MemoryKib;
    argon2.lanes = kArgon2Lanes;
    argon2.threads = 1;  // leaves the other cores to objects
    argon2.version = ARGON2_VERSION_13;
    argon2.allocate_cbk = AllocateHugePages;
    argon2.free_cbk = [](uint8_t* memory, size_t bytes) { munmap(memory, bytes); };
    const int result = argon2id_ctx(&argon2);
    if (result == ARGON2_OK) return absl::OkStatus();
    return absl::ResourceExhaustedError(
        absl::StrCat("the key cannot be derived: ", argon2_error_message(result)));
  }

  std::string AssociatedData(bool last) const { return (last ? '\x80' : '\0') + stream_tag_; }

  void Begin(bool encrypt, absl::string_view associated) {
    std::string nonce(header_.substr(kSaltBytes + 1));
    for (int shift = 0; shift < 32; shift += 8) nonce += static_cast<char>(counter_ >> shift);
    ++counter_;
    const EVP_CIPHER* const algorithm =
        cipher_ == BodyCipher::kArgon2idChaCha20 ? EVP_chacha20_poly1305() : EVP_aes_256_gcm();
    CHECK(EVP_CipherInit_ex(context_.get(), algorithm, nullptr, key_.data(), Bytes(nonce),
                            encrypt ? 1 : 0) == 1);
    int unused = 0;
    CHECK(associated.empty() ||
          EVP_CipherUpdate(context_.get(), nullptr, &unused, Bytes(associated),
                           static_cast<int>(associated.size())) == 1);
  }

  std::string Transform(absl::string_view input) {
    std::string output(input.size(), '\0');
    int unused = 0;
    CHECK(input.empty() || EVP_CipherUpdate(context_.get(), Bytes(output), &unused, Bytes(input),
                                            static_cast<int>(input.size())) == 1);
    return output;
  }

  std::string FinishTag() {
    std::string tag(kTagBytes, '\0');
    int unused = 0;
    CHECK(EVP_CipherFinal_ex(context_.get(), Bytes(tag), &unused) == 1);
    CHECK(EVP_CIPHER_CTX_ctrl(context_.get(), EVP_CTRL_AEAD_GET_TAG, kTagBytes, tag.data()) == 1);
    return tag;
  }

  const absl::string_view header_;
  const BodyCipher cipher_;
  const std::unique_ptr<EVP_CIPHER_CTX, decltype(&EVP_CIPHER_CTX_free)> context_{
      EVP_CIPHER_CTX_new(), EVP_CIPHER_CTX_free};
  std::array<uint8_t, 32> key_ = {};
  uint32_t counter_ = 0;
  std::string stream_tag_;  // of an empty message under counter 0
};

}  // namespace

absl::StatusOr<std::string> EncryptBody(absl::string_view password, absl::string_view plain,
                                        BodyCipher cipher) {
  const std::string header = RandomHeader(cipher);
  FragmentCipher fragments(header);
  RETURN_IF_ERROR(fragments.SetPassword(password));
  return fragments.SealAll(plain);
}

absl::StatusOr<std::string> EncryptResponse(const std::string& caller, absl::string_view password,
                                            absl::string_view plain) {
  struct Derived {
    std::string password;
    std::string header;  // of the latest body
    std::string key;
  };
  static absl::Mutex mu(absl::kConstInit);
  static auto* const by_caller = new std::map<std::string, Derived>;
  Derived derived;
  {
    const absl::MutexLock lock(&mu);
    const auto found = by_caller->find(caller);
    if (found != by_caller->end() && found->second.password == password) {
      // The nonce counts up, so that it never repeats under this key.
      std::string& header = found->second.header;
      for (size_t i = kSaltBytes + 1; i < kHeaderBytes && ++Bytes(header)[i] == 0; ++i) {
      }
      derived = found->second;
    }
  }
  const bool is_new = derived.key.empty();
  const std::string header = is_new ? RandomHeader(BodyCipher::kArgon2idAesGcm) : derived.header;
  FragmentCipher fragments(header);
  if (is_new) {
    RETURN_IF_ERROR(fragments.SetPassword(password));
    const absl::MutexLock lock(&mu);
    if (by_caller->size() >= kResponseKeysMax) by_caller->clear();
    (*by_caller)[caller] = {std::string(password), header, fragments.key()};
  } else {
    fragments.SetKey(derived.key);
  }
  return fragments.SealAll(plain);
}

absl::StatusOr<std::string> DecryptBody(absl::string_view password, absl::string_view body) {
  if (body.size() < kHeaderBytes + kTagBytes ||
      Bytes(body)[kSaltBytes] > static_cast<uint8_t>(BodyCipher::kPbkdf2AesGcm)) {
    return absl::InvalidArgumentError("the data is not encrypted in MinIO's format");
  }
  FragmentCipher fragments(body.substr(0, kHeaderBytes));
  RETURN_IF_ERROR(fragments.SetPassword(password));
  return fragments.OpenAll(body.substr(kHeaderBytes));
}

absl::StatusOr<std::string> DecryptFragments(absl::string_view key, absl::string_view nonce,
                                             BodyCipher cipher, absl::string_view body) {
  if (nonce.size() != kNoncePrefixBytes)
    return absl::InvalidArgumentError("the nonce is malformed");
  const std::string header =
      std::string(kSaltBytes, '\0') + static_cast<char>(cipher) + std::string(nonce);
  FragmentCipher fragments(header);
  fragments.SetKey(key);
  return fragments.OpenAll(body);
}

}  // namespace ballast::admin::minio
