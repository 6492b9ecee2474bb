// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "absl/container/node_hash_map.h"
#include "absl/functional/any_invocable.h"
#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/string_view.h"
#include "common/base/varint_codec.h"
#include "common/store/ordered_store.h"
#include "common/types/ids.h"
#include "services/master/metadata/objects/object_record.h"

namespace ballast::master {

// The keys of the metadata database (services/master/FORMATS.md).

enum class TableKind : uint32_t { kObjects, kVersions, kNullVersions, kReceived, kAuxiliary };
inline constexpr uint32_t kTableKinds = 4;  // for each value of the highest bit

// Identifies the records of one table. Never reused. 0: none.
using TableId = uint32_t;
inline constexpr TableId kLaterKindsBit = TableId{1} << 31;

inline TableId MakeTableId(uint32_t number, TableKind kind) {
  const auto index = static_cast<uint32_t>(kind);
  return (index >= kTableKinds ? kLaterKindsBit : 0) + number * kTableKinds + index % kTableKinds;
}
inline uint32_t NumberOf(TableId table) { return (table & ~kLaterKindsBit) / kTableKinds; }
inline TableKind KindOf(TableId table) {
  return static_cast<TableKind>(table % kTableKinds + (table >= kLaterKindsBit ? kTableKinds : 0));
}
inline bool IsListed(TableKind kind) { return kind <= TableKind::kVersions; }

inline std::string TableIdBytes(TableId table) {
  return {static_cast<char>(table >> 24), static_cast<char>(table >> 16),
          static_cast<char>(table >> 8), static_cast<char>(table)};
}

inline TableId ReadTableId(absl::string_view bytes) {
  TableId table = 0;
  for (const char byte : bytes.substr(0, 4)) table = table << 8 | static_cast<uint8_t>(byte);
  return table;
}

// Records are ordered by table, so that a shard is exported sequentially.
inline std::string RecordKey(TableId table, absl::string_view position) {
  return absl::StrCat("r", TableIdBytes(table), position);
}
inline absl::string_view PositionOfRecordKey(absl::string_view key) { return key.substr(5); }

// Listing entries are ordered by position across all shards, so that a page is one scan.
inline std::string ListingPrefix(TableKind kind, absl::string_view start) {
  return absl::StrCat(kind == TableKind::kObjects ? "l" : "m", start);
}
inline std::string ListingKey(TableId table, absl::string_view position) {
  return ListingPrefix(KindOf(table), position) + '\0' + TableIdBytes(table);
}
inline absl::string_view PositionOfListingKey(absl::string_view key) {
  return key.substr(1, key.size() - 6);
}
inline TableId TableOfListingKey(absl::string_view key) {
  return ReadTableId(key.substr(key.size() - 4));
}

// Of a position in an auxiliary table: "/t" or "/n", a number, and a letter.
inline constexpr size_t kTargetKindBytes = 11;

// As store::RunOfKey. The records of a table are a run. In an auxiliary table, each kind of position is
// one, since the queues among them only grow at their ends.
inline std::optional<uint32_t> RunOfDatabaseKey(absl::string_view key) {
  if (key.size() < 5 || key.front() != 'r') return std::nullopt;
  uint32_t run = ReadTableId(key.substr(1));
  if (KindOf(run) != TableKind::kAuxiliary) return run;
  const absl::string_view position = PositionOfRecordKey(key);
  const bool of_target = absl::StartsWith(position, "/t") || absl::StartsWith(position, "/n");
  for (const char byte : position.substr(0, of_target ? kTargetKindBytes : 2)) {
    run = run * 1031 + static_cast<uint8_t>(byte);
  }
  return run;
}

// The least key after all that start with `prefix`, which has a byte other than 0xFF.
inline std::string EndOfPrefix(std::string prefix) {
  while (prefix.back() == '\xff') prefix.pop_back();
  prefix.back() = static_cast<char>(static_cast<uint8_t>(prefix.back()) + 1);
  return prefix;
}

// What a table holds of one bucket.
struct TableUsage {
  uint64_t records = 0;  // with the markers
  uint64_t markers = 0;
  uint64_t bytes = 0;
};

// Sums over the records of a table, which stay in memory wherever the records are.
struct TableCounts {
  // `change` is 1 or -1.
  void Add(const ObjectRecord& record, int change);

