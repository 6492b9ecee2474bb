// SPDX-License-Identifier: Apache-2.0
#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "common/base/check.h"
#include "common/base/status_macros.h"
#include "common/routing/shard_router.h"
#include "common/types/error.h"
#include "services/master/metadata/kept_ids.h"
#include "services/master/metadata/kept_windows.h"
#include "services/master/metadata/master_machine.h"

namespace ballast::master {

uint64_t MasterMachine::group_time_ms() const {
  return std::max(group_floor_.group_time_ms, stamp_max_ms_);
}

const Shard* MasterMachine::FindShard(ShardId id) const {
  const auto it = shards_.find(id);
  return it == shards_.end() ? nullptr : &it->second->shard;
}

ShardId MasterMachine::ShardOf(absl::string_view key) const {
  return ShardOfKey(key, shard_count_);
}

absl::StatusOr<const Shard*> MasterMachine::Serving(ShardId id) const {
  const Shard* shard = FindShard(id);
  if (shard != nullptr && shard->serving()) return shard;
  GroupId serving;
  if (shard != nullptr && shard->move().peer.value() != 0) {
    if (shard->state() == mlog::SHARD_STATE_FROZEN) {
      return NotReadyError(absl::StrCat("shard ", id.value(), " is being handed over to group ",
                                        shard->move().peer.value()),
                           absl::Milliseconds(10));
    }
    serving = shard->move().peer;  // it comes from there
  } else if (id.value() < owners_.size()) {
    serving = owners_[id.value()];
  }
  return WrongGroupError(
      config_version_.value(),
      absl::StrCat("shard ", id.value(), " is not served by group ", group_.value()),
      serving == group_ ? 0 : serving.value());
}

bool MasterMachine::HasChunk(ChunkHandle handle) const {
  const Shard* shard = FindShard(handle.shard());
  return shard != nullptr && shard->chunks().Get(handle.sequence()).has_value();
}

const ChunkRecord* MasterMachine::FindChunk(ChunkHandle handle) const {
  const Shard* shard = FindShard(handle.shard());
  return shard == nullptr ? nullptr : shard->chunks().Find(handle.sequence());
}

ChunkRecord* MasterMachine::FindLive(ChunkHandle handle) {
  return const_cast<ChunkRecord*>(FindChunk(handle));
}

ChunkTable* MasterMachine::LiveChunks(ShardId id) {
  const auto it = shards_.find(id);
  return it == shards_.end() ? nullptr : &it->second->shard.mutable_chunks();
}

bool MasterMachine::IsReferenced(ChunkHandle handle) const {
  const Shard* shard = FindShard(handle.shard());
  return shard != nullptr && shard->serving() && shard->IsReferenced(handle.sequence());
}

bool MasterMachine::IsAllocated(ChunkHandle handle) const {
  const Shard* shard = FindShard(handle.shard());
  return shard != nullptr && shard->serving() && shard->IsAllocated(handle.sequence());
}

bool MasterMachine::IsProvableGarbage(ChunkHandle handle) const {
  const Shard* shard = FindShard(handle.shard());
  return shard != nullptr && shard->serving() && shard->IsProvableGarbage(handle.sequence());
}

absl::StatusOr<const ObjectRecord*> MasterMachine::FindObject(absl::string_view key) const {
  return FindVersion(key, std::nullopt);
}

absl::StatusOr<const ObjectRecord*> MasterMachine::FindVersion(
    absl::string_view key, std::optional<uint64_t> version_id) const {
  ASSIGN_OR_RETURN(const Shard* shard, Serving(ShardOf(key)));
  const ObjectRecord* object = shard->FindEntry(key, version_id);
  if (object == nullptr) {
    return MakeError(v1::REASON_OBJECT_NOT_FOUND,
                     version_id.has_value() ? "no such version" : "no such object");
  }
  if (!object->is_delete_marker()) return object;
  v1::ErrorDetail detail;
  detail.set_reason(v1::REASON_OBJECT_NOT_FOUND);
  detail.set_delete_marker_id(PublicIdOf(*object));
  return MakeError(detail, version_id.has_value()
                               ? "the version is a delete marker"
                               : "no such object; its newest version is a delete marker");
}

// Chunks may have any lengths, so those before the first are passed to learn where it begins: at most
// 65,536.
std::vector<MasterMachine::ChunkView> MasterMachine::ViewChunks(const Shard& shard,
                                                                absl::Span<const Run> runs,
                                                                ChunkPlace first, uint64_t count) {
  std::vector<ChunkView> views;
  uint64_t position = 0;
  uint64_t offset = 0;
  const auto wants_more = [&] {
    const bool has_range = first.offset_bytes.has_value() && first.length_bytes != 0 &&
                           !views.empty() && offset - *first.offset_bytes >= first.length_bytes;
    return views.size() < count && !has_range;
  };
  const auto view = [&](uint64_t sequence, const ChunkRecord& record) {
    const std::optional<ChunkContent> content = shard.chunks().ContentOf(sequence);
    const uint64_t end = offset + (content ? content->length_bytes : record.length_bytes());
    if (first.offset_bytes.has_value() ? *first.offset_bytes < end : first.position <= position) {
      const auto copy = std::make_shared<const ChunkRecord>(record);
      views.push_back(
          {ChunkHandle(shard.id(), sequence), position, offset, copy.get(), copy, content});
    }
    ++position;
    offset = end;
    return wants_more();
  };
  for (const Run& run : runs) {
    if (wants_more()) shard.chunks().ForEachChunk(run.first, run.end(), view);
  }
  return views;
}

absl::StatusOr<std::vector<MasterMachine::ChunkView>> MasterMachine::FindChunks(
    absl::string_view key, Generation generation, ChunkPlace first, uint64_t count) const {
  ASSIGN_OR_RETURN(const Shard* shard, Serving(ShardOf(key)));
  const ObjectRecord* object = shard->objects().Find(key);
  if (object != nullptr && object->generation() == generation) {
    return ViewChunks(*shard, object->chunks(), first, count);
  }
  if (const ObjectRecord* version = shard->versions().Find(key, generation)) {
    return ViewChunks(*shard, version->chunks(), first, count);
  }
  const DoomedEntry* doomed = shard->doomed().Find(key, generation);
  if (doomed != nullptr && !doomed->removing) {
    return ViewChunks(*shard, doomed->chunks, first, count);
  }
  if (generation.value() == 0 || generation.value() > shard->last_generation()) {
    return MakeError(v1::REASON_OBJECT_NOT_FOUND, "the object never had this generation");
  }
  return MakeError(v1::REASON_GENERATION_GONE,
                   "the object was replaced or deleted since it was looked up");
}

ListPage MasterMachine::List(const ListQuery& query) const {
  return ListObjects(ServedObjects(), query);
}

std::vector<const ObjectTable*> MasterMachine::ServedObjects() const {
  std::vector<const ObjectTable*> tables;
  for (const auto& [id, slot] : shards_) {
    if (slot->shard.serving()) tables.push_back(&slot->shard.objects());
  }
  return tables;
}

MasterMachine::Counts MasterMachine::Count() const {
  Counts counts;
  for (const auto& [id, slot] : shards_) {
    const Shard& shard = slot->shard;
    if (!shard.serving()) continue;
    ++counts.shards;
    counts.objects += shard.objects().size();
    counts.chunks += shard.chunks().chunk_count();
    counts.drafts += shard.drafts().size();
    counts.doomed += shard.doomed().handle_count();
    counts.sessions += shard.sessions().size();
  }
  return counts;
}

uint64_t MasterMachine::SumDeletedRecordBytes() const {
  uint64_t bytes = 0;
  for (const auto& [id, slot] : shards_) {
    if (slot->shard.owned()) bytes += RecordBytesThatGiveWay(slot->shard.deleted());
  }
  return bytes;
}

MasterMachine::Doomed MasterMachine::SumDoomed() const {
  Doomed sum;
  for (const auto& [id, slot] : shards_) {
    const DoomedList& doomed = slot->shard.doomed();
    if (!slot->shard.serving() || doomed.size() == doomed.retained_count()) continue;
    sum.first_due_ms = sum.handles == 0 ? doomed.first_due_ms()
                                        : std::min(sum.first_due_ms, doomed.first_due_ms());
    sum.last_due_ms = std::max(sum.last_due_ms, doomed.last_due_ms());
    sum.last_grace_due_ms = std::max(sum.last_grace_due_ms, doomed.last_grace_due_ms());
    sum.handles += doomed.handle_count() - doomed.retained_handles();
    sum.disk_bytes += doomed.disk_bytes();
  }
  return sum;
}

}  // namespace ballast::master
