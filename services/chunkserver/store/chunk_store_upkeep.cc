// SPDX-License-Identifier: Apache-2.0
#include <fcntl.h>

#include <algorithm>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "common/base/status_macros.h"
#include "common/env/files/file_system.h"
#include "common/types/chunks/blocks.h"
#include "services/chunkserver/store/chunk_store.h"
#include "services/chunkserver/store/container_set.h"

namespace ballast::chunkserver {

// How the store deletes a batch of chunks.

absl::Status ChunkStore::Delete(ChunkHandle handle, uint32_t length_bytes) {
  return DeleteBatch({Deletion{handle, length_bytes}}).front();
}

std::vector<absl::Status> ChunkStore::DeleteBatch(absl::Span<const Deletion> deletions) {
  std::vector<absl::Status> outcomes(deletions.size());
  std::vector<Removal> files;
  std::vector<Removal> records;
  bool any_corrupt = false;
  for (size_t i = 0; i < deletions.size(); ++i) {
    const absl::StatusOr<ChunkIndex::Chunk> chunk = BeginRemoval(deletions[i]);
    outcomes[i] = chunk.status();
    if (!chunk.ok()) continue;
    (chunk->place.packed() ? records : files).push_back({*chunk, outcomes[i]});
    any_corrupt |= chunk->facts.state == ReplicaState::kCorrupt;
  }
  const ChangeMarkers::Change change(*markers_);
  if (!files.empty()) RemoveFiles(absl::MakeSpan(files));
  if (!records.empty()) RemoveRecords(absl::MakeSpan(records));
  if (any_corrupt) StoreDamaged();
  return outcomes;
}

// Before any removal, or after a crash the stored index could list a chunk that is gone.
absl::Status ChunkStore::AnnounceRemovals(absl::Span<const Removal> removals) {
  for (const Removal& removal : removals) {
    const ChunkIndex::Chunk& chunk = removal.chunk;
    if (!chunk.place.packed()) {
      RETURN_IF_ERROR(markers_->Mark({.id = chunk.handle.value()}));
    } else if (const auto id = containers_->IdOf(chunk.place.container); id.ok()) {
      RETURN_IF_ERROR(markers_->Mark({.container = true, .id = *id}));
    }
  }
  return markers_->Sync();
}

void ChunkStore::RemoveFiles(absl::Span<Removal> removals) {
  const absl::Status announced = DiskError(AnnounceRemovals(removals));
  std::map<std::string, std::vector<Removal*>> by_directory;
  for (Removal& removal : removals) {
    removal.outcome = announced;
    if (!announced.ok()) continue;
    const absl::Status removed = fs_.Remove(FileOf(removal.chunk.handle));
    removal.gone = removed.ok() || absl::IsNotFound(removed);
    if (removal.gone) {
      ++deletes_;
      by_directory[layout_.ChunkFolder(removal.chunk.handle)].push_back(&removal);
    } else {
      removal.outcome = DiskError(removed);
    }
  }
  // The first sync commits the file system's journal, which leaves the others nothing to write.
  for (const auto& [directory, removed] : by_directory) {
    const absl::Status synced = DiskError(fs_.SyncDir(directory));
    for (Removal* const removal : removed) removal->outcome = synced;
  }
  EndRemovals(removals);
}

void ChunkStore::RemoveRecords(absl::Span<Removal> removals) {
  absl::ReaderMutexLock using_containers(&containers_mu_);
  const absl::Status announced = serving() ? DiskError(AnnounceRemovals(removals)) : NotServing();
  std::map<uint32_t, std::vector<Removal*>> by_container;
  for (Removal& removal : removals) {
    const ChunkIndex::Chunk& chunk = removal.chunk;
    removal.outcome = PlaceOf(chunk.handle) == chunk.place ? announced : NotServing();
    if (removal.outcome.ok()) by_container[chunk.place.container].push_back(&removal);
  }
  std::vector<Removal*> unlinked;
  std::vector<ContainerSet::Marks> marked;
  for (const auto& [number, own] : by_container) {
    std::vector<ContainerRecord> records;
    records.reserve(own.size());
    for (const Removal* const removal : own) records.push_back(RecordOf(removal->chunk));
    // A held file is only hidden, and is back after a crash.
    if (!files_are_held && containers_->UnlinkIfLast(number, records)) {
      unlinked.insert(unlinked.end(), own.begin(), own.end());
    } else {
      marked.push_back({number, std::move(records)});
    }
  }
  containers_->MarkAllDeleted(absl::MakeSpan(marked));
  for (const ContainerSet::Marks& marks : marked) {
    const absl::Status outcome =
        absl::IsNotFound(marks.outcome) ? absl::OkStatus() : DiskError(marks.outcome);
    for (Removal* const removal : by_container[marks.number]) {
      removal->outcome = outcome;
      removal->gone = marks.changed || outcome.ok();
    }
  }
  if (!unlinked.empty()) {
    const absl::Status synced = DiskError(fs_.SyncDir(ContainersFolder(options_.folder)));
    for (Removal* const removal : unlinked) {
      removal->outcome = synced;
      removal->gone = true;
    }
  }
  EndRemovals(removals);
}

void ChunkStore::EndRemovals(absl::Span<const Removal> removals) {
  for (const Removal& removal : removals) {
    const auto& [handle, facts, place, verified_s] = removal.chunk;
    absl::MutexLock lock(&mu_);
    deleting_.erase(handle);
    const std::optional<ReplicaFacts> before = index_.Find(handle);
    if (!removal.gone || !index_.Erase(handle)) continue;
    if (place.packed()) {
      ++deletes_;
      ++counters_.packed_deletes;
      counters_.packed_deleted_bytes += LiveBytes(facts.length_bytes);
      containers_->Release(place.container, facts.length_bytes);
    } else {
      net_written_bytes_ -= static_cast<int64_t>(ChunkFileBytesOnDisk(before->length_bytes));
    }
    Notify(handle, before);
  }
}

// How the store moves chunks into and out of the page cache.

namespace {

// The kernel cuts a longer request down to the disk's read-ahead, which may be as short as this.
constexpr uint64_t kAdviceBytes = KiB(128);
// A reader of so much is likely to continue, and a hard disk reads the run in the time of a few seeks.
constexpr uint64_t kSequentialBytesMin = KiB(512);
constexpr uint64_t kRunBytes = MiB(4);

struct Blocks {
  uint64_t begin_bytes = 0;
  uint64_t end_bytes = 0;
};

// The blocks of a range, as far as the chunk has them. None if its file has no page cache.
Blocks BlocksOf(const OpenChunk& chunk, uint64_t offset_bytes, uint64_t length_bytes) {
  const uint64_t chunk_bytes = chunk.header.length_bytes;
  if (chunk.file->descriptor() < 0 || offset_bytes >= chunk_bytes) return {};
  const uint64_t wanted = std::min(length_bytes, chunk_bytes - offset_bytes);
  return {offset_bytes / kBlockBytes * kBlockBytes,
          std::min(BlockCount(offset_bytes + wanted) * kBlockBytes, chunk_bytes)};
}

}  // namespace

absl::StatusOr<std::shared_ptr<const OpenChunk>> ChunkStore::StartLoad(ChunkHandle handle,
                                                                       uint64_t offset_bytes,
                                                                       uint64_t length_bytes) {
  ASSIGN_OR_RETURN(std::shared_ptr<const OpenChunk> chunk, Open(handle));
  const auto [begin, end] = BlocksOf(*chunk, offset_bytes, length_bytes);
  const uint64_t ahead =
      end - begin < kSequentialBytesMin
          ? end
          : std::clamp<uint64_t>(begin + kRunBytes, end, chunk->header.length_bytes);
  for (uint64_t at = begin; at < ahead; at += kAdviceBytes) {
    chunk->file->StartRead(chunk->data_offset_bytes + at, std::min(kAdviceBytes, ahead - at));
  }
  return chunk;
}

absl::Status ChunkStore::Load(ChunkHandle handle, uint64_t offset_bytes, uint64_t length_bytes) {
  ASSIGN_OR_RETURN(const std::shared_ptr<const OpenChunk> chunk,
                   StartLoad(handle, offset_bytes, length_bytes));
  const auto [begin, end] = BlocksOf(*chunk, offset_bytes, length_bytes);
  // Only a read waits for every page, and some of them may have been cached all along.
  const auto scratch = std::make_unique_for_overwrite<char[]>(kAdviceBytes);
  for (uint64_t at = begin; at < end; at += kAdviceBytes) {
    const uint64_t bytes = std::min(kAdviceBytes, end - at);
    RETURN_IF_ERROR(
        chunk->file->ReadAt(chunk->data_offset_bytes + at, bytes, scratch.get()).status());
  }
  return absl::OkStatus();
}

void ChunkStore::DropPackedFromCache(ChunkHandle handle) {
  const absl::StatusOr<ReplicaFacts> facts = Stat(handle);
  const ChunkPlace place = PlaceOf(handle);
  if (!facts.ok() || !place.packed()) return;
  const absl::StatusOr<std::shared_ptr<File>> file = containers_->Open(place.container);
  if (!file.ok() || (*file)->descriptor() < 0) return;
  posix_fadvise((*file)->descriptor(), place.offset_bytes,
                static_cast<off_t>(RecordBytes(facts->length_bytes)), POSIX_FADV_DONTNEED);
}

// The store's reports to the masters.

void ChunkStore::NoteChangeLocked(ChunkHandle handle) {
  if (changed_.has_value()) changed_->push_back(handle);
}

void ChunkStore::Notify(ChunkHandle handle, const std::optional<ReplicaFacts>& before) {
  const std::optional<ReplicaFacts> now = index_.Find(handle);
  const bool only_verified = before.has_value() && before->state == ReplicaState::kUnverified &&
                             now.has_value() && now->state == ReplicaState::kVerified;
  if (!only_verified) NoteChangeLocked(handle);
  for (auto& [id, builder] : reporters_) {
    builder.OnChange(handle, before);
  }
  if (options_.on_news != nullptr) {
    options_.on_news();
  }
}

ChunkStore::ReporterId ChunkStore::AddReporter() {
  absl::MutexLock lock(&mu_);
  const ReporterId id = next_reporter_++;
  reporters_.emplace(id, ReportBuilder(index_));
  return id;
}

void ChunkStore::RemoveReporter(ReporterId id) {
  absl::MutexLock lock(&mu_);
  reporters_.erase(id);
}

void ChunkStore::StartReports(ReporterId id, absl::Span<const ShardId> shards) {
  absl::MutexLock lock(&mu_);
  for (const ShardId shard : shards) {
    reporters_.at(id).Start(shard);
  }
}

void ChunkStore::StopReports(ReporterId id, absl::Span<const ShardId> shards) {
  absl::MutexLock lock(&mu_);
  for (const ShardId shard : shards) {
    reporters_.at(id).Stop(shard);
  }
}

bool ChunkStore::HasNews(ReporterId id) {
  absl::MutexLock lock(&mu_);
  return reporters_.at(id).HasNews();
}

void ChunkStore::AnswerReports(ReporterId id, const v1::HeartbeatReply& reply) {
  absl::MutexLock lock(&mu_);
  reporters_.at(id).OnReply(reply);
}

void ChunkStore::BuildReports(ReporterId id, size_t replicas_max, size_t reports_max,
                              bool with_heat,
                              google::protobuf::RepeatedPtrField<v1::ShardReport>* out) {
  absl::MutexLock lock(&mu_);
  reporters_.at(id).Build(replicas_max, reports_max, with_heat, out);
}

std::optional<ToldLists> ChunkStore::AllTold(ReporterId id) {
  absl::MutexLock lock(&mu_);
  return reporters_.at(id).AllTold();
}

void ChunkStore::CountRead(ChunkHandle handle) {
  absl::MutexLock lock(&mu_);
  ++counters_.reads;
  if (UnreadWrites* const unread = options_.unread_writes; unread != nullptr && unread->any()) {
    if (const auto facts = index_.Find(handle)) unread->OnRead(facts->length_bytes);
  }
  for (auto& [id, builder] : reporters_) {
    builder.OnRead(handle);
  }
}

}  // namespace ballast::chunkserver
