// SPDX-License-Identifier: Apache-2.0
#include "services/master/metadata/history/as_of_reads.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "absl/container/flat_hash_map.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "common/base/status_macros.h"
#include "common/routing/shard_router.h"
#include "common/types/error.h"
#include "common/types/limits.h"
#include "common/types/objects/buckets.h"
#include "common/types/objects/forks.h"
#include "common/types/objects/key.h"
#include "services/master/metadata/objects/version_commands.h"
#include "services/master/metadata/requests.h"

namespace ballast::master {
namespace {

absl::StatusOr<Moment> MomentOf(const Shard& shard, absl::string_view key, const v1::AsOf& as_of) {
  const mlog::BucketRules* const rules = shard.FindRules(BucketOfKey(key));
  if (rules != nullptr && rules->has_fork()) return InvalidArgument("as_of: the bucket is a fork");
  if (as_of.has_unix_ms()) return Moment{.unix_ms = as_of.unix_ms()};
  if (const auto* const snapshot = FindSnapshot(rules, as_of.snapshot_id()))
    return master::MomentOf(*snapshot);
  return InvalidArgument("as_of: the bucket has no such snapshot");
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
  machine.ForEachServedShard([&](const Shard& shard) {
    for (const auto& [id, state] : shard.deleted().states()) {
      if (!state.retained()) continue;
      response.set_retained_entries(response.retained_entries() + state.restorable());
      response.set_retained_bytes(response.retained_bytes() + state.bytes());
    }
  });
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

absl::StatusOr<TableMoments> MomentsOf(const MasterMachine& machine, absl::string_view prefix,
                                       const v1::AsOf& as_of) {
  absl::Status status;
  TableMoments moments(size_t{2} * machine.shard_count());
  machine.ForEachServedShard([&](const Shard& shard) {
    const absl::StatusOr<Moment> moment = MomentOf(shard, prefix, as_of);
    status.Update(moment.status());
    moments[shard.objects().id()] = moments[shard.versions().records().id()] =
        moment.value_or(Moment());
  });
  RETURN_IF_ERROR(status);
  return moments;
}

PageReader PlanPagesAsOf(const MasterMachine& machine, const v1::ListObjectsRequest& request) {
  if (!HasStoredTables(machine)) {
    return [&machine, &request](const std::string& after, size_t limit) {
      return ListInMemory(machine, {request.prefix(), after, request.delimiter(), limit},
                          request.as_of());
    };
  }
  return [listing = std::make_unique<StoredListing>(ServedTables(machine), request.prefix()),
          moments = MomentsOf(machine, request.prefix(), request.as_of()),
          &request](const std::string& after, size_t limit) -> absl::StatusOr<ListPage> {
    RETURN_IF_ERROR(moments.status());
    return listing->ListAt(
        {request.prefix(), after, request.delimiter(), limit, PositionBehind(after)}, *moments);
  };
}

void ReadHistory(const MasterMachine& machine, const v1::GetHistoryRequest& request,
                 uint64_t unix_ms, uint64_t default_window_ms, v1::GetHistoryResponse& response) {
  if (request.buckets().empty()) SumRetained(machine, response);
  std::vector<UndoOwner> owners;
  for (const std::string& bucket : request.buckets()) {
    owners.push_back(UndoOwner::Parse(bucket));
    response.add_buckets()->set_window_ms(default_window_ms);
  }
  std::vector<std::map<uint64_t, v1::GetHistoryResponse::SnapshotUsage>> snapshots(owners.size());
  machine.ForEachServedShard([&](const Shard& shard) {
    const DeletedEntries::States& states = shard.deleted().states();
    // It is the same for all buckets of which the shard has neither rules nor deleted entries.
    std::optional<uint64_t> plain_from;
    for (int i = 0; i < request.buckets_size(); ++i) {
      const UndoOwner owner = owners[i];
      v1::GetHistoryResponse::Bucket& sum = *response.mutable_buckets(i);
      const mlog::BucketRules* const rules = shard.FindRules(owner.bucket);
      const auto first = states.lower_bound(owner.bucket);
      const bool is_plain =
          rules == nullptr && (first == states.end() || first->second.bucket() != owner.bucket);
      const uint64_t from = is_plain && plain_from.has_value()
                                ? *plain_from
                                : shard.UndoCompleteFrom(owner, unix_ms, default_window_ms);
      sum.set_complete_from_unix_ms(std::max(sum.complete_from_unix_ms(), from));
      if (is_plain) {
        plain_from = from;
        continue;
      }
      sum.set_window_ms(shard.UndoWindowOf(owner).value_or(sum.window_ms()));
      for (const mlog::UndoState* const state : shard.deleted().StatesOf(owner)) {
        sum.set_deleted_entries(sum.deleted_entries() + state->restorable());
        sum.set_deleted_bytes(sum.deleted_bytes() + state->bytes());
      }
      if (rules == nullptr || owner.bucket != request.buckets(i)) continue;
      for (const mlog::Snapshots::Snapshot& snapshot : rules->snapshots().snapshots()) {
        v1::GetHistoryResponse::SnapshotUsage& usage = snapshots[i][snapshot.id()];
        usage.set_id(snapshot.id());
        usage.set_versions(usage.versions() + snapshot.held_versions());
        usage.set_bytes(usage.bytes() + snapshot.held_bytes());
      }
    }
  });
  for (int i = 0; i < request.buckets_size(); ++i) {
    for (auto& [id, usage] : snapshots[i]) *response.mutable_buckets(i)->add_snapshots() = usage;
  }
}

absl::AnyInvocable<absl::Status()> PlanDeletedPage(const MasterMachine& machine,
                                                   const v1::ListDeletedRequest& request,
                                                   v1::ListDeletedResponse& response) {
  const absl::string_view bucket = DeletedEntries::NameOf(request.prefix());
  const bool any_bucket = bucket == kUnbucketed;
  Readers readers;
  Deletions deletions{machine.shard_count(), {}};
  machine.ForEachServedShard([&](const Shard& shard) {
    if (!any_bucket && !shard.deleted().HasRecords(bucket)) return;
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

std::optional<v1::ForkSource> ForkSourceOf(const MasterMachine& machine, absl::string_view key) {
  const mlog::Fork* fork = nullptr;
  machine.ForEachServedShard([&](const Shard& shard) {
    if (fork == nullptr) fork = shard.ForkOf(key);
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
  machine.ForEachServedShard([&](const Shard& shard) {
    const mlog::Fork* const fork = shard.ForkOf(request.prefix());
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

namespace {

// Whether the key is listed by itself, not as part of a common prefix.
bool IsListed(absl::string_view key, const v1::ListVersionsRequest& request) {
  return absl::StartsWith(key, request.prefix()) &&
         (request.delimiter().empty() ||
          !absl::StrContains(key.substr(request.prefix().size()), request.delimiter()));
}

// The entries of start_after with a lower generation than this are still to be listed.
Generation ResumeBelow(const Shard* shard, const v1::ListVersionsRequest& request) {
  if (!request.has_after_version_id() || shard == nullptr) return Generation(0);
  const uint64_t id = request.after_version_id();
  if (!IsIndexedId(id)) return Generation(id);
  const ObjectRecord* const entry = shard->FindEntry(request.start_after(), id);
  return entry != nullptr ? entry->generation() : Generation(UINT64_MAX);
}

// Where a page starts within the entries of start_after.
struct Start {
  std::string position;
  // An older version becomes the object when the newer ones are deleted between two pages.
  const ObjectRecord* object = nullptr;
};

Start StartOf(const MasterMachine& machine, const v1::ListVersionsRequest& request) {
  const std::string& key = request.start_after();
  if (key.empty()) return {};
  const Shard* const shard = machine.Serving(machine.ShardOf(key)).value_or(nullptr);
  const Generation below = ResumeBelow(shard, request);
  const ObjectRecord* const object = shard == nullptr ? nullptr : shard->objects().Find(key);
  const bool pending = object != nullptr && object->generation() < below && IsListed(key, request);
  return {VersionPosition(key, below), pending ? object : nullptr};
}

void Prepend(const ObjectRecord& object, size_t limit, ListPage& page) {
  page.entries.insert(page.entries.begin(), {object.position(), &object});
  if (page.entries.size() > limit) {
    page.entries.pop_back();
    page.more = true;
  }
}

void AddRecordTotals(const Shard& shard, v1::UsageTotals& totals) {
  const absl::string_view reserved = BucketOfKey(kReservedPrefix);
  const TableCounts& objects = shard.objects().counts();
  const TableUsage own = shard.objects().UsageOf(reserved);
  const TableUsage versions = shard.versions().records().counts().bucketed;
  v1::BucketUsage& sum = *totals.mutable_usage();
  sum.set_objects(sum.objects() + objects.records - own.records);
  sum.set_object_bytes(sum.object_bytes() + objects.bucketed.bytes - own.bytes);
  sum.set_noncurrent_versions(sum.noncurrent_versions() + versions.records - versions.markers);
  sum.set_noncurrent_bytes(sum.noncurrent_bytes() + versions.bytes);
  sum.set_delete_markers(sum.delete_markers() + versions.markers);
  totals.set_unsized_objects(totals.unsized_objects() + objects.records - objects.bucketed.records);
  totals.set_record_bytes(totals.record_bytes() + own.bytes);
  for (const auto& [id, state] : shard.deleted().states()) {
    if (state.bucket() == reserved) {
      totals.set_record_bytes(totals.record_bytes() + state.bytes());
    } else {
      totals.set_undo_objects(totals.undo_objects() + state.restorable());
      totals.set_undo_bytes(totals.undo_bytes() + state.bytes());
    }
  }
}

// What is left of the entry whose removal has begun, which is the first.
uint64_t PartlyRemovedBytes(const Shard& shard) {
  const DoomedList::Entries& entries = shard.doomed().entries();
  if (entries.empty() || !entries.begin()->second.removing) return 0;
  uint64_t bytes = 0;
  const auto add = [&](uint64_t sequence, const ChunkRecord& record) {
    bytes += shard.chunks().ContentOf(sequence, record).length_bytes;
  };
  for (const Run& run : entries.begin()->second.chunks) {
    shard.chunks().ForEachWhole(run.first, run.end(), add);
  }
  return bytes;
}

void AddChunkTotals(const Shard& shard, v1::UsageTotals& totals) {
  v1::BucketUsage& sum = *totals.mutable_usage();
  sum.set_uploads(sum.uploads() + shard.drafts().upload_count());
  sum.set_upload_bytes(sum.upload_bytes() + shard.drafts().prefix_bytes());
  const ChunkTable& chunks = shard.chunks();
  totals.set_expiring_bytes(totals.expiring_bytes() + shard.doomed().expiring_bytes() +
                            PartlyRemovedBytes(shard));
  totals.set_chunk_content_bytes(totals.chunk_content_bytes() + chunks.content_bytes());
  totals.set_compression_saved_bytes(totals.compression_saved_bytes() +
                                     chunks.compression_saved_bytes());
  totals.set_dead_member_bytes(totals.dead_member_bytes() + chunks.bundles().counts().dead_bytes);
}

}  // namespace

std::vector<const ObjectTable*> ServedTables(const MasterMachine& machine) {
  std::vector<const ObjectTable*> tables;
  machine.ForEachServedShard([&](const Shard& shard) {
    tables.push_back(&shard.objects());
    if (shard.versions().records().size() > 0) tables.push_back(&shard.versions().records());
  });
  return tables;
}

ListPage ListVersions(const MasterMachine& machine, const v1::ListVersionsRequest& request,
                      size_t limit) {
  const Start start = StartOf(machine, request);
  ListPage page = ListObjects(ServedTables(machine), {request.prefix(), request.start_after(),
                                                      request.delimiter(), limit, start.position});
  if (start.object != nullptr) Prepend(*start.object, limit, page);
  return page;
}

PageReader PlanVersionPages(const MasterMachine& machine, const v1::ListVersionsRequest& request) {
  const std::vector<const ObjectTable*> tables = ServedTables(machine);
  if (tables.empty() || tables.front()->database() == nullptr) return nullptr;
  Start start = StartOf(machine, request);
  std::optional<ObjectRecord> object;
  if (start.object != nullptr) object = start.object->Copy();
  return [listing = std::make_unique<StoredListing>(tables, request.prefix()), &request,
          first_position = std::move(start.position), object = std::move(object)](
             const std::string& after, size_t limit) -> absl::StatusOr<ListPage> {
    const bool is_first = after == request.start_after();
    const std::string position = is_first ? first_position : VersionPosition(after, Generation(0));
    ASSIGN_OR_RETURN(ListPage page, listing->List({request.prefix(), after, request.delimiter(),
                                                   limit, position}));
    if (is_first && object.has_value()) Prepend(*object, limit, page);
    return page;
  };
}

std::vector<v1::BucketUsage> UsageOf(const MasterMachine& machine,
                                     const std::vector<std::string>& buckets) {
  absl::flat_hash_map<absl::string_view, v1::BucketUsage> sums;
  for (const std::string& bucket : buckets) sums.try_emplace(bucket);
  // Walks the smaller side, since most shards have nothing of a small bucket.
  const auto add = [&sums](const ObjectTable& table, const auto& add_one) {
    for (const auto& [part, bytes] : table.counts().class_bytes) {
      const auto sum = sums.find(part.first);
      if (sum == sums.end()) continue;
      sum->second.mutable_class_bytes()->Resize(kStorageClasses, 0);
      (*sum->second.mutable_class_bytes())[static_cast<int>(part.second)] += bytes;
    }
    if (table.counts().usage.size() > sums.size()) {
      for (auto& [bucket, sum] : sums) add_one(table.UsageOf(bucket), sum);
      return;
    }
    for (const auto& [bucket, usage] : table.counts().usage) {
      if (const auto sum = sums.find(bucket); sum != sums.end()) add_one(usage, sum->second);
    }
  };
  machine.ForEachServedShard([&](const Shard& shard) {
    add(shard.objects(), [](const TableUsage& objects, v1::BucketUsage& sum) {
      sum.set_objects(sum.objects() + objects.records);
      sum.set_object_bytes(sum.object_bytes() + objects.bytes);
    });
    add(shard.versions().records(), [](const TableUsage& versions, v1::BucketUsage& sum) {
      sum.set_noncurrent_versions(sum.noncurrent_versions() + versions.records - versions.markers);
      sum.set_noncurrent_bytes(sum.noncurrent_bytes() + versions.bytes);
      sum.set_delete_markers(sum.delete_markers() + versions.markers);
    });
    if (shard.drafts().upload_count() == 0) return;
    for (auto& [bucket, sum] : sums) {
      const DraftTable::UploadUsage open = shard.drafts().UploadsOf(std::string(bucket));
      sum.set_uploads(sum.uploads() + open.uploads);
      sum.set_upload_bytes(sum.upload_bytes() + open.part_bytes);
    }
  });
  std::vector<v1::BucketUsage> usage;
  usage.reserve(buckets.size());
  for (const std::string& bucket : buckets) usage.push_back(sums[bucket]);
  return usage;
}

v1::UsageTotals TotalUsage(const MasterMachine& machine) {
  v1::UsageTotals totals;
  machine.ForEachServedShard([&totals](const Shard& shard) {
    totals.set_shards(totals.shards() + 1);
    AddRecordTotals(shard, totals);
    AddChunkTotals(shard, totals);
  });
  return totals;
}

}  // namespace ballast::master
