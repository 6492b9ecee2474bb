// SPDX-License-Identifier: Apache-2.0
#include "services/master/metadata/as_of_reads.h"

#include <cstddef>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "absl/strings/match.h"
#include "common/base/status_macros.h"
#include "common/types/buckets.h"
#include "common/types/error.h"
#include "common/types/limits.h"
#include "services/master/metadata/kept_ids.h"
#include "services/master/metadata/stored_listing.h"

namespace ballast::master {
namespace {

absl::StatusOr<Moment> MomentOf(const Shard& shard, absl::string_view key, const v1::AsOf& as_of) {
  if (as_of.has_unix_ms()) return Moment{.unix_ms = as_of.unix_ms()};
  if (const mlog::BucketRules* const rules = shard.FindRules(BucketOfKey(key))) {
    for (const mlog::Snapshots::Snapshot& snapshot : rules->snapshots().snapshots()) {
      if (snapshot.id() == as_of.snapshot_id()) {
        return Moment{.last_generation = Generation(snapshot.generation())};
      }
    }
  }
  return InvalidArgument("as_of: the bucket has no such snapshot");
}

std::string PositionBehind(const std::string& key) {
  return key.empty() ? key : VersionPosition(key, Generation(0));
}

// For tables in memory, where it looks up each key that has an entry.
absl::StatusOr<ListPage> ListInMemory(const MasterMachine& machine, const ListQuery& query,
                                      const v1::AsOf& as_of) {
  const std::vector<const ObjectTable*> tables = ServedTables(machine);
  absl::string_view folder =
      absl::StartsWith(query.after, query.prefix) ? FolderOf(query.after, query) : "";
  ListPage page;
  std::string key(query.after);
  for (bool more = true; more;) {
    const std::string after = key;
    const ListPage entries =
        ListObjects(tables, {query.prefix, after, "", kListPageMax, PositionBehind(after)});
    more = entries.more;
    for (const ListEntry& entry : entries.entries) {
      if (entry.object->key() == key) continue;
      key = std::string(entry.object->key());
      if (!folder.empty() && absl::StartsWith(key, folder)) continue;
      const auto shown = FindAsOf(machine, key, std::nullopt, as_of);
      if (absl::IsNotFound(shown.status())) continue;
      RETURN_IF_ERROR(shown.status());
      page.more = page.entries.size() == query.limit;
      if (page.more) return page;
      folder = FolderOf((*shown)->key(), query);
      page.entries.push_back(folder.empty() ? ListEntry{(*shown)->key(), *shown}
                                            : ListEntry{folder});
    }
  }
  return page;
}

}  // namespace

absl::StatusOr<const ObjectRecord*> FindAsOf(const MasterMachine& machine, absl::string_view key,
                                             std::optional<uint64_t> version_id,
                                             const v1::AsOf& as_of) {
  ASSIGN_OR_RETURN(const Shard* shard, machine.Serving(machine.ShardOf(key)));
  ASSIGN_OR_RETURN(const Moment moment, MomentOf(*shard, key, as_of));
  const ObjectRecord* const entry = shard->FindEntryAt(key, moment);
  if (entry == nullptr || !moment.Shows(*entry) ||
      (version_id.has_value() && *version_id != PublicIdOf(*entry))) {
    return MakeError(v1::REASON_OBJECT_NOT_FOUND, "no such object at that moment");
  }
  return entry;
}

void PlanPrefetchAsOf(const MasterMachine& machine, absl::string_view key, const v1::AsOf& as_of,
                      std::vector<Prefetch>& plan) {
  const size_t planned = plan.size();
  machine.PlanPrefetch(key, /*version_id=*/0, plan);
  const Shard* const shard = machine.FindShard(machine.ShardOf(key));
  if (shard == nullptr) return;
  const ObjectTable& versions = shard->versions().records();
  const absl::StatusOr<Moment> moment = MomentOf(*shard, key, as_of);
  if (!moment.ok() || versions.database() == nullptr || versions.size() == 0) return;
  const ObjectRecord* const current = plan.size() == planned ? shard->objects().Find(key) : nullptr;
  if (current != nullptr && moment->Existed(*current)) return;
  Prefetch prefetch = versions.database()->PlanPrefetchAt(versions.id(), key, *moment);
  if (prefetch) plan.push_back(std::move(prefetch));
}

bool HasStoredTables(const MasterMachine& machine) {
  const std::vector<const ObjectTable*> tables = machine.ServedObjects();
  return !tables.empty() && tables.front()->database() != nullptr;
}

PageReader PlanPagesAsOf(const MasterMachine& machine, const v1::ListObjectsRequest& request) {
  if (!HasStoredTables(machine)) {
    return [&machine, &request](const std::string& after, size_t limit) {
      return ListInMemory(machine, {request.prefix(), after, request.delimiter(), limit},
                          request.as_of());
    };
  }
  absl::Status status;
  absl::flat_hash_map<TableId, Moment> moments(size_t{2} * machine.shard_count());
  machine.ForEachShard([&](const Shard& shard) {
    if (!shard.serving()) return;
    const absl::StatusOr<Moment> moment = MomentOf(shard, request.prefix(), request.as_of());
    status.Update(moment.status());
    moments[shard.objects().id()] = moments[shard.versions().records().id()] =
        moment.value_or(Moment());
  });
  return [listing = std::make_unique<StoredListing>(ServedTables(machine), request.prefix()),
          moments = std::move(moments), status,
          &request](const std::string& after, size_t limit) -> absl::StatusOr<ListPage> {
    RETURN_IF_ERROR(status);
    return listing->ListAt(
        {request.prefix(), after, request.delimiter(), limit, PositionBehind(after)}, moments);
  };
}

}  // namespace ballast::master
