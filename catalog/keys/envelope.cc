// SPDX-License-Identifier: Apache-2.0
#include "catalog/keys/envelope.h"

#include <openssl/core_names.h>
#include <openssl/crypto.h>
#include <openssl/evp.h>
#include <openssl/rand.h>

#include <climits>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "common/base/check.h"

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

namespace {

constexpr absl::string_view kRingTitle = "ballast key ring, format 1\n";
constexpr absl::string_view kRingKeyPurpose = "ring key";
constexpr absl::string_view kSealingKeyWord = "sealing-key";
constexpr absl::string_view kKeyFileWord = "key-file";
constexpr absl::string_view kVaultWord = "vault";

absl::Status DamagedRing() {
  return absl::DataLossError("the key ring is damaged, or from a newer release");
}

bool IsHex(absl::string_view text, size_t digits) {
  return text.size() == digits && absl::c_all_of(text, absl::ascii_isxdigit);
}

bool IsFingerprint(absl::string_view text) { return IsHex(text, 16); }

bool ParseMasterLine(const std::vector<absl::string_view>& words, WrappedRing& ring) {
  if (words.size() < 3 || words[0] != "master" || !IsFingerprint(words[2])) return false;
  ring.master_fingerprint = std::string(words[2]);
  if (words[1] == kVaultWord && words.size() == 5) {
    ring.master_source = MasterKey::Source::kVault;
    ring.in_vault = {std::string(words[3]), std::string(words[4])};
    return IsKeyName(words[3]) && absl::StartsWith(words[4], "vault:");
  }
  if (words[1] == kKeyFileWord) ring.master_source = MasterKey::Source::kKeyFile;
  return words.size() == 3 && (words[1] == kKeyFileWord || words[1] == kSealingKeyWord);
}

}  // namespace

RingKey RingKey::Generate(uint64_t now_unix_ms) {
  const Key key = Key::Random();
  return {key.Fingerprint(), now_unix_ms, key};
}

WrappedRing WrappedRing::Of(const KeyRing& ring, const MasterKey& master) {
  WrappedRing wrapped{master.source, master.key.Fingerprint(), {}, master.in_vault};
  for (const RingKey& one : ring) {
    wrapped.entries.push_back(
        {one.id, one.created_unix_ms, Wrap(master.key, kRingKeyPurpose, one.key.Reveal())});
  }
  return wrapped;
}

std::string WrappedRing::Encode() const {
  const bool in_file = master_source == MasterKey::Source::kKeyFile;
  std::string text = absl::StrCat(kRingTitle, "master ");
  if (master_source == MasterKey::Source::kVault) {
    absl::StrAppend(&text, kVaultWord, " ", master_fingerprint, " ", in_vault.transit_key, " ",
                    in_vault.wrapped, "\n");
  } else {
    absl::StrAppend(&text, in_file ? kKeyFileWord : kSealingKeyWord, " ", master_fingerprint, "\n");
  }
  for (const Entry& entry : entries) {
    absl::StrAppend(&text, "key ", entry.id, " ", entry.created_unix_ms, " ",
                    absl::Base64Escape(entry.wrapped), "\n");
  }
  return text;
}

absl::StatusOr<WrappedRing> WrappedRing::Parse(absl::string_view text) {
  if (!absl::ConsumePrefix(&text, kRingTitle) || !absl::ConsumeSuffix(&text, "\n")) {
    return DamagedRing();
  }
  WrappedRing ring;
  for (const absl::string_view line : absl::StrSplit(text, '\n')) {
    const std::vector<absl::string_view> words = absl::StrSplit(line, absl::MaxSplits(' ', 4));
    if (ring.master_fingerprint.empty()) {
      if (!ParseMasterLine(words, ring)) return DamagedRing();
      continue;
    }
    Entry entry;
    if (words.size() != 4 || words[0] != "key" || !IsFingerprint(words[1]) ||
        !absl::SimpleAtoi(words[2], &entry.created_unix_ms) ||
        !absl::Base64Unescape(words[3], &entry.wrapped) || ring.entries.size() == kRingKeysMax) {
      return DamagedRing();
    }
    entry.id = std::string(words[1]);
    ring.entries.push_back(std::move(entry));
  }
  if (ring.entries.empty()) return DamagedRing();
  return ring;
}

absl::StatusOr<KeyRing> WrappedRing::Open(const Key& master) const {
  KeyRing ring;
  for (const Entry& entry : entries) {
    const std::optional<Key> key =
        Key::FromBytes(Unwrap(master, kRingKeyPurpose, entry.wrapped).value_or(""));
    if (!key.has_value() || key->Fingerprint() != entry.id) return DamagedRing();
    ring.push_back({entry.id, entry.created_unix_ms, *key});
  }
  return ring;
}

std::string FileKey::Line() const {
  return name.empty() ? absl::BytesToHexString(key.Reveal()) + "\n"
                      : absl::StrCat(name, ":", absl::Base64Escape(key.Reveal()), "\n");
}

bool IsKeyName(absl::string_view name) {
  constexpr size_t kNameBytesMax = 128;
  return !name.empty() && name.size() <= kNameBytesMax && !absl::StrContains(name, ':') &&
         absl::c_all_of(name, absl::ascii_isprint) && absl::StripAsciiWhitespace(name) == name;
}

std::optional<FileKey> ParseNamedKey(absl::string_view text) {
  const std::pair<absl::string_view, absl::string_view> fields =
      absl::StrSplit(absl::StripAsciiWhitespace(text), absl::MaxSplits(':', 1));
  std::string bytes;
  if (!IsKeyName(fields.first) || !absl::Base64Unescape(fields.second, &bytes)) return std::nullopt;
  const std::optional<Key> key = Key::FromBytes(bytes);
  if (!key.has_value()) return std::nullopt;
  return FileKey{std::string(fields.first), *key};
}

absl::StatusOr<std::vector<FileKey>> ParseFileKeys(absl::string_view text) {
  if (absl::StartsWith(text, "ballast sealing key, format 2") ||
      absl::StartsWith(text, "ballast sealing key, format 3")) {
    return absl::InvalidArgumentError(
        "it is encrypted with MINIO_KMS_SECRET_KEY or by Vault; use the file from 'ballast "
        "sealing-key export'");
  }
  std::vector<FileKey> keys;
  int number = 0;
  for (absl::string_view line : absl::StrSplit(text, '\n')) {
    ++number;
    line = absl::StripAsciiWhitespace(line);
    // The last two make a copy of security/sealing.key a valid key file.
    if (line.empty() || line.front() == '#' || absl::StartsWith(line, "ballast sealing key") ||
        absl::StartsWith(line, "crc32c ")) {
      continue;
    }
    const std::optional<FileKey> key =
        IsHex(line, 2 * kKeyBytes) ? FileKey{"", *Key::FromBytes(absl::HexStringToBytes(line))}
                                   : ParseNamedKey(line);
    if (!key.has_value()) {
      return absl::InvalidArgumentError(
          absl::StrCat("line ", number, " is not a key of 64 hexadecimal digits, or NAME:BASE64"));
    }
    keys.push_back(*key);
  }
  if (keys.empty()) return absl::InvalidArgumentError("it contains no key");
  return keys;
}

}  // namespace ballast::s3::crypto
