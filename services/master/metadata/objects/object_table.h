// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/container/btree_set.h"
#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "services/master/metadata/database/object_database.h"
#include "services/master/metadata/objects/object_record.h"
#include "services/master/metadata/shard/image_records.h"

namespace ballast::master {

class ObjectCut;

// The objects of one shard, ordered by key bytes. Also holds the records of a VersionTable, whose
// positions take the place of keys. The records are in a database, or in memory if there is none.
//
// Concurrency: none. Pointers to records stay valid until the next change of the table, or of the
// database's cache (ObjectDatabase::TrimCache).
class ObjectTable {
 public:
  using Visitor = absl::FunctionRef<bool(const ObjectRecord&)>;

  ObjectTable() = default;
  // `database` may be null.
  ObjectTable(std::shared_ptr<ObjectDatabase> database, TableKind kind);

  size_t size() const { return state_->counts.records; }

  // Null if there is no such object.
  const ObjectRecord* Find(absl::string_view key) const;
  // Null if Find would not wait for a disk.
  Prefetch PlanPrefetch(absl::string_view key) const;

  // Inserts, or replaces the object of the same key and returns that.
  std::optional<ObjectRecord> Put(ObjectRecord record);

  // Put without a search. Requires: its key is behind all others.
  void Append(ObjectRecord record);

  // Removes; false if there was none.
  bool Erase(absl::string_view key);

  // Changes the rule of an object that is not inline; false if there is no such object.
  bool SetRule(absl::string_view key, const ReplicaRule& rule);

  // All three take constant time.
  TableUsage UsageOf(absl::string_view bucket) const;
  bool all_inline() const { return state_->counts.chunked.empty(); }
  // The number of objects whose wanted replicas `setting` would change.
  uint64_t CountChangedBy(const DefaultReplicas& setting) const;

  // fn(const ObjectRecord&) -> bool, in key order, for keys > `after` that start with `prefix`,
  // until fn returns false. A record of a database lives only during that call.
  void Scan(absl::string_view prefix, absl::string_view after, Visitor fn) const {
    CheckReadable(TryScan(prefix, after, fn));
  }
  // The same for callers that can go on if the database is damaged.
  absl::Status TryScan(absl::string_view prefix, absl::string_view after, Visitor fn) const {
    return state_->Scan(prefix, after, fn);
  }

  // --- in a database ---
  ObjectDatabase* database() const { return state_->database.get(); }
  TableId id() const { return state_->id; }  // 0 until it has had a record
  const TableCounts& counts() const { return state_->counts; }
  // Becomes a table of a checkpoint. Requires: id() is 0.
  void Adopt(StoredTable table);
  // After a salvage has lost records.
  void Recount();

  // --- in memory ---
  using Set = absl::btree_set<ObjectRecord, PositionOrder>;
  // For merging several tables: a position, and the end. Requires: no database.
  Set::const_iterator Start(absl::string_view prefix, absl::string_view after) const;
  Set::const_iterator From(absl::string_view key) const;
  Set::const_iterator End() const { return state_->objects.end(); }

 private:
  friend class ObjectCut;
  struct State {
    ~State();
    Set::const_iterator Start(absl::string_view prefix, absl::string_view after) const;
    absl::Status Scan(absl::string_view prefix, absl::string_view after, Visitor fn) const;

    Set objects;  // without a database
    std::shared_ptr<ObjectDatabase> database;
    TableKind kind = TableKind::kObjects;
    TableId id = 0;
    TableCounts counts;
    std::vector<ObjectCut*> cuts;
  };
  // To be called before anything at `key` changes: whoever reads the table as it was keeps that.
  void Keep(absl::string_view key);
  // Removes the record from memory or from the cache, and from the counts.
  std::optional<ObjectRecord> Take(absl::string_view key);
  // Requires: there is no record at its position.
  void Insert(ObjectRecord record, bool is_last);

  std::shared_ptr<State> state_ = std::make_shared<State>();  // cuts may outlive the table
};

// A table as it was when this was made, read in key order and in parts, while the table changes or goes.
// Costs memory for what changed and was not read yet. In a database, a snapshot takes over once that
// exceeds kKeptBytesMax; most cuts need none, and so do not delay the reclaiming of disk space.
class ObjectCut {
 public:
  static constexpr size_t kKeptBytesMax = 16384;  // a backup has four cuts for each shard

  explicit ObjectCut(const ObjectTable& table);
  ~ObjectCut();
  ObjectCut(const ObjectCut&) = delete;
  ObjectCut& operator=(const ObjectCut&) = delete;

  // fn(const ObjectRecord&) -> bool for the next objects, until it returns false. True: that was all.
  // Fails if the database is damaged.
  absl::StatusOr<bool> TryRead(ObjectTable::Visitor fn);
  // True if a salvage may have taken something from the database that it had for this cut.
  bool outdated() const;
  size_t kept_records() const { return kept_.size(); }

