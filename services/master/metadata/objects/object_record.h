// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <algorithm>
#include <compare>
#include <cstddef>
#include <cstdint>
#include <limits>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/types/span.h"
#include "common/base/crc.h"
#include "common/types/ids.h"
#include "common/types/objects/storage_class.h"
#include "services/master/metadata/chunks/runs.h"
#include "services/master/metadata/results.h"

namespace ballast::master {

// How objects follow the setting default_replicas. Part of the log's meaning: never to be changed.

using ReplicaSource = v1::master_log::ReplicaSource;

// Keys in one FollowDefaultReplicas command.
inline constexpr size_t kFollowKeysMax = 256;

// How many replicas an object wants, why, and in which class. The source BUCKET also stands for the protection of
// that class.
struct ReplicaRule {
  ReplicaSource source = {};
  uint32_t wanted = 0;
  StorageClass storage_class = StorageClass::kStandard;

  friend auto operator<=>(const ReplicaRule&, const ReplicaRule&) = default;
};

// The setting, as it applies to one shard.
struct DefaultReplicas {
  uint32_t count = 0;
  bool may_lower = true;  // false: the shard has followed a newer setting

  // The number of replicas for an object that now wants `wanted`; 0, an inline object's, stays 0.
  uint32_t For(ReplicaSource source, uint32_t wanted) const {
    if (wanted == 0 || source == v1::master_log::REPLICA_SOURCE_EXPLICIT ||
        source == v1::master_log::REPLICA_SOURCE_BUCKET) {
      return wanted;
    }
    return source == v1::master_log::REPLICA_SOURCE_DEFAULT && may_lower ? count
                                                                         : std::max(wanted, count);
  }

  // The rule of an object that is to follow `source`, whose number is `count`.
  ReplicaRule Rebind(const ReplicaRule& now, ReplicaSource source) const {
    const bool follows = now.source == v1::master_log::REPLICA_SOURCE_DEFAULT ||
                         now.source == v1::master_log::REPLICA_SOURCE_BUCKET;
    if (!follows) return {now.source, For(now.source, now.wanted), now.storage_class};
    return {source, For(v1::master_log::REPLICA_SOURCE_DEFAULT, now.wanted), now.storage_class};
  }
};

// The rules of object lock. Pure.

// The time of a command on both clocks. A retention ends only when it has passed on both.
struct LockTime {
  uint64_t unix_ms = 0;      // the leader's wall clock, which anybody may have set
  uint64_t clock_ms = 0;     // the shard's lock clock, which advances only as time passes
  uint64_t downtime_ms = 0;  // counts toward the present retention, but not toward a new one
};

struct VersionLock {
  v1::master_log::RetentionMode mode = {};
  v1::master_log::LegalHold legal_hold = {};
  uint64_t until_unix_ms = 0;  // both are 0 without a mode
  uint64_t until_clock_ms = 0;

  friend bool operator==(const VersionLock&, const VersionLock&) = default;
};

// OK, or OBJECT_LOCKED with the reason.
absl::Status CheckUnlocked(const VersionLock& lock, LockTime now, bool bypass_governance);

// `lock` with the retention and legal hold that `options` names. OBJECT_LOCKED if that would weaken a
// retention that is in force; INVALID_ARGUMENT.
absl::StatusOr<VersionLock> ChangedLock(VersionLock lock,
                                        const v1::master_log::VersionOptions& options,
                                        LockTime now);

using MetadataList = std::vector<std::pair<std::string, std::string>>;  // name, value; as given

// All facts of one generation of an object, as a plain value.
struct ObjectFacts {
  std::string key;
  Generation generation;
  uint64_t size_bytes = 0;
  Crc32c crc32c;
  uint64_t modified_unix_ms = 0;
  bool is_inline = false;
  std::string inline_data;       // inline: size_bytes of them
  uint32_t wanted_replicas = 0;  // chunked: 1..5
  Runs chunks;                   // chunked: in object order; none if size_bytes is 0
  MetadataList metadata;
  ReplicaSource replica_source = {};  // chunked
  bool has_version_id = false;        // otherwise it is the null version
  bool in_history = false;            // it belongs in the version table
  bool is_delete_marker = false;      // in_history, inline and empty
  uint64_t noncurrent_unix_ms = 0;    // in_history: when its successor was created
  VersionLock lock = {};
  bool omits_value = false;        // inline, listed or lost: inline_data is empty whatever the size
  bool has_imported_time = false;  // a client chose modified_unix_ms
  // Of a new entry, and not stored: when the previous one becomes noncurrent.
  uint64_t supersedes_unix_ms = 0;
  bool needs_unique_id = false;                          // likewise
  std::string notes = "";                                // a serialized master_log.EntryNotes
  StorageClass storage_class = StorageClass::kStandard;  // chunked: in which it is stored
};

// Where an entry is in a version table: behind its key, and behind the key's newer entries.
std::string VersionPosition(absl::string_view key, Generation generation);

// The key of such a position.
absl::string_view KeyOfVersionPosition(absl::string_view position);

// One generation of an object: immutable but for its ReplicaRule, packed into a single block of
// memory (some 50 bytes beside key and value), since a shard may hold millions.
class ObjectRecord {
 public:
  explicit ObjectRecord(const ObjectFacts& facts);
  ~ObjectRecord() { delete[] std::exchange(block_, nullptr); }
  ObjectRecord(ObjectRecord&& other) noexcept : block_(std::exchange(other.block_, nullptr)) {}
  ObjectRecord& operator=(ObjectRecord&& other) noexcept {
    std::swap(block_, other.block_);
    return *this;
  }

