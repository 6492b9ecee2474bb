// SPDX-License-Identifier: Apache-2.0
#include "common/security/crypto.h"

#include <openssl/crypto.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>
#include <openssl/rand.h>

#include <climits>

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
  CHECK_EQ(key.size(), kSealingKeyBytes);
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

unsigned char* Writable(char* bytes) { return reinterpret_cast<unsigned char*>(bytes); }

// Looking the algorithm up takes a global lock and costs more than encrypting a small object.
const EVP_CIPHER* GcmAlgorithm(size_t key_bytes) {
  static const EVP_CIPHER* const kLong = EVP_CIPHER_fetch(nullptr, "AES-256-GCM", nullptr);
  static const EVP_CIPHER* const kShort = EVP_CIPHER_fetch(nullptr, "AES-128-GCM", nullptr);
  return key_bytes == AesGcm::kKeyBytes ? kLong : kShort;
}

class OpenSslGcm final : public AesGcm::Engine {
 public:
  explicit OpenSslGcm(bool encrypts) : encrypts_(encrypts) {}

  void SetKey(absl::string_view key) override {
    const bool same = std::exchange(key_bytes_, key.size()) == key.size();
    CHECK(EVP_CipherInit_ex2(context_.get(), same ? nullptr : GcmAlgorithm(key.size()), In(key),
                             nullptr, encrypts_ ? 1 : 0, nullptr) == 1);
  }
  void Begin(absl::string_view nonce, absl::string_view context) override {
    CHECK(EVP_CipherInit_ex2(context_.get(), nullptr, nullptr, In(nonce), -1, nullptr) == 1);
    if (!context.empty()) Update(context.data(), context.size(), /*out=*/nullptr);
  }
  void Update(const char* in, size_t bytes, char* out) override {
    CHECK(bytes <= INT_MAX);
    int written = 0;
    CHECK(EVP_CipherUpdate(context_.get(), Writable(out), &written, In({in, bytes}),
                           static_cast<int>(bytes)) == 1);
  }
  bool Finish(char* tag) override {
    EVP_CIPHER_CTX* const raw = context_.get();
    int written = 0;
    return (encrypts_ || EVP_CIPHER_CTX_ctrl(raw, EVP_CTRL_GCM_SET_TAG, kTagBytes, tag) == 1) &&
           EVP_CipherFinal_ex(raw, Writable(tag), &written) == 1 &&
           (!encrypts_ || EVP_CIPHER_CTX_ctrl(raw, EVP_CTRL_GCM_GET_TAG, kTagBytes, tag) == 1);
  }

 private:
  const bool encrypts_;
  size_t key_bytes_ = 0;
  const std::unique_ptr<EVP_CIPHER_CTX, void (*)(EVP_CIPHER_CTX*)> context_{EVP_CIPHER_CTX_new(),
                                                                            EVP_CIPHER_CTX_free};
};

}  // namespace

std::unique_ptr<AesGcm::Engine> AesGcm::MakeOpenSslEngine(Direction direction) {
  return std::make_unique<OpenSslGcm>(direction == Direction::kEncrypt);
}

AesGcm::AesGcm(Direction direction) {
  if (&MakeVectorEngine != nullptr) engine_ = MakeVectorEngine(direction);
  if (engine_ == nullptr) engine_ = MakeOpenSslEngine(direction);
}

void AesGcm::SetKey(absl::string_view key) {
  CHECK(key.size() == kKeyBytes || key.size() == kKeyBytes / 2) << key.size();
  engine_->SetKey(key);
}

void AesGcm::Begin(absl::string_view nonce, absl::string_view context) {
  CHECK_EQ(nonce.size(), kNonceBytes);
  engine_->Begin(nonce, context);
}

void AesGcm::Update(const char* in, size_t bytes, char* out) {
  if (bytes > 0) engine_->Update(in, bytes, out);
}

void AesGcm::WriteTag(char* out) { CHECK(engine_->Finish(out)); }

void AesGcm::AppendTag(std::string& out) {
  out.resize(out.size() + kTagBytes);
  WriteTag(out.data() + out.size() - kTagBytes);
}

bool AesGcm::VerifyTag(absl::string_view tag) {
  char buffer[kTagBytes];
  CHECK_EQ(tag.copy(buffer, kTagBytes), kTagBytes);
  return engine_->Finish(buffer);
}

}  // namespace ballast::security
