// SPDX-License-Identifier: Apache-2.0
#include "catalog/keys/envelope.h"

#include <openssl/core_names.h>
#include <openssl/crypto.h>
#include <openssl/evp.h>
#include <openssl/rand.h>

#include <climits>
#include <utility>
#include <vector>

#include "absl/algorithm/container.h"
#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "catalog/keys/key_ring.h"
#include "common/base/check.h"
#include "common/security/crypto.h"

namespace ballast::s3::crypto {
namespace {

constexpr absl::string_view kDataKeyPurpose = "data key";
constexpr absl::string_view kRingPrefix = "1 ring ";
constexpr absl::string_view kCustomerPrefix = "1 customer ";
constexpr absl::string_view kKmsPrefix = "1 kms ";
constexpr char kNoContext[] = "-";

std::string DataKeyPurpose(const std::optional<KmsChoice>& kms) {
  return kms.has_value() ? absl::StrCat(kDataKeyPurpose, " ", kms->context)
                         : std::string(kDataKeyPurpose);
}

}  // namespace

std::string KmsChoice::name() const {
  return std::string(absl::StripPrefix(key_id, kKmsArnPrefix));
}

Envelope Envelope::ForKms(const Key& data_key, const KmsChoice& choice, const Key& named_key) {
  Envelope envelope;
  envelope.ring_key_id_ = named_key.Fingerprint();
  envelope.kms_ = choice;
  envelope.wrapped_ = Wrap(named_key, DataKeyPurpose(envelope.kms_), data_key.Reveal());
  return envelope;
}

Envelope Envelope::ForRing(const Key& data_key, absl::string_view ring_key_id,
                           const Key& ring_key) {
  Envelope envelope;
  envelope.ring_key_id_ = std::string(ring_key_id);
  envelope.wrapped_ = Wrap(ring_key, kDataKeyPurpose, data_key.Reveal());
  return envelope;
}

Envelope Envelope::ForCustomer(const Key& data_key, const Key& customer_key) {
  return ForRing(data_key, "", customer_key);
}

absl::StatusOr<Envelope> Envelope::Parse(absl::string_view text) {
  Envelope envelope;
  bool known = absl::ConsumePrefix(&text, kCustomerPrefix);
  if (!known && absl::ConsumePrefix(&text, kRingPrefix)) {
    const std::pair<absl::string_view, absl::string_view> fields =
        absl::StrSplit(text, absl::MaxSplits(' ', 1));
    envelope.ring_key_id_ = std::string(fields.first);
    text = fields.second;
    known = !fields.first.empty();
  } else if (!known && absl::ConsumePrefix(&text, kKmsPrefix)) {
    std::vector<absl::string_view> fields = absl::StrSplit(text, absl::MaxSplits(' ', 3));
    fields.resize(4);
    envelope.ring_key_id_ = std::string(fields[0]);
    text = fields[1];
    envelope.kms_ =
        KmsChoice{std::string(fields[3]), std::string(fields[2] == kNoContext ? "" : fields[2])};
    known = !fields[0].empty() && IsKeyName(envelope.kms_->name()) &&
            absl::c_all_of(fields[2], absl::ascii_isgraph);
  }
  if (!known || !absl::Base64Unescape(text, &envelope.wrapped_) ||
      envelope.wrapped_.size() != kSaltBytes + kKeyBytes + kTagBytes) {
    return absl::DataLossError("the object's data key is damaged, or from a newer release");
  }
  return envelope;
}

bool Envelope::IsCustomer(absl::string_view text) {
  return absl::StartsWith(text, kCustomerPrefix);
}

std::optional<KmsChoice> Envelope::KmsOf(absl::string_view text) {
  if (!absl::StartsWith(text, kKmsPrefix)) return std::nullopt;
  const absl::StatusOr<Envelope> envelope = Parse(text);
  return envelope.ok() ? envelope->kms_ : std::nullopt;
}

std::string Envelope::Encode() const {
  const std::string wrapped = absl::Base64Escape(wrapped_);
  if (kms_.has_value()) {
    return absl::StrCat(kKmsPrefix, ring_key_id_, " ", wrapped, " ",
                        kms_->context.empty() ? kNoContext : kms_->context, " ", kms_->key_id);
  }
  return is_customer() ? absl::StrCat(kCustomerPrefix, wrapped)
                       : absl::StrCat(kRingPrefix, ring_key_id_, " ", wrapped);
}

std::optional<Key> Envelope::Open(const Key& key) const {
  return Key::FromBytes(Unwrap(key, DataKeyPurpose(kms_), wrapped_).value_or(""));
}

namespace {

constexpr size_t kFingerprintBytes = 8;

const unsigned char* In(const char* bytes) { return reinterpret_cast<const unsigned char*>(bytes); }
unsigned char* Out(char* bytes) { return reinterpret_cast<unsigned char*>(bytes); }

// Looking the algorithm up takes a global lock and costs more than encrypting a small object.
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

void Gcm::Begin(uint64_t index) {
  char nonce[kNonceBytes] = {};
  for (size_t i = 0; i < sizeof(index); ++i)
    nonce[kNonceBytes - 1 - i] = static_cast<char>(index >> (8 * i));
  AesGcm::Begin({nonce, kNonceBytes});
}

std::string Wrap(const Key& key, absl::string_view purpose, absl::string_view plain) {
  std::string wrapped = security::RandomBytes(kSaltBytes);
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
