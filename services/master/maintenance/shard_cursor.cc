// SPDX-License-Identifier: Apache-2.0
#include "services/master/maintenance/shard_cursor.h"

#include <algorithm>

#include "common/base/check.h"

namespace ballast::master {
namespace {

// Returns whether the visitor has finished the entry. Requires: visits_left > 0.
bool CountVisit(size_t cost, size_t& visits_left) {
  visits_left -= std::clamp<size_t>(cost, 1, visits_left);
  return cost != ShardCursor::kUnfinished;
}

}  // namespace

absl::Status ShardCursor::Step(const Shard& shard, size_t& visits_left, ObjectVisitor visit_object,
                               DeletedVisitor visit_deleted) {
  CHECK(!done());
  if (visits_left == 0) return absl::OkStatus();
  if (table_ == Table::kDeleted) {
    StepDeleted(shard.doomed().entries(), visits_left, visit_deleted);
    return absl::OkStatus();
  }
  return StepObjects(table_ == Table::kVersions ? shard.versions().records() : shard.objects(),
                     visits_left, visit_object);
}

void ShardCursor::SkipTable() {
  *this = ShardCursor(static_cast<Table>(static_cast<int>(table_) + 1));
}

absl::Status ShardCursor::StepObjects(const ObjectTable& table, size_t& visits_left,
                                      ObjectVisitor visit) {
  const auto visit_and_count = [&](const ObjectRecord& object) {
    if (CountVisit(visit(object), visits_left)) {
      after_.assign(object.position().data(), object.position().size());
    }
    return visits_left > 0;
  };
  absl::Status status;
  if (!table.all_inline()) status = table.TryScan("", std::string(after_), visit_and_count);
  if (visits_left > 0 || !status.ok()) SkipTable();
  return status;
}

void ShardCursor::StepDeleted(const DoomedList::Entries& entries, size_t& visits_left,
                              DeletedVisitor visit) {
  for (auto it = entries.lower_bound(next_deleted_); it != entries.end(); ++it) {
    next_deleted_ = it->first;
    if (visits_left == 0 || !CountVisit(visit(it->second), visits_left)) return;
  }
  SkipTable();
}

}  // namespace ballast::master
