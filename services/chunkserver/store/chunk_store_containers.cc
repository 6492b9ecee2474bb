// SPDX-License-Identifier: Apache-2.0
#include <algorithm>
#include <set>
#include <utility>

#include "absl/strings/str_cat.h"
#include "common/base/check.h"
#include "common/base/log.h"
#include "common/base/status_macros.h"
#include "common/types/chunks/blocks.h"
#include "common/types/error.h"
#include "services/chunkserver/store/chunk_store.h"
#include "services/chunkserver/store/container_set.h"

namespace ballast::chunkserver {

// How the store learns what its containers hold.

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

absl::Status BadRecord(const ChunkIndex::Chunk& chunk, uint64_t id) {
  return MakeError(v1::REASON_CHECKSUM_MISMATCH,
                   absl::StrCat("the record at offset ", chunk.place.offset_bytes, " of container ",
                                ContainerName(id), " does not match its checksum"));
}

}  // namespace

// A crash during a move leaves two copies. One should go now, or it could outlive a delete. If a
// failed read hides which one is intact, both stay, and the next audit or start decides.
void ChunkStore::ResolveDuplicates(absl::Span<const ChunkIndex::Chunk> found, bool durable) {
  // Unlike Verify, this works before the store serves.
  const auto verify_known = [this](const ChunkIndex::Chunk& chunk) -> absl::Status {
    const auto open = OpenFile(chunk.handle, chunk.facts, /*from_disk=*/true);
    if (!open.ok() || (*open)->packed) return open.status();
    ASSIGN_OR_RETURN(
        const std::string data,
        ReadFromDevice(fs_, FileOf(chunk.handle), kChunkPrefixBytes, chunk.facts.length_bytes));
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
      const bool corrupt = has_bad_data || std::ranges::binary_search(damaged, record.handle);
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
  if (std::ranges::none_of(contents.deleted, is_held) &&
      std::ranges::all_of(contents.records, is_held, &ScannedRecord::record)) {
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
  const auto is_lost = [&](const std::pair<const uint64_t, ContainerSet::Known>& entry) {
    const auto& [id, container] = entry;
    return container.missing || (!std::binary_search(ids.begin(), ids.end(), id) &&
                                 !fs_.Exists(ContainerPath(options_.folder, id)).value_or(true));
  };
  std::set<uint32_t> lost;
  if (std::ranges::any_of(known, is_lost)) {
    // A container that is being created or removed has no file either, so look again when none is.
    absl::MutexLock exclusive(&containers_mu_);
    known = containers_->ById();
    std::erase_if(known, [&](const auto& entry) {
      if (!is_lost(entry)) return false;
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

// The store's operations on chunks in containers.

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
    if (chunks[index].rarely_read || !AdmitToCache(record.data.size())) {
      DropPackedFromCache(record.handle);
    }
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
  if (!place.packed()) return FileOf(handle);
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
      const absl::Status removed = fs_.Remove(layout_.ChunkFile(copy.handle));
      status.Update(absl::IsNotFound(removed) ? fs_.Remove(layout_.LinkFile(copy.handle))
                                              : removed);
      folders.insert(layout_.ChunkFolder(copy.handle));
    }
  }
  if (!folders.empty()) status.Update(markers_->Sync());
  for (const std::string& folder : folders) status.Update(fs_.SyncDir(folder));
  for (const auto& [number, marked] : records) {
    ContainerSet::Marks marks{number, marked};
    containers_->MarkAllDeleted(absl::MakeSpan(&marks, 1));
    status.Update(marks.outcome);
    for (const ContainerRecord& record : marked) containers_->Release(number, record.length_bytes);
  }
  return status;
}

}  // namespace ballast::chunkserver
