// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/container/node_hash_map.h"
#include "absl/functional/any_invocable.h"
#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "common/store/ordered_store.h"
#include "common/types/ids.h"
#include "services/master/metadata/as_of.h"
#include "services/master/metadata/database_keys.h"
#include "services/master/metadata/object_codec.h"
#include "services/master/metadata/table_counts.h"

namespace ballast::master {

// Loads data into the store's cache, from any thread. Blocks; DATA_LOSS if the data is damaged.
using Prefetch = absl::AnyInvocable<absl::Status()>;

// Ends the process unless `status` is OK: a member that cannot read its state cannot apply a command.
void CheckReadable(const absl::Status& status);
// `handler` runs before that for DATA_LOSS, on the same thread, and need not return. Set it before
// any master starts.
void SetUnreadableHandler(void (*handler)(const absl::Status&));

// What a checkpoint records of a shard's table.
struct StoredTable {
  TableId id = 0;
  TableCounts counts;
};

// The records of all tables of a master, in an OrderedStore. ObjectTable is its interface.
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

  // --- records ---
  // Null if there is none. Valid until that position changes or TrimCache is called.
  const ObjectRecord* Find(TableId table, absl::string_view position);
  // Null if Find would not wait for a disk.
  Prefetch PlanPrefetch(TableId table, absl::string_view position);
  // Takes a record out of the cache, before it is replaced or erased.
  std::optional<ObjectRecord> Take(TableId table, absl::string_view position);
  void Write(TableId table, const ObjectRecord& record);
  void Erase(TableId table, absl::string_view position);
  // As ObjectTable::Scan.
  absl::Status Scan(TableId table, absl::string_view prefix, absl::string_view after,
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

 private:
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

  std::shared_ptr<store::OrderedStore> store_;
  ObjectCodec codec_;
  uint32_t tables_created_ = 0;
  std::set<TableId> tables_;  // all that may have records
  std::map<ShardId, std::vector<StoredTable>> unclaimed_;
  std::deque<TableId> dropped_;
  std::string swept_;  // of the first of them: no record is before this position
  // By RecordKey; also what was found to be absent.
  absl::node_hash_map<std::string, std::optional<ObjectRecord>> cache_;
  size_t cache_bytes_ = 0;  // at most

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
