// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "catalog/keys/envelope.h"

namespace ballast::s3::crypto {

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
