// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "common/security/crypto.h"

namespace ballast::s3::crypto {

// The primitives of catalog/FORMATS.md. All strings are raw bytes.

inline constexpr size_t kKeyBytes = 32;
inline constexpr size_t kSaltBytes = 16;
inline constexpr size_t kTagBytes = 16;

// A 256-bit secret. It cannot be printed or logged by accident, and is wiped when it is destroyed.
class Key {
 public:
  static Key Random();
  // Absent unless there are exactly kKeyBytes.
  static std::optional<Key> FromBytes(absl::string_view bytes);

  Key(const Key&) = default;
  Key& operator=(const Key&) = default;
  ~Key();

  // HMAC-SHA256 of `purpose`, a zero byte and `salt`.
  Key Derive(absl::string_view purpose, absl::string_view salt) const;
  // 16 hexadecimal digits that identify the key without revealing it.
  std::string Fingerprint() const;
  absl::string_view Reveal() const { return {bytes_.data(), bytes_.size()}; }

 private:
  Key() = default;
  std::array<char, kKeyBytes> bytes_ = {};
};

// AES-256-GCM over a series of messages. A message's nonce is its index, so a key must encrypt only
// one series. Concurrency: none.
class Gcm : private security::AesGcm {
 public:
  using AesGcm::AesGcm;
  using AesGcm::AppendTag;
  using AesGcm::Direction;
  using AesGcm::Update;
  using AesGcm::VerifyTag;

  void SetKey(const Key& key) { AesGcm::SetKey(key.Reveal()); }
  void Begin(uint64_t index);
};

// Encrypts a short value under a key that is derived from a new random salt.
std::string Wrap(const Key& key, absl::string_view purpose, absl::string_view plain);
// Absent for another key or purpose, or a changed value.
std::optional<std::string> Unwrap(const Key& key, absl::string_view purpose,
                                  absl::string_view wrapped);

inline constexpr absl::string_view kKmsArnPrefix = "arn:aws:kms:";

// What a request chooses under SSE-KMS.
struct KmsChoice {
  std::string key_id = "";   // a name, with or without kKmsArnPrefix; empty: the default key
  std::string context = "";  // a JSON object in base64, or empty

  std::string name() const;
  bool operator==(const KmsChoice&) const = default;
};

// An object's data key, wrapped by a key of the ring (SSE-S3), a named key (SSE-KMS) or the client's
// key (SSE-C).
class Envelope {
 public:
  static Envelope ForRing(const Key& data_key, absl::string_view ring_key_id, const Key& ring_key);
  static Envelope ForCustomer(const Key& data_key, const Key& customer_key);
  // Requires: `choice` names a key, and its context has no space.
  static Envelope ForKms(const Key& data_key, const KmsChoice& choice, const Key& named_key);
  // DATA_LOSS: damaged, or written by a newer release.
  static absl::StatusOr<Envelope> Parse(absl::string_view text);

  // Of an encoded envelope, without parsing it.
  static bool IsCustomer(absl::string_view text);
  // Absent unless it is a valid envelope of SSE-KMS.
  static std::optional<KmsChoice> KmsOf(absl::string_view text);

  std::string Encode() const;
  bool is_customer() const { return ring_key_id_.empty(); }
  const std::optional<KmsChoice>& kms() const { return kms_; }
  // The fingerprint of the ring key or named key.
  const std::string& ring_key_id() const { return ring_key_id_; }
  // Absent unless `key` is the one that wrapped it.
  std::optional<Key> Open(const Key& key) const;

 private:
  std::string ring_key_id_;
  std::string wrapped_;
  std::optional<KmsChoice> kms_;
};

// The keys of SSE-S3: a master key wraps the ring, and the ring's keys wrap the objects' data keys.

// An encoded ring must fit into an object's metadata.
inline constexpr size_t kRingKeysMax = 64;

struct MasterKey {
  enum class Source { kSealingKey, kKeyFile, kVault };
  // How a random master key is stored.
  struct InVault {
    std::string transit_key;
    std::string wrapped;
  };
  Source source;
  Key key;
  InVault in_vault = {};  // only for kVault
};

struct RingKey {
  std::string id;  // the key's fingerprint
  uint64_t created_unix_ms;
  Key key;

  static RingKey Generate(uint64_t now_unix_ms);
};

// Oldest first, and never empty. New objects use the last key.
using KeyRing = std::vector<RingKey>;

// A key ring as it is stored. All but the keys themselves can be read without the master key.
struct WrappedRing {
  struct Entry {
    std::string id;
    uint64_t created_unix_ms = 0;
    std::string wrapped;
  };
  MasterKey::Source master_source = MasterKey::Source::kSealingKey;
  std::string master_fingerprint;
  std::vector<Entry> entries;
  MasterKey::InVault in_vault = {};

  static WrappedRing Of(const KeyRing& ring, const MasterKey& master);
  // DATA_LOSS: damaged, or written by a newer release.
  static absl::StatusOr<WrappedRing> Parse(absl::string_view text);
  std::string Encode() const;
  // DATA_LOSS: another master key, or a changed entry.
  absl::StatusOr<KeyRing> Open(const Key& master) const;
};

struct FileKey {
  std::string name;  // empty: it serves only SSE-S3
  Key key;

  // Its line in a key file.
  std::string Line() const;
};

// 1 to 128 printable ASCII characters without a colon.
bool IsKeyName(absl::string_view name);
// "NAME:BASE64", as in MINIO_KMS_SECRET_KEY.
std::optional<FileKey> ParseNamedKey(absl::string_view text);

// The keys of a key file, at least one. INVALID_ARGUMENT names a line, but never quotes it.
absl::StatusOr<std::vector<FileKey>> ParseFileKeys(absl::string_view text);

// Holds named master keys outside the store, and need not reveal them. Thread-safe; calls may block.
// Failure: FAILED_PRECONDITION names the key that is missing or different.
class KeyService {
 public:
  virtual ~KeyService() = default;

  // The default key is first. Empty if none is configured.
  virtual absl::StatusOr<std::vector<std::string>> Names() const = 0;
  // The result is printable, and opens only with the same `master` and `label`.
  virtual absl::StatusOr<std::string> Wrap(const std::string& master, const std::string& label,
                                           const Key& key) const = 0;
  virtual absl::StatusOr<Key> Unwrap(const std::string& master, const std::string& label,
                                     const std::string& wrapped) const = 0;
};

}  // namespace ballast::s3::crypto