  void Write(VarintWriter& out) const;
  static TableCounts Read(VarintReader& in);

  uint64_t records = 0;
  // Objects that are not inline; no count is 0.
  std::map<ReplicaRule, uint64_t> chunked;
  absl::flat_hash_map<std::string, TableUsage> usage;  // by bucket; none is empty
  TableUsage bucketed;                                 // the sum of `usage`
  // The parts of the bytes in `usage` that are not STANDARD; none is 0.
  std::map<std::pair<std::string, StorageClass>, uint64_t> class_bytes;
};

// Loads data into the store's cache, from any thread. Blocks; DATA_LOSS if the data is damaged.
using Prefetch = absl::AnyInvocable<absl::Status()>;

// Ends the process unless `status` is OK: a member that cannot read its state cannot apply a command.
void CheckReadable(const absl::Status& status);
// `handler` runs before that for DATA_LOSS, on the same thread, and need not return. Set it before
// any master starts.
void SetUnreadableHandler(void (*handler)(const absl::Status&));

struct PositionOrder {
  using is_transparent = void;
  bool operator()(const ObjectRecord& a, const ObjectRecord& b) const {
    return a.position() < b.position();
  }
  bool operator()(const ObjectRecord& a, absl::string_view b) const { return a.position() < b; }
  bool operator()(absl::string_view a, const ObjectRecord& b) const { return a < b.position(); }
};

// What a checkpoint records of a shard's table.
struct StoredTable {
  TableId id = 0;
  TableCounts counts;
};

// Of a shard whose objects or versions a salvage could not rebuild exactly.
struct EntryLosses {
  bool may_be_outdated = false;  // entries were kept that the damaged blocks may have changed
  // Those of them that have chunks. They are not in the database, since the chunks may be gone.
  std::vector<ObjectRecord> withheld;
};

// The records of all tables of a master, in an OrderedStore. ObjectTable is its interface.
//
// Most records of events are erased within a second. So new ones are *held* in memory, and only those that
// remain at a checkpoint, a snapshot or a salvage are written to the store. Readers of store() miss held records.
//
// Concurrency: none. Failure: methods that return no status use CheckReadable.
class ObjectDatabase {
 public:
  // An empty one, or that of a checkpoint's catalog image.
  static absl::StatusOr<std::shared_ptr<ObjectDatabase>> Open(
      const store::StoreOpener& opener, const std::shared_ptr<store::TableDirectory>& directory,
      std::optional<absl::string_view> image);

  const std::shared_ptr<store::OrderedStore>& store() const { return store_; }

  // --- tables ---
  TableId CreateTable(TableKind kind);
  // Sweep removes its records.
  void DropTable(TableId table);
  // The tables that the checkpoint has for a shard, once. The caller drops them in the end.
  std::vector<StoredTable> ClaimTables(ShardId shard);
  // Removes up to `records` of dropped tables. True if there may be more.
  bool Sweep(size_t records);
  // Finds the records for the next Sweep, so that it does not wait for a disk. Null if there are none.
  store::BlockingRead PlanSweep(size_t records);

