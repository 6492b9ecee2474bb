// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <memory>
#include <optional>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "absl/status/statusor.h"
#include "common/base/key_ranges.h"
#include "common/store/ordered_store.h"
#include "services/master/metadata/objects/object_record.h"
#include "services/master/metadata/objects/object_table.h"

namespace ballast::master {

using TableMoments = absl::flat_hash_map<TableId, Moment>;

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
  absl::StatusOr<ListPage> ListAt(const ListQuery& query, const TableMoments& moments);

  struct Parent {
    StoredListing& listing;
    absl::string_view prefix;
    const TableMoments& moments;
    KeyRanges& hidden;  // of the parent's keys; the listing uses and extends them
    uint64_t scan;      // its number there
  };
  // The same for the objects of a fork, and those of its parent's moment whose key has no entry in the
  // fork. These keep the parent's key.
  absl::StatusOr<ListPage> ListFork(const ListQuery& query, const Parent& parent);

 private:
  struct Source {
    TableKind kind;
    std::unique_ptr<store::Cursor> cursor;
    // Of the entry at the cursor, which is of one of the tables. The moment is null at the end.
    absl::string_view position = {};
    TableId table = 0;
    const Moment* moment = nullptr;

    absl::string_view key() const {
      return kind == TableKind::kVersions ? KeyOfVersionPosition(position) : position;
    }
  };
  class ForkMerge;

  // To be called after each move of the cursor. Skips other tables.
  void Settle(Source& source);
  void Advance(Source& source);
  // The source whose entry comes next; null at the end.
  Source* Least();
  void SkipFolder(absl::string_view folder);
  void SkipVersions(absl::string_view key);
  void Seek(const ListQuery& query);
  void SetMoments(const TableMoments& moments);
  // Passes the entry at Least(). If that is its key's newest of the moment, it passes the key, and
  // returns the entry unless the moment hides it.
  absl::StatusOr<std::optional<ObjectRecord>> TakeShown(Source& least);
  absl::Status status() const;

  std::shared_ptr<store::OrderedStore> store_;  // outlives the cursors
  TableMoments tables_;
  std::vector<Source> sources_;
  ObjectCodec codec_;
};

}  // namespace ballast::master
