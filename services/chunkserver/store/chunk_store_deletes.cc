// SPDX-License-Identifier: Apache-2.0
// How the store deletes a batch of chunks.
#include <map>
#include <string>
#include <vector>

#include "common/base/status_macros.h"
#include "common/env/held_files.h"
#include "services/chunkserver/store/chunk_store.h"
#include "services/chunkserver/store/container_set.h"

namespace ballast::chunkserver {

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
    const absl::Status removed = fs_.Remove(layout_.ChunkFile(removal.chunk.handle));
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
    for (const Removal* const removal : own) {
      const auto& [handle, facts, place, verified_s] = removal->chunk;
      records.push_back({handle, place.offset_bytes, facts.length_bytes, facts.crc32c});
    }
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

}  // namespace ballast::chunkserver
