// SPDX-License-Identifier: Apache-2.0
// How the store learns what its containers hold.
#include <algorithm>
#include <set>
#include <utility>

#include "common/base/log.h"
#include "common/base/status_macros.h"
#include "common/types/error.h"
#include "services/chunkserver/store/chunk_store.h"
#include "services/chunkserver/store/container_set.h"

namespace ballast::chunkserver {
namespace {

// The store is locked for this many chunks at a time when all are visited.
constexpr size_t kVisitChunksMax = 4096;

enum class Keep { kKnown, kFound, kBoth };

// Unlike an I/O error, this shows that another read of the copy would not succeed.
bool IsMismatch(const absl::Status& read) { return ReasonOf(read) == v1::REASON_CHECKSUM_MISMATCH; }

void LogDamage(const std::string& path, const ContainerContents& contents) {
  if (contents.incomplete || contents.unidentified_bytes > 0) {
    LogError("containers.damaged", {{"file", path},
                                    {"unreadable", contents.incomplete},
                                    {"unidentified_bytes", contents.unidentified_bytes}});
  }
}

}  // namespace

// A crash during a move leaves two copies. One should go now, or it could outlive a delete. If a
// failed read hides which one is intact, both stay, and the next audit or start decides.
void ChunkStore::ResolveDuplicates(absl::Span<const ChunkIndex::Chunk> found, bool durable) {
  // Unlike Verify, this works before the store serves.
  const auto verify_known = [this](const ChunkIndex::Chunk& chunk) -> absl::Status {
    const auto open = OpenFile(chunk.handle, chunk.facts, /*from_disk=*/true);
    if (!open.ok() || (*open)->packed) return open.status();
    ASSIGN_OR_RETURN(const std::string data,
                     ReadFromDevice(fs_, layout_.ChunkFile(chunk.handle), kChunkPrefixBytes,
                                    chunk.facts.length_bytes));
    if (data.size() == chunk.facts.length_bytes) return VerifyBlocks((*open)->header, 0, data);
    return MakeError(v1::REASON_CHECKSUM_MISMATCH, "the chunk's file is truncated");
  };
  const auto choose = [&](const ChunkIndex::Chunk& known, const ChunkIndex::Chunk& chunk) {
    if (known.facts.state != ReplicaState::kCorrupt &&
        (known.facts.length_bytes != chunk.facts.length_bytes ||
         known.facts.crc32c != chunk.facts.crc32c)) {
      return Keep::kKnown;
    }
    const absl::Status of_found = VerifyRecord(chunk);
    if (IsMismatch(of_found)) return Keep::kKnown;
    if (of_found.ok() && durable) return Keep::kFound;
    const absl::Status of_known = verify_known(known);
    if (of_known.ok()) return Keep::kKnown;
    const bool known_is_lost = IsMismatch(of_known) || absl::IsNotFound(of_known);
    return of_found.ok() && known_is_lost ? Keep::kFound : Keep::kBoth;
  };
  std::vector<Move> moves;
  std::vector<ChunkIndex::Chunk> surplus;
  for (const ChunkIndex::Chunk& chunk : found) {
    ChunkIndex::Chunk known{chunk.handle, {}, PlaceOf(chunk.handle)};
    if (!BeginMove(known)) {
      surplus.push_back(chunk);
      continue;
    }
    Move& move = moves.emplace_back(Move{known, std::nullopt});
    switch (choose(known, chunk)) {
      case Keep::kKnown:
        surplus.push_back(chunk);
        break;
      case Keep::kFound:
        move.to = chunk;
        break;
      case Keep::kBoth:
        containers_->Unconfirm(chunk.place.container);
        containers_->Release(chunk.place.container, chunk.facts.length_bytes);
        break;
    }
  }
  absl::Status status = Discard(surplus);
  status.Update(EndMoves(moves));
  if (!status.ok()) LogWarning("containers.duplicate_not_removed", {{"error", status.ToString()}});
}

absl::Status ChunkStore::LoadContainer(uint64_t id, absl::Span<const ChunkHandle> damaged,
                                       ContainerReport& report) {
  const std::string path = ContainerPath(options_.folder, id);
  ASSIGN_OR_RETURN(const ContainerContents contents,
                   ReadContainer(fs_, options_.folder, {options_.cluster_id, id}, SyncFirst::kYes));
  if (contents.header == ContainerHeader::kNewer) {
    ++report.unknown_version;
    return absl::FailedPreconditionError("a newer release wrote it");
  }
  if (contents.header == ContainerHeader::kForeign) {
    ++report.quarantined;
    RETURN_IF_ERROR(fs_.RenameExclusive(
        path, JoinPath(layout_.QuarantineFolder(), "container." + ContainerName(id))));
    return absl::FailedPreconditionError("it belongs to another cluster, or has a wrong name");
  }
  if (contents.incomplete && contents.records.empty()) {
    return absl::DataLossError("the disk cannot read it");
  }
  LogDamage(path, contents);
  AdoptRecords(containers_->Add(id, contents), contents.records, contents.durable, damaged, report);
  return absl::OkStatus();
}

void ChunkStore::AdoptRecords(uint32_t number, absl::Span<const ScannedRecord> records,
                              bool durable, absl::Span<const ChunkHandle> damaged,
                              ContainerReport& report) {
  std::vector<ChunkIndex::Chunk> duplicates;
  {
    absl::MutexLock lock(&mu_);
    for (const auto& [record, has_bad_data] : records) {
      const bool corrupt =
          has_bad_data || std::binary_search(damaged.begin(), damaged.end(), record.handle);
      const ChunkIndex::Chunk chunk{
          .handle = record.handle,
          .facts = {record.length_bytes, record.crc32c,
                    corrupt ? ReplicaState::kCorrupt : ReplicaState::kUnverified},
          .place = {number, record.offset_bytes}};
      if (writing_.contains(chunk.handle) || deleting_.contains(chunk.handle) ||
          !index_.Insert(chunk.handle, chunk.facts, chunk.place)) {
        duplicates.push_back(chunk);
        continue;
      }
      ++report.chunks;
      report.corrupt += corrupt ? 1 : 0;
      NoteChangeLocked(chunk.handle);
      if (serving()) Notify(chunk.handle, std::nullopt);
    }
  }
  ResolveDuplicates(duplicates, durable);
}

void ChunkStore::DropDeletedRecords(uint32_t number, const ContainerContents& contents) {
  std::vector<std::shared_ptr<const OpenChunk>> dropped;  // closed outside the lock
  absl::MutexLock lock(&mu_);
  for (const ContainerRecord& record : contents.deleted) {
    if (index_.PlaceOf(record.handle) != ChunkPlace{number, record.offset_bytes}) continue;
    const ReplicaFacts before = *index_.Find(record.handle);
    index_.Erase(record.handle);
    containers_->Release(number, before.length_bytes);
    dropped.push_back(TakeOpenLocked(record.handle));
    Notify(record.handle, before);
  }
}

void ChunkStore::AdoptUnknownRecords(uint32_t number, const ContainerContents& contents,
                                     absl::Span<const ChunkHandle> damaged) {
  std::vector<ScannedRecord> unknown;
  for (const ScannedRecord& found : contents.records) {
    if (PlaceOf(found.record.handle) == ChunkPlace{number, found.record.offset_bytes}) continue;
    containers_->Retain(number, found.record.length_bytes);
    unknown.push_back(found);
  }
  containers_->Confirm(number, contents);
  ContainerReport report;
  AdoptRecords(number, unknown, contents.durable, damaged, report);
}

uint32_t ChunkStore::NextUnconfirmedContainer(uint32_t after) {
  return containers_->NextUnconfirmed(after);
}

absl::Status ChunkStore::ConfirmContainer(uint32_t number) {
  if (!containers_->IsUnconfirmed(number)) return absl::OkStatus();
  absl::MutexLock scanning(&container_scan_mu_);
  if (!containers_->IsUnconfirmed(number)) return absl::OkStatus();
  ASSIGN_OR_RETURN(const uint64_t id, containers_->IdOf(number));
  const auto read = [&]() -> absl::StatusOr<ContainerContents> {
    auto contents = ReadContainer(fs_, options_.folder, {options_.cluster_id, id}, SyncFirst::kYes);
    if (contents.ok() && (contents->header == ContainerHeader::kForeign ||
                          contents->header == ContainerHeader::kNewer)) {
      contents = absl::NotFoundError("another file has replaced the container");
    }
    if (absl::IsNotFound(contents.status())) containers_->SetMissing(number);
    return contents;
  };
  ASSIGN_OR_RETURN(ContainerContents contents, read());
  LogDamage(ContainerPath(options_.folder, id), contents);
  const auto is_held = [&](const ContainerRecord& record) {
    return PlaceOf(record.handle) == ChunkPlace{number, record.offset_bytes};
  };
  if (std::none_of(contents.deleted.begin(), contents.deleted.end(), is_held) &&
      std::all_of(contents.records.begin(), contents.records.end(),
                  [&](const ScannedRecord& found) { return is_held(found.record); })) {
    containers_->Confirm(number, contents);
    return absl::OkStatus();
  }
  // A concurrent delete also makes them differ, so look again when there is none.
  const ChangeMarkers::Change change(*markers_);
  absl::MutexLock exclusive(&containers_mu_);
  ASSIGN_OR_RETURN(contents, read());
  DropDeletedRecords(number, contents);
  AdoptUnknownRecords(number, contents, {});
  return absl::OkStatus();
}

void ChunkStore::DropContainers(const std::set<uint32_t>& numbers) {
  absl::MutexLock exclusive(&containers_mu_);
  for (auto page = ListChunks(ChunkHandle(0), kVisitChunksMax); !page.empty();
       page = ListChunks(page.back().handle, kVisitChunksMax)) {
    std::vector<std::shared_ptr<const OpenChunk>> dropped;  // closed outside the lock
    absl::MutexLock lock(&mu_);
    for (const ChunkIndex::Chunk& chunk : page) {
      if (!numbers.contains(chunk.place.container)) continue;
      const std::optional<ReplicaFacts> before = index_.Find(chunk.handle);
      if (index_.PlaceOf(chunk.handle) == chunk.place && index_.Erase(chunk.handle)) {
        dropped.push_back(TakeOpenLocked(chunk.handle));
        Notify(chunk.handle, before);
      }
    }
  }
  for (const uint32_t number : numbers) containers_->Forget(number);
}

absl::StatusOr<ChunkStore::ContainerReport> ChunkStore::ScanContainers(
    absl::Span<const ChunkHandle> damaged, const std::atomic<bool>* stop) {
  absl::MutexLock scanning(&container_scan_mu_);
  ASSIGN_OR_RETURN(const std::vector<uint64_t> ids, ListContainers(fs_, options_.folder));
  std::map<uint64_t, ContainerSet::Known> known = containers_->ById();
  const auto is_lost = [&](uint64_t id, const ContainerSet::Known& container) {
    return container.missing || (!std::binary_search(ids.begin(), ids.end(), id) &&
                                 !fs_.Exists(ContainerPath(options_.folder, id)).value_or(true));
  };
  std::set<uint32_t> lost;
  if (std::any_of(known.begin(), known.end(),
                  [&](const auto& entry) { return is_lost(entry.first, entry.second); })) {
    // A container that is being created or removed has no file either, so look again when none is.
    absl::MutexLock exclusive(&containers_mu_);
    known = containers_->ById();
    std::erase_if(known, [&](const auto& entry) {
      if (!is_lost(entry.first, entry.second)) return false;
      LogError("containers.missing", {{"file", ContainerPath(options_.folder, entry.first)}});
      containers_->SetMissing(entry.second.number);
      return lost.insert(entry.second.number).second;
    });
  }
  if (!lost.empty()) DropContainers(lost);
  // A killed process may have unlinked the last container, without marks, and not synced that.
  if (ids.empty() && !serving() && fs_.Exists(ContainersFolder(options_.folder)).value_or(false)) {
    fs_.SyncDir(ContainersFolder(options_.folder)).IgnoreError();
  }
  ContainerReport report;
  bool names_synced = false;
  for (const uint64_t id : ids) {
    if (stop != nullptr && stop->load()) return absl::CancelledError("the scan was stopped");
    if (known.contains(id)) continue;
    if (!std::exchange(names_synced, true)) {
      // What is reported must survive a power loss. Acknowledged chunks do even if this fails.
      fs_.SyncDir(ContainersFolder(options_.folder)).IgnoreError();
    }
    const ChangeMarkers::Change change(*markers_);
    absl::ReaderMutexLock using_containers(&containers_mu_);
    const absl::Status loaded = LoadContainer(id, damaged, report);
    if (loaded.ok() || absl::IsNotFound(loaded)) continue;
    if (containers_logged_.insert(id).second) {
      LogWarning("containers.not_loaded",
                 {{"file", ContainerPath(options_.folder, id)}, {"error", loaded.message()}});
    }
  }
  return report;
}

}  // namespace ballast::chunkserver
