// SPDX-License-Identifier: Apache-2.0
#include "services/master/metadata/objects/version_reads.h"

#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "absl/strings/match.h"
#include "common/base/status_macros.h"
#include "common/types/objects/buckets.h"
#include "common/types/objects/key.h"
#include "services/master/metadata/database/stored_listing.h"
#include "services/master/metadata/objects/version_commands.h"

namespace ballast::master {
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