  // --- records ---
  // Null if there is none. Valid until that position changes or TrimCache is called.
  const ObjectRecord* Find(TableId table, absl::string_view position);
  // Null if Find would not wait for a disk.
  Prefetch PlanPrefetch(TableId table, absl::string_view position);
  // Takes a record out of the cache, before it is replaced or erased.
  std::optional<ObjectRecord> Take(TableId table, absl::string_view position);
  void Write(TableId table, ObjectRecord record);
  // As Write, but it may hold the record. Requires: there is none at its position.
  void Insert(TableId table, ObjectRecord record);
  void Erase(TableId table, absl::string_view position);
  // As Find, but only of the held records.
  const ObjectRecord* FindHeld(TableId table, absl::string_view position) const;
  // The number of held records whose position starts with `prefix`, which has kTargetKindBytes.
  uint64_t CountHeld(TableId table, absl::string_view prefix) const;
  // A table's records at one moment. Until it is read, it costs no memory, and only delays the
  // removal of replaced records from the disk.
  struct Snapshot {
    std::shared_ptr<store::OrderedStore> store;  // outlives the cursor
    std::unique_ptr<store::Cursor> cursor;
  };
  // Of the present, or of the moment of `earlier` unless a salvage has replaced its store.
  Snapshot TakeSnapshot(TableId table, const Snapshot* earlier = nullptr);
  // As ObjectTable::Scan. `earlier` is as above, and requires an empty prefix.
  absl::Status Scan(TableId table, absl::string_view prefix, absl::string_view after,
                    absl::FunctionRef<bool(const ObjectRecord&)> fn,
                    const Snapshot* earlier = nullptr);
  // The same, but only of the held records.
  void ScanHeld(TableId table, absl::string_view prefix, absl::string_view after,
                absl::FunctionRef<bool(const ObjectRecord&)> fn);
  // As Find, for the newest entry of `key` in a table of versions that existed at the moment.
  const ObjectRecord* FindAt(TableId table, absl::string_view key, const Moment& moment);
  // Null if FindAt would not wait for a disk.
  Prefetch PlanPrefetchAt(TableId table, absl::string_view key, const Moment& moment);
  // Empties the cache of Find if it is large.
  void TrimCache();

  // --- checkpoints ---
  struct OwnedTable {
    ShardId shard;
    TableId id = 0;
    const TableCounts* counts = nullptr;
  };
  // The catalog of the result is the image for Open. Tables other than `owned` are dropped there.
  store::CheckpointWriter BeginCheckpoint(const std::vector<OwnedTable>& owned);
  bool WantsCheckpoint() const { return salvage_unsaved_ || store_->WantsCheckpoint(); }
  // The cost of replaying what changed since the last one was begun: a Write counts as one, and an
  // Erase as several, because its replay reads a table. The four held records of an event count as one.
  uint64_t changes() const { return changes_ + held_changes_ / 4; }

  // --- damage ---
  // The records whose inline value is lost: the version id, by RecordKey.
  using LostValues = std::map<std::string, uint64_t>;
  const LostValues& lost_values() const { return lost_values_; }
  // `handler` runs when a read meets damage, and may call Salvage. The read then continues.
  void SetDamageHandler(std::function<void()> handler) { on_damage_ = std::move(handler); }
  // Replaces the store, if it is damaged, by what can be read or rebuilt. Records stay valid, and an
  // error changes nothing. DATA_LOSS: another attempt would fail too.
  absl::Status Salvage(const std::vector<OwnedTable>& owned, uint64_t unix_ms);
  // How often the store was replaced, and how often as of the last Settle.
  uint64_t salvages() const { return salvages_; }
  uint64_t settled_salvages() const { return settled_salvages_; }
  // How often Salvage has succeeded, also by finding no damage: a compaction may have replaced its table.
  uint64_t recoveries() const { return recoveries_; }
  // Ends the life of records, and returns the auxiliary tables that have lost some since the last call.
  std::set<TableId> Settle();
  // Whether a command of this time may have found a record in the table that has been lost since. If
  // so, its outcome now does not follow from the log, and a checkpoint is wanted.
  bool PrecedesLoss(TableId auxiliary, uint64_t unix_ms);
  // The same for an object.
  bool PrecedesLoss(TableId objects, absl::string_view key, uint64_t unix_ms);
  // Since the last call. These shards are inconsistent until Shard::ReconcileEntries.
  std::map<ShardId, EntryLosses> TakeEntryLosses() { return std::exchange(entry_losses_, {}); }

