// SPDX-License-Identifier: Apache-2.0
#include <algorithm>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "common/base/check.h"
#include "common/types/objects/buckets.h"
#include "services/master/metadata/history/as_of_reads.h"
#include "services/master/metadata/requests.h"
#include "tests/sim/history/history_world.h"

// The rules about entries, undo and reads of the past.

namespace ballast::testing {

std::vector<v1::ObjectInfo> HistoryWorld::EntriesOf(const std::string& key) {
  std::vector<v1::ObjectInfo> entries;
  AnyMember().FindShard(ShardOf(key))->ForEachEntry(key, 0, [&](const master::ObjectRecord& entry) {
    master::FillInfo(entry, *entries.emplace(entries.begin()));
  });
  return entries;
}

v1::GetHistoryResponse::Bucket HistoryWorld::HistoryOf(const std::string& bucket) {
  v1::GetHistoryRequest request;
  request.add_buckets(bucket);
  v1::GetHistoryResponse response;
  master::ReadHistory(AnyMember(), request, unix_ms(), kGraceMs, response);
  return response.buckets(0);
}

void HistoryWorld::CheckEntries() {
  for (const auto& [key, model] : model_.keys) {
    std::string expected;
    for (const Entry& entry : model.entries)
      absl::StrAppend(&expected, entry.generation, "=", entry.content, " ");
    std::string found;
    for (const v1::ObjectInfo& entry : EntriesOf(key)) {
      absl::StrAppend(&found, entry.generation(), "=", entry.crc32c(), " ");
      const auto chunks = AnyMember().FindChunks(key, Generation(entry.generation()), {}, 1);
      if (!entry.is_inline() && (!chunks.ok() || chunks->empty() ||
                                 chunks->front().record->crc32c().value != entry.crc32c())) {
        Fail("entries keep their chunks", key);
      }
    }
    if (found != expected)
      Fail("keys have their entries", absl::StrCat(key, ": ", found, "not ", expected));
  }
}

void HistoryWorld::CheckUndo(const std::string& bucket) {
  const BucketModel& model = model_.buckets[bucket];
  const v1::GetHistoryResponse::Bucket history = HistoryOf(bucket);
  const uint64_t window_ms = model.window_ms.value_or(kGraceMs);
  if (history.window_ms() != window_ms ||
      history.complete_from_unix_ms() > std::max(unix_ms() - window_ms, model.disturbed_unix_ms)) {
    Fail("undo keeps its window",
         absl::StrCat(bucket, " reaches ", unix_ms() - history.complete_from_unix_ms(), " ms"));
  }
  std::map<std::pair<std::string, uint64_t>, uint64_t> listed;  // to what it was restored as
  uint64_t restorable = 0;
  uint64_t bytes = 0;
  v1::ListDeletedRequest request;
  request.set_prefix(bucket + "/");
  request.set_limit(static_cast<uint32_t>(rng_.Between(1, 12)));
  for (bool more = true; more;) {
    v1::ListDeletedResponse page;
    CHECK_OK(master::PlanDeletedPage(AnyMember(), request, page)());
    more = page.more();
    for (const v1::DeletedEntry& entry : page.entries()) {
      const v1::ObjectInfo& object = entry.object();
      if (!listed.emplace(std::pair(object.key(), object.generation()), entry.restored_generation())
               .second) {
        return Fail("deleted entries are listed once", object.key());
      }
      request.set_start_after(object.key());
      request.set_after_generation(object.generation());
      if (object.is_delete_marker() || entry.restored_generation() != 0) continue;
      ++restorable;
      bytes += object.size_bytes();
    }
  }
  if (restorable != history.deleted_entries() || bytes != history.deleted_bytes())
    Fail("undo counts what it holds", bucket);
  for (const auto& [key, one] : model_.keys) {
    for (const Removed& removed : one.removed) {
      if (BucketOfKey(key) != bucket || removed.unix_ms <= history.complete_from_unix_ms())
        continue;
      const auto found = listed.find({key, removed.entry.generation});
      if (found == listed.end() || found->second != removed.restored_as)
        Fail("undo reaches as far as it says", key);
    }
  }
}

void HistoryWorld::CheckPast(const v1::AsOf& as_of, const Contents& expected) {
  v1::ListObjectsRequest request;
  request.set_prefix("v/");
  if (rng_.OneIn(2)) request.set_delimiter("/");
  *request.mutable_as_of() = as_of;
  std::set<std::string> names;
  for (const auto& [key, model] : model_.keys) {
    if (BucketOfKey(key) != "v") continue;
    const auto shown = master::FindAsOf(AnyMember(), key, std::nullopt, as_of);
    const auto entry = expected.find(key);
    const uint32_t content = shown.ok() ? (*shown)->crc32c().value : 0;
    // A view of a time does not hold its entries.
    const bool may_differ = as_of.has_unix_ms() && model.removed_unix_ms > as_of.unix_ms();
    if (!may_differ && content != (entry == expected.end() ? 0 : entry->second.content)) {
      Fail("the past does not change", absl::StrCat(key, " at ", as_of.ShortDebugString()));
    }
    const std::string folder(master::FolderOf(key, {request.prefix(), "", request.delimiter()}));
    if (shown.ok()) names.insert(folder.empty() ? absl::StrCat(key, "=", content) : folder);
  }
  std::vector<std::string> listed;
  master::PageReader read = master::PlanPagesAsOf(AnyMember(), request);
  std::string after;
  for (bool more = true; more && listed.size() <= names.size();) {
    const absl::StatusOr<master::ListPage> page = read(after, rng_.Between(1, 3));
    if (!page.ok()) return Fail("the past can be listed", page.status().ToString());
    more = page->more;
    for (const master::ListEntry& entry : page->entries) {
      after = std::string(entry.key);
      listed.push_back(
          entry.object == nullptr ? after : absl::StrCat(after, "=", entry.object->crc32c().value));
    }
  }
  if (absl::StrJoin(listed, " ") != absl::StrJoin(names, " ")) {
    Fail("listings of the past agree with reads", absl::StrJoin(listed, " "));
  }
}

void HistoryWorld::CheckSnapshots() {
  v1::AsOf as_of;
  for (const auto& [time_ms, contents] : model_.moments) {
    as_of.set_unix_ms(time_ms);
    CheckPast(as_of, contents);
  }
  const v1::GetHistoryResponse::Bucket history = HistoryOf("v");
  if (static_cast<size_t>(history.snapshots_size()) != model_.snapshots.size())
    return Fail("snapshots exist", "");
  for (const v1::GetHistoryResponse::SnapshotUsage& usage : history.snapshots()) {
    const Contents& contents = model_.snapshots.at(usage.id());
    as_of.set_snapshot_id(usage.id());
    CheckPast(as_of, contents);
    uint64_t bytes = 0;
    for (const auto& [key, entry] : contents) {
      if (model_.keys[key].entries.back().generation != entry.generation) bytes += entry.size_bytes;
    }
    if (usage.bytes() != bytes)
      Fail("snapshots count what they hold", absl::StrCat(usage.bytes(), ", not ", bytes));
  }
}

void HistoryWorld::CheckNothingIsLeft() {
  for (auto& [name, bucket] : model_.buckets) {
    Write(name + "/a");
    bucket.target = 0;
    SetRules(name);
  }
  for (int round = 0; round < 4; ++round) Pass(11 * kGraceMs);
  groups_.Restart();
  groups_.machine(true).ForEachShard([this](const master::Shard& shard) {
    if (shard.auxiliary().records().size() + shard.doomed().size() + shard.targets().size() +
            shard.deleted().stored_bytes() >
        0) {
      Fail("nothing is kept for ever", absl::StrCat("shard ", shard.id().value()));
    }
  });
}

}  // namespace ballast::testing
