// SPDX-License-Identifier: Apache-2.0
#include "services/master/metadata/history/fork_reads.h"

#include <algorithm>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "common/base/status_macros.h"
#include "common/types/error.h"
#include "common/types/limits.h"
#include "common/types/objects/buckets.h"
#include "common/types/objects/forks.h"
#include "services/master/metadata/database/stored_listing.h"
#include "services/master/metadata/history/as_of_reads.h"

namespace ballast::master {
namespace {

constexpr size_t kForksWithRangesMax = 16;

v1::ForkSource SourceOfFork(const mlog::Fork& fork) {
  v1::ForkSource source;
  source.set_parent(fork.parent());
  source.set_snapshot_id(fork.snapshot_id());
  return source;
}

v1::AsOf AsOfSnapshot(uint64_t id) {
  v1::AsOf as_of;
  as_of.set_snapshot_id(id);
  return as_of;
}

}  // namespace

std::optional<v1::ForkSource> ForkSourceOf(const MasterMachine& machine, absl::string_view key) {
  const mlog::Fork* fork = nullptr;
  machine.ForEachShard([&](const Shard& shard) {
    if (fork == nullptr && shard.serving()) fork = shard.ForkOf(key);
  });
  return fork == nullptr ? std::nullopt : std::optional(SourceOfFork(*fork));
}

absl::Status InheritedError(const v1::ForkSource& source, uint64_t noncurrent_unix_ms) {
  v1::ErrorDetail detail;
  detail.set_reason(v1::REASON_INHERITED);
  *detail.mutable_fork() = source;
  detail.set_noncurrent_unix_ms(noncurrent_unix_ms);
  return MakeError(detail, absl::StrCat("the bucket is a fork of '", source.parent(),
                                        "', and this client does not read what it inherits"));
}

absl::StatusOr<FoundVersion> FindOwnOrInherited(const MasterMachine& machine, absl::string_view key,
                                                std::optional<uint64_t> version_id) {
  ASSIGN_OR_RETURN(const Shard* shard, machine.Serving(machine.ShardOf(key)));
  const mlog::Fork* const fork = version_id.value_or(0) == 0 ? shard->ForkOf(key) : nullptr;
  const std::string parent_key = fork == nullptr ? "" : KeyInBucket(key, fork->parent());
  if (fork == nullptr || parent_key.size() > kKeyBytesMax ||
      (version_id.has_value() ? shard->FindEntry(key, version_id)
                              : shard->FindEntryAt(key, Moment())) != nullptr) {
    ASSIGN_OR_RETURN(const ObjectRecord* own, machine.FindVersion(key, version_id));
    return FoundVersion{own};
  }
  FoundVersion found{.source = SourceOfFork(*fork)};
  if (version_id.has_value()) found.noncurrent_unix_ms = shard->OldestEntryOf(key).modified_unix_ms;
  const Shard* const of_parent = machine.FindShard(machine.ShardOf(parent_key));
  if (of_parent == nullptr || !of_parent->serving())
    return InheritedError(*found.source, found.noncurrent_unix_ms);
  ASSIGN_OR_RETURN(found.record,
                   FindAsOf(machine, parent_key, std::nullopt, AsOfSnapshot(fork->snapshot_id())));
  return found;
}

void PlanInheritedPrefetch(const MasterMachine& machine, absl::string_view key,
                           std::vector<Prefetch>& plan) {
  const Shard* const shard = machine.FindShard(machine.ShardOf(key));
  const mlog::Fork* const fork = shard == nullptr ? nullptr : shard->ForkOf(key);
  if (fork == nullptr) return;
  PlanPrefetchAsOf(machine, KeyInBucket(key, fork->parent()), AsOfSnapshot(fork->snapshot_id()),
                   plan);
  const ObjectTable& own = shard->versions().records();
  if (own.database() == nullptr || own.size() == 0) return;
  if (Prefetch newest = own.database()->PlanPrefetchAt(own.id(), key, Moment()))
    plan.push_back(std::move(newest));
}

absl::StatusOr<PageReader> ForkListings::Plan(const MasterMachine& machine,
                                              const v1::ForkSource& source,
                                              const v1::ListObjectsRequest& request) {
  uint32_t shards = 0;
  uint64_t uncoverings = 0;
  machine.ForEachShard([&](const Shard& shard) {
    const mlog::Fork* const fork = shard.serving() ? shard.ForkOf(request.prefix()) : nullptr;
    if (fork == nullptr) return;
    ++shards;
    uncoverings += fork->uncoverings();
  });
  if (shards != machine.shard_count() || !HasStoredTables(machine)) return InheritedError(source);

  Hidden& hidden = by_snapshot_[source.snapshot_id()];
  if (hidden.ranges == nullptr || hidden.uncoverings != uncoverings)
    hidden = {uncoverings, std::make_shared<KeyRanges>()};
  hidden.last_use = ++uses_;
  std::shared_ptr<KeyRanges> ranges = hidden.ranges;
  if (by_snapshot_.size() > kForksWithRangesMax) {
    by_snapshot_.erase(std::ranges::min_element(
        by_snapshot_, {}, [](const auto& one) { return one.second.last_use; }));
  }

  const std::string prefix = KeyInBucket(request.prefix(), source.parent());
  ASSIGN_OR_RETURN(auto moments, MomentsOf(machine, prefix, AsOfSnapshot(source.snapshot_id())));
  const std::vector<const ObjectTable*> tables = ServedTables(machine);
  return [own = std::make_unique<StoredListing>(tables, request.prefix()),
          parent = std::make_unique<StoredListing>(tables, prefix), prefix,
          moments = std::move(moments), ranges = std::move(ranges), scan = uses_,
          &request](const std::string& after, size_t limit) {
    return own->ListFork({request.prefix(), after, request.delimiter(), limit},
                         {*parent, prefix, moments, *ranges, scan});
  };
}

}  // namespace ballast::master
