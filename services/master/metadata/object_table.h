// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/container/btree_set.h"
#include "absl/container/flat_hash_map.h"
#include "absl/strings/string_view.h"
#include "absl/types/span.h"
#include "common/base/crc32c.h"
#include "common/types/ids.h"
#include "services/master/metadata/replica_source.h"
#include "services/master/metadata/runs.h"
#include "services/master/metadata/version_lock.h"

namespace ballast::master {

class ObjectCut;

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
};

// Where an entry is in a version table: behind its key, and behind the key's newer entries.
std::string VersionPosition(absl::string_view key, Generation generation);

// What a table holds of one bucket.
struct TableUsage {
  uint64_t records = 0;  // with the markers
  uint64_t markers = 0;
  uint64_t bytes = 0;
};

// One generation of an object: immutable but for the replicas wanted, packed into a single block of
// memory (some 50 bytes beside key and value), since a shard may hold millions.
class ObjectRecord {
 public:
  explicit ObjectRecord(const ObjectFacts& facts);
  ~ObjectRecord() { delete[] block_; }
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
  absl::string_view inline_data() const;
  absl::Span<const Run> chunks() const;
  uint64_t chunk_count() const { return CountOf(chunks()); }
  MetadataList metadata() const;
  ObjectFacts ToFacts() const;
  uint64_t version_id() const { return header().has_version_id ? header().generation : 0; }
  bool in_history() const { return header().in_history; }
  bool is_delete_marker() const { return header().is_delete_marker; }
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
  ObjectRecord Copy() const;
  // The block: Header, runs, position, inline data, then (u32 length, bytes) twice for each metadata
  // entry, and a Trailer unless that is all zero.
  struct Header {
    uint64_t generation;
    uint64_t size_bytes;
    uint64_t modified_unix_ms;
    uint32_t crc32c;
    uint32_t run_count;
    uint32_t metadata_bytes;
    uint16_t key_bytes;
    uint8_t wanted_replicas : 4;
    uint8_t replica_source : 4;
    bool is_inline : 1;
    bool has_version_id : 1;
    bool in_history : 1;
    bool is_delete_marker : 1;
    bool has_trailer : 1;
  };
  struct Trailer {
    uint64_t noncurrent_unix_ms = 0;
    VersionLock lock;
  };
  Trailer trailer() const;
  const Header& header() const { return *reinterpret_cast<const Header*>(block_); }
  size_t InlineBytes() const { return is_inline() ? size_bytes() : 0; }
  size_t KeyOffset() const { return sizeof(Header) + header().run_count * sizeof(Run); }
  size_t BlockBytes() const {
    return KeyOffset() + header().key_bytes + InlineBytes() + header().metadata_bytes +
           (header().has_trailer ? sizeof(Trailer) : 0);
  }

  char* block_;
};

// The objects of one shard, ordered by key bytes. Also holds the records of a VersionTable, whose
// positions take the place of keys.
//
// Concurrency: none. Pointers to records stay valid until the next change of the table.
class ObjectTable {
 public:
  size_t size() const { return state_->objects.size(); }

  // Null if there is no such object.
  const ObjectRecord* Find(absl::string_view key) const;

  // Inserts, or replaces the object of the same key and returns that.
  std::optional<ObjectRecord> Put(ObjectRecord record);

  // Put without a search. Requires: its key is behind all others.
  void Append(ObjectRecord record);

  // Removes; false if there was none.
  bool Erase(absl::string_view key);

  // Changes the replicas wanted of an object that is not inline; false if there is no such object.
  bool SetWanted(absl::string_view key, uint32_t wanted_replicas);
  bool SetWanted(absl::string_view key, uint32_t wanted_replicas, ReplicaSource source);

  // All three take constant time.
  TableUsage UsageOf(absl::string_view bucket) const;
  bool all_inline() const { return state_->chunked.empty(); }
  // The number of objects whose wanted replicas `setting` would change.
  uint64_t CountChangedBy(const DefaultReplicas& setting) const;

  // fn(const ObjectRecord&) -> bool, in key order, for keys > `after` that start with `prefix`,
  // until fn returns false.
  template <typename Fn>
  void Scan(absl::string_view prefix, absl::string_view after, Fn&& fn) const {
    for (auto it = Start(prefix, after); it != End(); ++it) {
      if (it->position().substr(0, prefix.size()) != prefix || !fn(*it)) return;
    }
  }

  struct KeyOrder {
    using is_transparent = void;
    bool operator()(const ObjectRecord& a, const ObjectRecord& b) const {
      return a.position() < b.position();
    }
    bool operator()(const ObjectRecord& a, absl::string_view b) const { return a.position() < b; }
    bool operator()(absl::string_view a, const ObjectRecord& b) const { return a < b.position(); }
  };
  using Set = absl::btree_set<ObjectRecord, KeyOrder>;
  // For merging several tables: a position, and the end.
  Set::const_iterator Start(absl::string_view prefix, absl::string_view after) const;
  Set::const_iterator From(absl::string_view key) const { return state_->objects.lower_bound(key); }
  Set::const_iterator End() const { return state_->objects.end(); }

 private:
  friend class ObjectCut;
  struct State {
    Set objects;
    std::vector<ObjectCut*> cuts;
    // Objects that are not inline, by source and wanted replicas; no count is 0.
    std::map<std::pair<ReplicaSource, uint32_t>, uint64_t> chunked;
    absl::flat_hash_map<std::string, TableUsage> usage;  // by bucket; none is empty
  };
  // To be called before anything at `key` changes: whoever reads the table as it was keeps that.
  void Keep(absl::string_view key);
  void Tally(const ObjectRecord& record, int change);

  std::shared_ptr<State> state_ = std::make_shared<State>();  // cuts may outlive the table
};

// A table as it was when this was made, read in key order and in parts, while the table changes or goes.
// Costs memory for what changed and was not read yet.
class ObjectCut {
 public:
  explicit ObjectCut(const ObjectTable& table);
  ~ObjectCut();
  ObjectCut(const ObjectCut&) = delete;
  ObjectCut& operator=(const ObjectCut&) = delete;

  // fn(const ObjectRecord&) -> bool for the next objects, until it returns false. True: that was all.
  template <typename Fn>
  bool Read(Fn&& fn) {
    auto now = state_->objects.upper_bound(read_);
    auto ahead = now;
    for (int i = 0; i < kPrefetched && ahead != state_->objects.end(); ++i) ++ahead;
    while (now != state_->objects.end() || !kept_.empty()) {
      if (ahead != state_->objects.end()) (ahead++)->Prefetch(192);
      const auto kept = kept_.begin();
      const bool is_kept =
          kept != kept_.end() && (now == state_->objects.end() || kept->first <= now->position());
      const absl::string_view key = is_kept ? absl::string_view(kept->first) : now->position();
      read_.assign(key.data(), key.size());
      bool more = true;
      if (!is_kept) {
        more = fn(*now);
      } else if (kept->second.has_value()) {
        more = fn(*kept->second);
      }
      if (now != state_->objects.end() && now->position() == read_) ++now;
      if (is_kept) kept_.erase(kept);
      if (!more) return false;
    }
    return true;
  }

 private:
  friend class ObjectTable;
  static constexpr int kPrefetched = 8;  // records lie anywhere in memory
  void Keep(absl::string_view key, const ObjectRecord* record);

  std::shared_ptr<ObjectTable::State> state_;
  std::string read_;  // up to this key; no key is empty
  std::map<std::string, std::optional<ObjectRecord>, std::less<>>
      kept_;  // beyond it: what was there
};

}  // namespace ballast::master
