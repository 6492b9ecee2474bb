// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "services/master/metadata/shard/shard.h"

namespace ballast::master {

// A walk over the objects, versions and deleted entries of a shard in bounded steps, for those who examine their
// chunks. The shard may change between steps: an entry that moves to a later table may be seen twice, and a new
// one is seen or not.
//
// Pure; not thread-safe.
class ShardCursor {
 public:
  // In the order in which entries move, so that none is missed.
  enum class Table { kObjects, kVersions, kDeleted, kEnd };

  // A visitor returns its cost in visits, where 0 counts as 1. This cost ends the step, and the next one begins
  // with the same entry.
  static constexpr size_t kUnfinished = SIZE_MAX;
  using ObjectVisitor = absl::FunctionRef<size_t(const ObjectRecord&)>;
  using DeletedVisitor = absl::FunctionRef<size_t(const DoomedEntry&)>;

  ShardCursor() = default;
  explicit ShardCursor(Table first) : table_(first) {}

  Table table() const { return table_; }
  bool done() const { return table_ == Table::kEnd; }

  // Continues until the table or `visits_left` is at its end. A table that has only inline objects is not read.
  // Deleted entries include those that cannot be restored. An error means that the database is damaged, and the rest
  // of the table has been skipped. Requires: !done().
  absl::Status Step(const Shard& shard, size_t& visits_left, ObjectVisitor visit_object,
                    DeletedVisitor visit_deleted);
  // Requires: !done().
  void SkipTable();

 private:
  absl::Status StepObjects(const ObjectTable& table, size_t& visits_left, ObjectVisitor visit);
  void StepDeleted(const DoomedList::Entries& entries, size_t& visits_left, DeletedVisitor visit);

  Table table_ = Table::kObjects;
  std::string after_;  // the position of the last finished record of the table
  DoomedList::Position next_deleted_;
};

}  // namespace ballast::master