  // Views live as long as the record.
  absl::string_view key() const;
  // What tables are ordered by: the key, or the VersionPosition of a record that is in_history.
  absl::string_view position() const { return {block_ + KeyOffset(), header().key_bytes}; }
  Generation generation() const { return Generation(header().generation); }
  uint64_t size_bytes() const { return header().size_bytes; }
  Crc32c crc32c() const { return Crc32c{header().crc32c}; }
  uint64_t modified_unix_ms() const { return header().modified_unix_ms; }
  bool is_inline() const { return header().is_inline; }
  uint32_t wanted_replicas() const { return header().wanted_replicas; }
  ReplicaSource replica_source() const {
    return static_cast<ReplicaSource>(header().replica_source);
  }
  StorageClass storage_class() const { return static_cast<StorageClass>(header().storage_class); }
  ReplicaRule rule() const { return {replica_source(), wanted_replicas(), storage_class()}; }
  // The class that its metadata name.
  StorageClass NamedClass() const;
  absl::string_view inline_data() const;
  // Of a record that is not from a listing: its inline value was in a damaged block.
  bool value_lost() const { return InlineBytes() == 0 && is_inline() && size_bytes() > 0; }
  absl::Span<const Run> chunks() const;
  uint64_t chunk_count() const { return CountOf(chunks()); }
  MetadataList metadata() const;
  absl::string_view notes() const;
  ObjectFacts ToFacts() const;
  ObjectRecord Copy() const;
  uint64_t version_id() const { return header().has_version_id ? header().generation : 0; }
  bool in_history() const { return header().in_history; }
  bool is_delete_marker() const { return header().is_delete_marker; }
  bool has_imported_time() const { return header().has_imported_time; }
  uint64_t noncurrent_unix_ms() const { return trailer().noncurrent_unix_ms; }
  VersionLock lock() const { return trailer().lock; }

  size_t memory_bytes() const { return sizeof(*this) + BlockBytes(); }

  // So much of the record will be read soon: for those who read many, and know which before they look at the first.
  void Prefetch(size_t bytes) const {
    for (size_t at = 0; at <= bytes; at += 64) __builtin_prefetch(block_ + at);
  }

