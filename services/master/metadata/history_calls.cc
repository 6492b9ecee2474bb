// SPDX-License-Identifier: Apache-2.0
#include "services/master/metadata/history_calls.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <iterator>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "common/base/status_macros.h"
#include "common/routing/shard_router.h"
#include "common/types/buckets.h"
#include "common/types/limits.h"
#include "common/types/unbucketed.h"
#include "services/master/metadata/requests.h"

namespace ballast::master {
namespace {

using Readers = std::vector<std::unique_ptr<AuxiliaryTable::Reader>>;

// The first `count` records after a position, of all readers together. Each round reads a share from every reader
// that may still have one of them.
absl::StatusOr<std::map<std::string, std::string>> ReadLeast(const Readers& readers,
                                                             const std::string& after,
                                                             size_t count) {
  std::map<std::string, std::string> least;
  std::vector<std::pair<AuxiliaryTable::Reader*, std::string>> open;
  for (const auto& reader : readers) open.emplace_back(reader.get(), after);
  while (!open.empty()) {
    const size_t share = count / open.size() + 2;
    for (auto& [reader, from] : std::exchange(open, {})) {
      size_t taken = 0;
      std::string last;
      RETURN_IF_ERROR(reader->Scan(from, [&](absl::string_view position, absl::string_view value) {
        if (least.size() == count && position > least.rbegin()->first) return false;
        last = std::string(position);
        least.emplace(last, value);
        if (least.size() > count) least.erase(std::prev(least.end()));
        return ++taken < share;
      }));
      if (taken == share) open.emplace_back(reader, std::move(last));
    }
  }
  return least;
}

// The revisions that ended the periods, by shard and StateId.
struct Deletions {
  uint32_t shard_count = 0;
  std::map<std::pair<ShardId, std::string>, uint64_t> by_period;
};

absl::Status FillDeleted(absl::string_view position, absl::string_view value,
                         const Deletions& deletions, v1::DeletedEntry& entry) {
  position.remove_prefix(DeletedEntries::kRecordPrefix.size());
  const auto record = AuxiliaryTable::Parse<mlog::DeletedRecord>(value);
  ASSIGN_OR_RETURN(const ObjectRecord object,
                   DeletedEntries::EntryOf(KeyOfVersionPosition(position), record));
  FillInfo(object, *entry.mutable_object());
  entry.set_removed_unix_ms(record.removed_unix_ms());
  entry.set_cause(static_cast<v1::DeletedEntry::Cause>(record.cause()));
  entry.set_restored_generation(record.restored_generation());
  const auto deletion = deletions.by_period.find(
      {ShardOfKey(object.key(), deletions.shard_count),
       DeletedEntries::StateId(DeletedEntries::NameOf(object.key()), record.period())});
  if (deletion != deletions.by_period.end()) entry.set_deleted_revision(deletion->second);
  return absl::OkStatus();
}

void SumRetained(const MasterMachine& machine, v1::GetHistoryResponse& response) {
  machine.ForEachShard([&](const Shard& shard) {
    if (!shard.serving()) return;
    for (const auto& [id, state] : shard.deleted().states()) {
      if (!state.retained()) continue;
      response.set_retained_entries(response.retained_entries() + state.restorable());
      response.set_retained_bytes(response.retained_bytes() + state.bytes());
    }
  });
}

}  // namespace

void ReadHistory(const MasterMachine& machine, const v1::GetHistoryRequest& request,
                 uint64_t unix_ms, uint64_t default_window_ms, v1::GetHistoryResponse& response) {
  if (request.buckets().empty()) SumRetained(machine, response);
  for (const std::string& bucket : request.buckets()) {
    const UndoOwner owner = UndoOwner::Parse(bucket);
    v1::GetHistoryResponse::Bucket& sum = *response.add_buckets();
    sum.set_window_ms(default_window_ms);
    std::map<uint64_t, v1::GetHistoryResponse::SnapshotUsage> snapshots;
    machine.ForEachShard([&](const Shard& shard) {
      if (!shard.serving()) return;
      sum.set_window_ms(shard.UndoWindowOf(owner).value_or(sum.window_ms()));
      sum.set_complete_from_unix_ms(std::max(
          sum.complete_from_unix_ms(), shard.UndoCompleteFrom(owner, unix_ms, default_window_ms)));
      for (const mlog::UndoState* const state : shard.deleted().StatesOf(owner)) {
        sum.set_deleted_entries(sum.deleted_entries() + state->restorable());
        sum.set_deleted_bytes(sum.deleted_bytes() + state->bytes());
      }
      const mlog::BucketRules* const rules = shard.FindRules(bucket);
      if (rules == nullptr) return;
      for (const mlog::Snapshots::Snapshot& snapshot : rules->snapshots().snapshots()) {
        v1::GetHistoryResponse::SnapshotUsage& usage = snapshots[snapshot.id()];
        usage.set_id(snapshot.id());
        usage.set_versions(usage.versions() + snapshot.held_versions());
        usage.set_bytes(usage.bytes() + snapshot.held_bytes());
      }
    });
    for (auto& [id, usage] : snapshots) *sum.add_snapshots() = std::move(usage);
  }
}

absl::AnyInvocable<absl::Status()> PlanDeletedPage(const MasterMachine& machine,
                                                   const v1::ListDeletedRequest& request,
                                                   v1::ListDeletedResponse& response) {
  const absl::string_view bucket = DeletedEntries::NameOf(request.prefix());
  const bool any_bucket = bucket == kUnbucketed;
  Readers readers;
  Deletions deletions{machine.shard_count(), {}};
  machine.ForEachShard([&](const Shard& shard) {
    if (!shard.serving() || (!any_bucket && !shard.deleted().HasRecords(bucket))) return;
    const DeletedEntries::States& states = shard.deleted().states();
    for (auto it = any_bucket ? states.begin() : states.lower_bound(bucket);
         it != states.end() && (any_bucket || it->second.bucket() == bucket); ++it) {
      if (it->second.deleted_revision() == 0) continue;
      deletions.by_period[{shard.id(), it->first}] = it->second.deleted_revision();
    }
    readers.push_back(std::make_unique<AuxiliaryTable::Reader>(
        shard.auxiliary(), absl::StrCat(DeletedEntries::kRecordPrefix, request.prefix())));
  });
  return [readers = std::move(readers), deletions = std::move(deletions), &request,
          &response]() -> absl::Status {
    const size_t limit = request.limit() == 0 ? kListPageMax : request.limit();
    const std::string after = absl::StrCat(
        DeletedEntries::kRecordPrefix,
        VersionPosition(request.start_after(), Generation(request.after_generation())));
    ASSIGN_OR_RETURN(const auto records, ReadLeast(readers, after, limit + 1));
    size_t bytes = 0;
    for (const auto& [position, value] : records) {
      response.set_more(static_cast<size_t>(response.entries_size()) == limit ||
                        bytes > kReplyBytesTarget);
      if (response.more()) break;
      RETURN_IF_ERROR(FillDeleted(position, value, deletions, *response.add_entries()));
      bytes += response.entries().rbegin()->ByteSizeLong();
    }
    return absl::OkStatus();
  };
}

}  // namespace ballast::master