 private:
  // Repeats `read` if it meets damage and the store is replaced.
  absl::Status ReadStore(absl::FunctionRef<absl::Status(store::OrderedStore&)> read);
  ObjectDatabase() = default;
  // Returns the catalog of the store.
  absl::StatusOr<absl::string_view> Restore(absl::string_view image);
  std::optional<ObjectRecord>& Cache(TableId table, const std::string& key,
                                     std::optional<absl::string_view> value);
  std::optional<ObjectRecord>& Load(TableId table, absl::string_view position);
  // Sets `found_` to the result of that search, unless it would wait for a disk.
  bool SearchCached(TableId table, absl::string_view key, const Moment& moment);
  // The record at the cursor, or null if it is at its end.
  const ObjectRecord* CacheAt(TableId table, const store::Cursor& cursor);
  void EndSearches();
  // Visits the held records from the RecordKey `from` to before `end`, and advances `from` past each.
  // Returns whether `fn` wants more.
  bool VisitHeld(TableId table, std::string& from, absl::string_view end,
                 absl::FunctionRef<bool(const ObjectRecord&)> fn);
  // Replaces the held record at its position, if there is one.
  void Hold(TableId table, ObjectRecord record);
  // False if no record is held at the position.
  bool EraseHeld(TableId table, absl::string_view position);
  // Ends the holding of the table's records, and writes them to the store.
  void ReleaseHeld(TableId table);
  void ReleaseAllHeld();

  std::shared_ptr<store::OrderedStore> store_;
  ObjectCodec codec_;
  uint32_t tables_created_ = 0;
  uint64_t changes_ = 0;
  uint64_t held_changes_ = 0;
  std::set<TableId> tables_;  // all that may have records
  std::map<ShardId, std::vector<StoredTable>> unclaimed_;
  std::deque<TableId> dropped_;
  std::string swept_;             // of the first of them: no record is before this position
  std::vector<TableId> unswept_;  // dropped, but damaged
  struct SweepBatch {
    std::string from;  // a RecordKey; empty: there is no batch
    uint64_t salvages = 0;
    std::vector<std::string> positions = {};
    bool more = false;
    bool failed = false;
  };
  std::shared_ptr<SweepBatch> sweep_batch_ = std::make_shared<SweepBatch>();
  // By RecordKey; also what was found to be absent.
  absl::node_hash_map<std::string, std::optional<ObjectRecord>> cache_;
  size_t cache_bytes_ = 0;  // at most
  // Of the latest Write, which an event describes next. Caching every record would displace those
  // that are read.
  std::optional<std::pair<TableId, ObjectRecord>> written_;
  // The store has none of these records, and the cache may say that they are absent.
  struct Held {
    std::set<ObjectRecord, PositionOrder> records;
    std::map<std::string, uint64_t, std::less<>> counts;  // by the first kTargetKindBytes
  };
  std::map<TableId, Held> held_;
  size_t held_bytes_ = 0;
  std::deque<Held> released_;  // may be in use until TrimCache

  LostValues lost_values_;
  std::function<void()> on_damage_;
  uint64_t salvages_ = 0;
  uint64_t settled_salvages_ = 0;
  uint64_t recoveries_ = 0;
  bool salvage_unsaved_ = false;
  std::set<TableId> unsettled_;
  std::map<TableId, uint64_t> loss_unix_ms_;
  std::map<ShardId, EntryLosses> entry_losses_;
  std::vector<store::Gap> gaps_;  // without their bytes

  // Both are kept until the next change or sweep, since a new cursor costs as much as a search.
  struct Found {
    TableId table = 0;
    std::string key;
    Moment moment;
    const ObjectRecord* entry = nullptr;
  };
  Found found_;
  std::unique_ptr<store::Cursor> search_;
};

}  // namespace ballast::master