 private:
  friend class ObjectCut;
  friend class ObjectTable;
  explicit ObjectRecord(char* block) : block_(block) {}
  // The block: Header, runs, position, inline data, then (u32 length, bytes) twice for each metadata
  // entry, (u32 length, bytes) of the notes unless they are empty, and a Trailer unless that is all zero.
  struct Header {
    uint64_t generation;
    uint64_t size_bytes;
    uint64_t modified_unix_ms;
    uint32_t crc32c;
    uint32_t run_count;
    uint32_t metadata_bytes;
    uint16_t key_bytes;
    uint8_t wanted_replicas : 3;
    uint8_t replica_source : 2;
    uint8_t storage_class : 3;
    bool is_inline : 1;
    bool has_version_id : 1;
    bool in_history : 1;
    bool is_delete_marker : 1;
    bool has_trailer : 1;
    bool omits_value : 1;
    bool has_imported_time : 1;
    bool has_notes : 1;
  };
  static_assert(kStorageClasses <= 8 && v1::master_log::ReplicaSource_MAX < 4);
  struct Trailer {
    uint64_t noncurrent_unix_ms = 0;
    VersionLock lock;
  };
  Trailer trailer() const;
  // fn(name, value) for each entry.
  template <typename Fn>
  void ForEachMetadata(const Fn& fn) const;
  const Header& header() const { return *reinterpret_cast<const Header*>(block_); }
  size_t InlineBytes() const { return is_inline() && !header().omits_value ? size_bytes() : 0; }
  size_t KeyOffset() const { return sizeof(Header) + header().run_count * sizeof(Run); }
  size_t NotesOffset() const {
    return KeyOffset() + header().key_bytes + InlineBytes() + header().metadata_bytes;
  }
  size_t BlockBytes() const {
    return NotesOffset() + (header().has_notes ? sizeof(uint32_t) + notes().size() : 0) +
           (header().has_trailer ? sizeof(Trailer) : 0);
  }

  char* block_;
};

// A record that only maps a position to a value.
ObjectRecord InlineRecord(absl::string_view position, absl::string_view value);

// As in an image.
void ExportObject(const ObjectRecord& record, mlog::Object& out);
// The reverse, without key, value, metadata and `in_history`. Checks nothing, and reuses the memory of `facts`.
void ImportAttributes(const mlog::Object& object, ObjectFacts& facts);

// As ObjectRecord::value_lost.
bool LacksValue(const v1::master_log::Object& object);

// Converts records to and from the values of the database (services/master/FORMATS.md). Reuses
// its buffers. Concurrency: none.
class ObjectCodec {
 public:
  struct Values {
    std::string record;
    std::string listing;  // without the inline value
  };

  // Valid until the next call. Without `with_listing`, that value is unspecified.
  const Values& Encode(const ObjectRecord& record, bool with_listing = true);
  // `position` is the record's; `is_listing` tells which of the two values it is.
  absl::StatusOr<ObjectRecord> Decode(absl::string_view position, bool in_history, bool is_listing,
                                      absl::string_view value);

  // Reads these from either value without decoding the rest. What is malformed reads as 0.
  struct Origin {
    Generation generation;
    uint64_t modified_unix_ms = 0;
  };
  static Origin OriginOf(absl::string_view value);

 private:
  mlog::Object proto_;
  ObjectFacts facts_;
  Values values_;
};

// A moment of one shard's past (AsOf in protos/versions.proto). A key's newest entry at that moment is the first, from
// the newest on, that existed then.
struct Moment {
  std::optional<uint64_t> unix_ms = std::nullopt;
  Generation last_generation = Generation(std::numeric_limits<uint64_t>::max());

  bool operator==(const Moment&) const = default;

  bool Existed(Generation generation, uint64_t modified_unix_ms) const {
    return generation <= last_generation && modified_unix_ms <= unix_ms.value_or(modified_unix_ms);
  }
  bool Existed(const ObjectRecord& entry) const {
    return Existed(entry.generation(), entry.modified_unix_ms());
  }
  // Whether that entry was already hidden by one that has been removed since.
  bool WasHidden(const ObjectRecord& entry) const {
    return unix_ms.has_value() && entry.noncurrent_unix_ms() != 0 &&
           entry.noncurrent_unix_ms() <= *unix_ms;
  }
  bool Shows(const ObjectRecord& entry) const {
    return !entry.is_delete_marker() && !WasHidden(entry);
  }
};

inline Moment MomentOf(const mlog::Snapshots::Snapshot& snapshot) {
  return {.unix_ms = snapshot.unix_ms() == 0 ? std::nullopt : std::optional(snapshot.unix_ms()),
          .last_generation = Generation(snapshot.generation())};
}

// Null if there is none, or `rules` is null.
inline const mlog::Snapshots::Snapshot* FindSnapshot(const mlog::BucketRules* rules, uint64_t id) {
  if (rules == nullptr) return nullptr;
  for (const mlog::Snapshots::Snapshot& snapshot : rules->snapshots().snapshots()) {
    if (snapshot.id() == id) return &snapshot;
  }
  return nullptr;
}

}  // namespace ballast::master
