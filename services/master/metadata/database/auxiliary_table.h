// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "common/store/ordered_store.h"
#include "services/master/metadata/objects/object_table.h"

namespace ballast::master {

// Eight bytes that sort as the number does.
std::string OrderedBytes(uint64_t number);
// Requires: at least eight bytes.
uint64_t ReadOrdered(absl::string_view bytes);

// The records of a shard that describe no current entry: deleted entries, events, and what is pending for other stores
// (services/master/FORMATS.md). It maps positions to values, and is stored like objects. Every
// position begins with a slash, so that TableCounts takes none for a bucket.
//
// Concurrency: none. Failure: as ObjectTable.
class AuxiliaryTable {
 public:
  using Visitor = absl::FunctionRef<bool(absl::string_view position, absl::string_view value)>;

  // `database` may be null.
  explicit AuxiliaryTable(const std::shared_ptr<ObjectDatabase>& database)
      : records_(database, TableKind::kAuxiliary) {}

  const ObjectTable& records() const { return records_; }

  // Absent if there is no such record.
  template <typename Message>
  std::optional<Message> Find(absl::string_view position) const {
    const ObjectRecord* const record = records_.Find(position);
    if (record == nullptr) return std::nullopt;
    return Parse<Message>(record->inline_data());
  }
  // Values were checked when they were imported.
  template <typename Message>
  static Message Parse(absl::string_view value) {
    Message message;
    if (!message.ParseFromArray(value.data(), static_cast<int>(value.size()))) message.Clear();
    return message;
  }

  void Put(absl::string_view position, absl::string_view value);
  // Put without a search. Requires: there is no record at the position.
  void Insert(absl::string_view position, absl::string_view value);
  bool Erase(absl::string_view position) { return records_.Erase(position); }
  // Like Scan, but `visit` may change the table.
  void Rewrite(absl::string_view prefix,
               absl::FunctionRef<void(absl::string_view position, absl::string_view value)> visit);
  void EraseAll(absl::string_view prefix);

  // As ObjectTable::Scan. `visit` must not change the table.
  void Scan(absl::string_view prefix, absl::string_view after, Visitor visit) const;
  // Whether the database holds in memory all records below the prefix, of which there are `count`.
  bool HoldsAll(absl::string_view prefix, uint64_t count) const;
  // Whether the database holds this record in memory. Requires: there is a database.
  bool Holds(absl::string_view position) const {
    return records_.database()->FindHeld(records_.id(), position) != nullptr;
  }
  // As Scan, for a prefix with `count` records. If HoldsAll, it does not search the store.
  void ScanCounted(absl::string_view prefix, uint64_t count, absl::string_view after,
                   Visitor visit) const;

  // Reads the records below a prefix. Those of a database are read as they were at construction, from any one
  // thread; a table in memory must not change meanwhile. It is not for events, which the database may hold.
  class Reader {
   public:
    Reader(const AuxiliaryTable& table, std::string prefix);
    // DATA_LOSS if the database is damaged.
    absl::Status Scan(absl::string_view after, Visitor visit);

   private:
    const AuxiliaryTable& table_;  // only used without a cursor
    const TableId id_;
    const std::string prefix_;
    std::shared_ptr<store::OrderedStore> store_;  // outlives the cursor
    std::unique_ptr<store::Cursor> cursor_;
  };

 private:
  friend class Shard;  // for checkpoints

  ObjectTable records_;
};

}  // namespace ballast::master
