// SPDX-License-Identifier: Apache-2.0
// The store's operations on chunks in containers.
#include <algorithm>
#include <set>
#include <utility>

#include "absl/strings/str_cat.h"
#include "common/base/check.h"
#include "common/base/status_macros.h"
#include "common/types/blocks.h"
#include "common/types/error.h"
#include "services/chunkserver/store/chunk_store.h"
#include "services/chunkserver/store/container_set.h"

namespace ballast::chunkserver {
namespace {

ContainerRecord RecordOf(const ChunkIndex::Chunk& chunk) {
  return {chunk.handle, chunk.place.offset_bytes, chunk.facts.length_bytes, chunk.facts.crc32c};
}

absl::Status BadRecord(const ChunkIndex::Chunk& chunk, uint64_t id) {
  return MakeError(v1::REASON_CHECKSUM_MISMATCH,
                   absl::StrCat("the record at offset ", chunk.place.offset_bytes, " of container ",
                                ContainerName(id), " does not match its checksum"));
}

}  // namespace

ChunkPlace ChunkStore::PlaceOf(ChunkHandle handle) {
  absl::MutexLock lock(&mu_);
  return index_.PlaceOf(handle);
}

std::vector<ChunkIndex::Chunk> ChunkStore::ListChunks(ChunkHandle after, size_t chunks_max) {
  std::vector<ChunkIndex::Chunk> out;
  absl::MutexLock lock(&mu_);
  index_.VisitChunks(after, [&](const ChunkIndex::Chunk& chunk) {
    if (out.size() == chunks_max) return false;
    out.push_back(chunk);
    return true;
  });
  return out;
}

absl::Status ChunkStore::CommitPacked(ChunkHandle handle, absl::string_view data, Crc32c crc32c,
                                      std::vector<Crc32c> blocks, uint64_t reserved_bytes) {
  absl::ReaderMutexLock using_containers(&containers_mu_);
  if (!serving()) return NotServing();
  ContainerSet::NewRecord record{
      .handle = handle, .data = data, .crc32c = crc32c, .blocks = std::move(blocks)};
  containers_->Append(absl::MakeSpan(&record, 1));
  RETURN_IF_ERROR(DiskError(record.place.status()));
  Publish(handle, {.length_bytes = static_cast<uint32_t>(data.size()), .crc32c = crc32c},
          reserved_bytes, *record.place);
  return absl::OkStatus();
}

std::vector<absl::Status> ChunkStore::WritePacked(absl::Span<const SmallChunk> chunks) {
  const auto reserve =
      [this](const SmallChunk& chunk,
             absl::Span<const Crc32c> blocks) -> absl::StatusOr<std::unique_ptr<ChunkWriter>> {
    CHECK_LE(chunk.data.size(), packed_bytes_max());
    if (chunk.data.empty()) return InvalidArgument("a chunk must have at least one byte");
    if (CombineBlocks(blocks, chunk.data.size()) != chunk.crc32c) {
      return MakeError(v1::REASON_CHECKSUM_MISMATCH, "the chunk does not match its checksum");
    }
    return StartWrite(chunk.handle, chunk.data.size(), chunk.uses_reserve);
  };
  std::vector<absl::Status> outcomes;
  std::vector<std::pair<size_t, std::unique_ptr<ChunkWriter>>> writers;  // hold handles and space
  std::vector<ContainerSet::NewRecord> records;
  for (const SmallChunk& chunk : chunks) {
    std::vector<Crc32c> blocks = ComputeBlocks(chunk.data);
    auto writer = reserve(chunk, blocks);
    outcomes.push_back(writer.status());
    if (!writer.ok()) continue;
    writers.emplace_back(outcomes.size() - 1, *std::move(writer));
    records.push_back({.handle = chunk.handle,
                       .data = chunk.data,
                       .crc32c = chunk.crc32c,
                       .blocks = std::move(blocks)});
  }
  const ChangeMarkers::Change change(*markers_);
  absl::ReaderMutexLock using_containers(&containers_mu_);
  const bool is_serving = serving();
  if (is_serving && !records.empty()) containers_->Append(absl::MakeSpan(records));
  for (size_t i = 0; i < records.size(); ++i) {
    const auto& [index, writer] = writers[i];
    const ContainerSet::NewRecord& record = records[i];
    outcomes[index] = is_serving ? DiskError(record.place.status()) : NotServing();
    if (!outcomes[index].ok()) continue;
    Publish(record.handle,
            {.length_bytes = static_cast<uint32_t>(record.data.size()), .crc32c = record.crc32c},
            writer->reserved_bytes_, *record.place);
    writer->committed_ = true;
  }
  return outcomes;
}

bool ChunkStore::AdjustPreallocation() {
  absl::ReaderMutexLock using_containers(&containers_mu_);
  return serving() && containers_->AdjustPreallocation();
}

std::shared_ptr<OpenChunk> ChunkStore::MakePacked(const ChunkIndex::Chunk& chunk,
                                                  std::shared_ptr<File> file,
                                                  uint64_t deletes) const {
  auto open = std::make_shared<OpenChunk>();
  open->header = {options_.cluster_id,
                  chunk.handle,
                  chunk.facts.length_bytes,
                  chunk.facts.crc32c,
                  {chunk.facts.crc32c}};
  open->file = std::move(file);
  open->deletes = deletes;
  open->data_offset_bytes = chunk.place.offset_bytes + RecordDataOffset(chunk.facts.length_bytes);
  open->packed = true;
  return open;
}

absl::Status ChunkStore::VerifyRecord(const ChunkIndex::Chunk& chunk) {
  ASSIGN_OR_RETURN(const uint64_t id, containers_->IdOf(chunk.place.container));
  ASSIGN_OR_RETURN(
      const std::string bytes,
      ReadFromDevice(fs_, ContainerPath(options_.folder, id), chunk.place.offset_bytes,
                     RecordDataOffset(chunk.facts.length_bytes) + chunk.facts.length_bytes));
  if (IsRecordIntact({options_.cluster_id, id}, RecordOf(chunk), bytes)) return absl::OkStatus();
  return BadRecord(chunk, id);
}

absl::StatusOr<std::shared_ptr<const OpenChunk>> ChunkStore::OpenPacked(
    const ChunkIndex::Chunk& chunk, bool from_disk) {
  const uint64_t deletes = deletes_.load();
  if (from_disk) RETURN_IF_ERROR(VerifyRecord(chunk));
  ASSIGN_OR_RETURN(std::shared_ptr<File> file, containers_->Open(chunk.place.container));
  // The damage may have been in the cached copy only.
  if (from_disk && chunk.facts.state == ReplicaState::kCorrupt) file->DropCached();
  const std::shared_ptr<OpenChunk> open = MakePacked(chunk, std::move(file), deletes);
  if (!IsLargeRecord(chunk.facts.length_bytes)) return open;
  ASSIGN_OR_RETURN(const uint64_t id, containers_->IdOf(chunk.place.container));
  // One request for the record. The kernel's own read-ahead takes several, and goes on into others.
  if (!from_disk)
    open->file->StartRead(chunk.place.offset_bytes, RecordBytes(chunk.facts.length_bytes));
  std::string head(RecordDataOffset(chunk.facts.length_bytes), '\0');
  RETURN_IF_ERROR(open->file->ReadAt(chunk.place.offset_bytes, head.size(), head.data()).status());
  auto blocks = DecodeRecordBlocks({options_.cluster_id, id}, RecordOf(chunk), head);
  if (!blocks.has_value()) return BadRecord(chunk, id);
  open->header.blocks = *std::move(blocks);
  return open;
}

absl::StatusOr<std::shared_ptr<const OpenChunk>> ChunkStore::OpenFile(ChunkHandle handle,
                                                                      const ReplicaFacts& facts,
                                                                      bool from_disk) {
  while (true) {
    const ChunkPlace place = PlaceOf(handle);
    auto opened = place.packed() ? OpenPacked({handle, facts, place}, from_disk)
                                 : OpenOwnFile(handle, facts, from_disk);
    // A move changes the index before it removes the old copy.
    if (opened.ok() || PlaceOf(handle) == place) return opened;
  }
}

absl::StatusOr<std::string> ChunkStore::PathOf(ChunkHandle handle, ChunkPlace place) {
  if (!place.packed()) return layout_.ChunkFile(handle);
  ASSIGN_OR_RETURN(const uint64_t id, containers_->IdOf(place.container));
  return ContainerPath(options_.folder, id);
}

absl::StatusOr<bool> ChunkStore::HasFile(ChunkHandle handle) {
  while (true) {
    const ChunkPlace place = PlaceOf(handle);
    const absl::StatusOr<std::string> path = PathOf(handle, place);
    absl::StatusOr<bool> there = path.ok() ? fs_.Exists(*path) : false;
    if (there.value_or(false) || PlaceOf(handle) == place) return there;
  }
}

bool ChunkStore::BeginMove(ChunkIndex::Chunk& chunk) {
  absl::MutexLock lock(&mu_);
  const std::optional<ReplicaFacts> facts = index_.Find(chunk.handle);
  if (!facts.has_value() || index_.PlaceOf(chunk.handle) != chunk.place ||
      deleting_.contains(chunk.handle) || !moving_.insert(chunk.handle).second) {
    return false;
  }
  chunk.facts = *facts;
  return true;
}

absl::Status ChunkStore::EndMoves(absl::Span<const Move> moves) {
  std::vector<ChunkIndex::Chunk> obsolete;
  std::vector<std::shared_ptr<const OpenChunk>> dropped;  // closed outside the lock
  {
    absl::MutexLock lock(&mu_);
    for (const auto& [from, to] : moves) {
      if (!to.has_value()) continue;
      const ReplicaFacts before = *index_.Find(from.handle);
      ReplicaFacts facts = to->facts;
      facts.state =
          before.state == ReplicaState::kCorrupt ? ReplicaState::kUnverified : before.state;
      index_.Move(from.handle, facts, to->place);
      NoteChangeLocked(from.handle);
      if (facts != before) Notify(from.handle, before);
      if (!from.place.packed()) {
        net_written_bytes_ -= static_cast<int64_t>(ChunkFileBytesOnDisk(before.length_bytes));
      }
      ++deletes_;
      dropped.push_back(TakeOpenLocked(from.handle));
      obsolete.push_back(from);
    }
  }
  const absl::Status discarded = Discard(obsolete);
  absl::MutexLock lock(&mu_);
  for (const Move& move : moves) moving_.erase(move.from.handle);
  return discarded;
}

absl::Status ChunkStore::Discard(absl::Span<const ChunkIndex::Chunk> copies) {
  absl::Status status;
  std::map<uint32_t, std::vector<ContainerRecord>> records;
  std::set<std::string> folders;
  for (const ChunkIndex::Chunk& copy : copies) {
    if (copy.place.packed()) {
      records[copy.place.container].push_back(RecordOf(copy));
    } else {
      status.Update(markers_->Mark({.id = copy.handle.value()}));
      status.Update(fs_.Remove(layout_.ChunkFile(copy.handle)));
      folders.insert(layout_.ChunkFolder(copy.handle));
    }
  }
  if (!folders.empty()) status.Update(markers_->Sync());
  for (const std::string& folder : folders) status.Update(fs_.SyncDir(folder));
  for (const auto& [number, marked] : records) {
    bool changed = false;
    status.Update(containers_->MarkDeleted(number, marked, changed));
    for (const ContainerRecord& record : marked) containers_->Release(number, record.length_bytes);
  }
  return status;
}

}  // namespace ballast::chunkserver
