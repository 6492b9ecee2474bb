// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <memory>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "absl/status/statusor.h"
#include "common/store/ordered_store.h"
#include "services/master/metadata/history/as_of.h"
#include "services/master/metadata/objects/object_list.h"

namespace ballast::master {

// Lists tables of one database as they were at construction. A page reads the entries that it returns,
// with one seek for each folder, however many shards there are.
//
// Concurrency: constructed by the tables' owner. List may then run on another thread, if the store's
// cursors allow that.
class StoredListing {
 public:
  // Requires: at least one table, and all are in the same database.
  StoredListing(const std::vector<const ObjectTable*>& tables, absl::string_view prefix);

  // Requires: the prefix is that of the constructor. DATA_LOSS if the database is damaged.
  absl::StatusOr<ListPage> List(const ListQuery& query);
  // The same for the objects of a past moment, which each table has its own of. The query has an after_position
  // behind all entries of its key. It reads past all keys that the moment does not show.
  absl::StatusOr<ListPage> ListAt(const ListQuery& query,
                                  const absl::flat_hash_map<TableId, Moment>& moments);

 private:
  struct Source {
    TableKind kind;
    std::unique_ptr<store::Cursor> cursor;
    // Of the entry at the cursor, which is of one of the tables. The moment is null at the end.
    absl::string_view position = {};
    TableId table = 0;
    const Moment* moment = nullptr;
  };

  // To be called after each move of the cursor. Skips other tables.
  void Settle(Source& source);
  void Advance(Source& source);
  // The source whose entry comes next; null at the end.
  Source* Least();
  void SkipFolder(absl::string_view folder);
  void SkipVersions(absl::string_view key);
  void Seek(const ListQuery& query);

  std::shared_ptr<store::OrderedStore> store_;  // outlives the cursors
  absl::flat_hash_map<TableId, Moment> tables_;
  std::vector<Source> sources_;
  ObjectCodec codec_;
};

}  // namespace ballast::master