  // --- reading without waiting for a disk ---
  using Encoder = std::function<void(const ObjectRecord&, ImageWriter&)>;
  // Loads about `bytes` of the next records, and applies `encode`, if any, on the same thread. Null if
  // ReadLoaded can proceed without.
  store::BlockingRead PlanLoad(size_t bytes, const Encoder& encode = nullptr) const;
  // As TryRead, but it also returns false after the last loaded record. `encoded` may be null. After a
  // load has failed, it reads the database itself, which deals with damage.
  absl::StatusOr<bool> ReadLoaded(
      absl::FunctionRef<bool(const ObjectRecord&, const ImageWriter* encoded)> fn);

 private:
  friend class ObjectTable;
  void Keep(absl::string_view key, const ObjectRecord* record);
  // Consecutive records of the database at any time since the cut, which `kept_` corrects.
  struct Loaded {
    std::vector<std::pair<ObjectRecord, ImageWriter>> records;
    size_t next = 0;
    bool last = false;
    bool failed = false;
  };
  bool UsesLoads() const;
  // These return false if `fn` did. The first visits the kept records up to a stored one, and then that.
  bool VisitUpTo(const ObjectRecord& stored, ObjectTable::Visitor fn);
  bool VisitFirstKept(ObjectTable::Visitor fn);

  std::shared_ptr<ObjectTable::State> state_;
  std::shared_ptr<Loaded> loaded_ = std::make_shared<Loaded>();
  std::unique_ptr<ObjectDatabase::Snapshot> snapshot_;  // `kept_` has the changes before it
  size_t kept_bytes_ = 0;                               // including those that have been read
  uint64_t salvages_ = 0;
  std::string read_;  // up to this key; no key is empty
  std::map<std::string, std::optional<ObjectRecord>, std::less<>>
      kept_;  // beyond it: what was there
};

// The noncurrent versions and the delete markers of one shard, by key and then newest first. Every
// lookup costs one search, however many entries its key has.
//
// Concurrency: none. Pointers to records stay valid until the next change of the table.
class VersionTable {
 public:
  VersionTable() = default;
  // `database` may be null.
  explicit VersionTable(const std::shared_ptr<ObjectDatabase>& database)
      : records_(database, TableKind::kVersions),
        null_entries_(database, TableKind::kNullVersions) {}

  const ObjectTable& records() const { return records_; }

  // These return null if there is no such entry.
  const ObjectRecord* Find(absl::string_view key, Generation generation) const;
  const ObjectRecord* FindNull(absl::string_view key) const;
  const ObjectRecord* Newest(absl::string_view key) const;

  // The number of the key's entries that satisfy fn(const ObjectRecord&), from the newest up to the
  // first that does not, and at most `limit`.
  template <typename Fn>
  size_t CountLeading(absl::string_view key, size_t limit, Fn&& fn) const {
    size_t count = 0;
    records_.Scan(std::string(key) + '\0', "", [&](const ObjectRecord& entry) {
      return count < limit && fn(entry) && ++count < limit;
    });
    return count;
  }

  // Inserts, or replaces the entry of the same generation. Requires: no other null entry of its key,
  // if it is one.
  void Put(ObjectFacts facts);
  // Requires: a record of this table.
  void Erase(const ObjectRecord& record);
  void SetRule(const ObjectRecord& record, const ReplicaRule& rule);

 private:
  friend class Shard;  // for checkpoints

  ObjectTable records_;
  ObjectTable null_entries_;  // of each, only the key and the generation
};

// What to list: ListObjectsRequest (protos/master_service.proto) says what each means.
struct ListQuery {
  absl::string_view prefix = {};
  absl::string_view after = {};
  absl::string_view delimiter = {};
  size_t limit = 0;
  // For version tables: where to continue in them, if not at `after`. It starts with `after`.
  absl::string_view after_position = {};
};

// The after_position that is behind all entries of a key.
inline std::string PositionBehind(absl::string_view key) {
  return key.empty() ? "" : VersionPosition(key, Generation(0));
}

// An object, or the folder of all objects whose keys begin with `key`.
struct ListEntry {
  absl::string_view key;                 // of a version: its position
  const ObjectRecord* object = nullptr;  // null: a folder
};

struct ListPage {
  std::vector<ListEntry> entries;  // by key; live until the next change of a table
  bool more = false;               // there are entries behind the last one
  // Of tables in a database: holds the entries, whose records have no inline values.
  std::shared_ptr<const void> storage = nullptr;
};

// The folder that a key with the prefix is in; empty: none.
absl::string_view FolderOf(absl::string_view key, const ListQuery& query);

// The entries of several tables, merged. What lies in a folder is passed over with one search a table, so
// that a page costs what it returns, times the tables at most. Tables of a database go to StoredListing.
ListPage ListObjects(const std::vector<const ObjectTable*>& tables, const ListQuery& query);

}  // namespace ballast::master
