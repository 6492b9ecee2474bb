// SPDX-License-Identifier: Apache-2.0
#include "services/chunkserver/store/compaction.h"

#include <algorithm>
#include <utility>

#include "common/base/status_macros.h"
#include "services/chunkserver/store/container_set.h"

namespace ballast::chunkserver {
namespace {

constexpr absl::Duration kPostponeMin = absl::Seconds(1);
constexpr absl::Duration kPostponeMax = absl::Hours(1);
constexpr absl::Duration kSampleIntervalMin = absl::Seconds(1);
constexpr absl::Duration kSampleIntervalMax = absl::Seconds(5);
// After holes have freed nothing. The cause may be a full disk, which passes.
constexpr absl::Duration kPunchPause = absl::Minutes(10);
constexpr uint64_t kUrgentBytesMax = GiB(4);
constexpr uint64_t kAmpleBytesMin = GiB(2);

uint64_t BatchBytes(const PackingOptions& options) { return options.container_bytes / 8; }

}  // namespace

absl::StatusOr<uint64_t> Compaction::Step(SteadyTime now) {
  absl::StatusOr<uint64_t> cost = Work(now);
  const uint32_t number = std::exchange(unconfirmed_, 0);
  if (number != 0) {
    store_.ConfirmContainer(number).IgnoreError();
    if (store_.containers_->IsUnconfirmed(number)) Postpone(number, now);
  }
  return cost;
}

absl::StatusOr<uint64_t> Compaction::Work(SteadyTime now) {
  const ChangeMarkers::Change change(*store_.markers_);
  absl::ReaderMutexLock using_containers(&store_.containers_mu_);
  if (!store_.serving()) return 0;
  const StoreCounters counters = store_.counters();
  credit_.Observe(now, counters.writes + counters.packed_deletes, counters.packed_deleted_bytes);
  const absl::Status chosen = container_ == 0 ? ChooseContainer(now) : absl::OkStatus();
  const uint64_t punch_cost = Punch(now);
  RETURN_IF_ERROR(chosen);
  if (unconfirmed_ != 0) return kFileCostBytes;
  if (container_ != 0) return CompactBatch(now);
  if (punch_cost > 0) return punch_cost;
  return migration_.Step(now, 2 * BatchBytes(store_.options_.packing),
                         [this](const auto& chunks) { return MoveChunks(chunks); });
}

absl::Status Compaction::ChooseContainer(SteadyTime now) {
  const ChunkStoreOptions& options = store_.options_;
  std::vector<ContainerUsage> containers = store_.containers_->Usage();
  store_.garbage_bytes_.store(SumGarbageBytes(containers));
  if (containers.empty() && !reserve_.has_value()) return absl::OkStatus();
  RETURN_IF_ERROR(store_.CheckChunksFolder());  // else the reserve would go to an empty mount point
  if (!reserve_.has_value()) {
    reserve_.emplace(store_.fs_, JoinPath(options.folder, "compaction_reserve"));
  }
  std::erase_if(postponed_,
                [&](const auto& entry) { return !store_.containers_->IdOf(entry.first).ok(); });
  for (ContainerUsage& container : containers) {
    const auto it = postponed_.find(container.number);
    container.postponed = it != postponed_.end() && now < it->second.until;
  }
  const StoreUsage usage = store_.Usage();
  if (!usage.space.has_value()) return absl::UnavailableError("the free space is unknown");
  const uint64_t available =
      usage.chunk_bytes_max - std::min(usage.chunk_bytes_max, usage.chunk_bytes);
  const CompactionLimits limits{
      .container_bytes = options.packing.container_bytes,
      .room_bytes = usage.space->free_bytes + reserve_->bytes(),
      .short_of_space =
          available < std::max(usage.chunk_bytes / 16, 2 * options.packing.container_bytes),
      .crowded = available < usage.chunk_bytes / 4,
      .idle = credit_.idle(),
      .credit_bytes = credit_.bytes(),
      .ample_space = available >= kAmpleBytesMin,
      .has_headroom =
          available >= std::clamp<uint64_t>(usage.chunk_bytes / 48, options.packing.container_bytes,
                                            kUrgentBytesMax),
      .punches = now >= punches_from_};
  short_of_space_ = limits.short_of_space;
  urgent_ =
      available < std::clamp(usage.chunk_bytes / 32, 2 * limits.container_bytes, kUrgentBytesMax);
  store_.compacting_bytes_.store(CompactingBytes(containers, limits));
  if (limits.has_headroom) PostponeShrinking(containers, now);
  to_punch_ = PlanHoles(containers, limits);
  const std::optional<ContainerUsage> chosen = PlanCompaction(containers, limits);
  if (!chosen.has_value()) {
    const uint64_t wanted = PlanCompactionReserve(containers, limits);
    // What was borrowed is taken back even from the space that is otherwise left free.
    reserve_->Fill(std::min(wanted, reserve_->bytes() + std::exchange(borrowed_bytes_, 0)), 0);
    reserve_->Fill(wanted, store_.BytesLeftFree(*usage.space));
    return reserve_->TakeError();
  }
  if (store_.containers_->IsUnconfirmed(chosen->number)) {
    unconfirmed_ = chosen->number;
    return absl::OkStatus();
  }
  store_.containers_->Deactivate(chosen->number);
  const absl::Status queued =
      chosen->live_bytes > 0 ? QueueRecords(chosen->number) : absl::OkStatus();
  // A delete may have unlinked it meanwhile.
  if (!queued.ok() && !absl::IsNotFound(queued)) {
    Postpone(chosen->number, now);
    return queued;
  }
  container_ = chosen->number;
  if (limits.idle) credit_.Spend(chosen->live_bytes);
  return absl::OkStatus();
}

// What cannot be punched is copied later, which meets and reports the same errors.
uint64_t Compaction::Punch(SteadyTime now) {
  const std::vector<uint32_t> numbers = std::exchange(to_punch_, {});
  for (const uint32_t number : numbers) {
    const auto punched = store_.containers_->Punch(number, [&](const ContainerRecord& record) {
      return store_.PlaceOf(record.handle) == ChunkPlace{number, record.offset_bytes};
    });
    if (punched.ok() && 2 * punched->hole_bytes < punched->wanted_bytes)
      punches_from_ = now + kPunchPause;
  }
  if (!numbers.empty() && short_of_space_ && store_.options_.on_news != nullptr)
    store_.options_.on_news();
  return numbers.size() * kFileCostBytes;
}

absl::Status Compaction::QueueRecords(uint32_t number) {
  const ChunkStoreOptions& options = store_.options_;
  ASSIGN_OR_RETURN(const uint64_t id, store_.containers_->IdOf(number));
  ASSIGN_OR_RETURN(
      const ContainerContents contents,
      ReadContainer(store_.fs_, options.folder, {options.cluster_id, id}, SyncFirst::kNo));
  for (const auto& [record, damaged] : contents.records) {
    queue_.push_back({.handle = record.handle,
                      .facts = {record.length_bytes, record.crc32c},
                      .place = {number, record.offset_bytes}});
  }
  return absl::OkStatus();
}

void Compaction::PostponeShrinking(std::vector<ContainerUsage>& containers, SteadyTime now) {
  if (now - sampled_at_ > kSampleIntervalMax) sample_.clear();
  if (now - sampled_at_ >= kSampleIntervalMin) {
    shrinking_ = ShrinkingContainers(sample_, containers);
    sample_ = containers;
    sampled_at_ = now;
  }
  for (ContainerUsage& container : containers) {
    container.postponed |= container.live_bytes > 0 && shrinking_.contains(container.number);
  }
}

void Compaction::Postpone(uint32_t number, SteadyTime now) {
  Postponed& postponed = postponed_[number];
  postponed.pause = std::clamp(2 * postponed.pause, kPostponeMin, kPostponeMax);
  postponed.until = now + postponed.pause;
}

absl::StatusOr<uint64_t> Compaction::CompactBatch(SteadyTime now) {
  std::vector<ChunkIndex::Chunk> batch;
  uint64_t bytes = 0;
  // A batch costs a hard disk five seeks, but writes wait behind a long one.
  const uint64_t bytes_max = BatchBytes(store_.options_.packing) * (credit_.idle() ? 4 : 1);
  for (; !queue_.empty() && bytes < bytes_max; queue_.pop_front()) {
    if (store_.PlaceOf(queue_.front().handle) != queue_.front().place) continue;  // deleted
    batch.push_back(queue_.front());
    bytes += RecordBytes(batch.back().facts.length_bytes);
  }
  absl::Status status = MoveChunks(batch).status();
  if (!status.ok() || queue_.empty()) {
    queue_.clear();
    const uint32_t number = std::exchange(container_, 0);
    const absl::StatusOr<bool> removed = store_.containers_->RemoveIfEmpty(number);
    if (!removed.value_or(false)) Postpone(number, now);
    status.Update(removed.status());
    if (short_of_space_ && store_.options_.on_news != nullptr) store_.options_.on_news();
  }
  RETURN_IF_ERROR(status);
  return bytes + kFileCostBytes;
}

absl::StatusOr<size_t> Compaction::MoveChunks(const std::vector<ChunkIndex::Chunk>& chunks) {
  std::vector<ChunkStore::Move> moves;
  for (ChunkIndex::Chunk chunk : chunks) {
    if (store_.BeginMove(chunk)) moves.push_back({chunk, std::nullopt});
  }
  absl::Status status = Copy(moves);
  status.Update(store_.DiskError(store_.EndMoves(moves)));
  RETURN_IF_ERROR(status);
  return std::ranges::count_if(moves, [](const auto& move) { return move.to.has_value(); });
}

absl::StatusOr<std::string> Compaction::Read(const ChunkIndex::Chunk& chunk) {
  ASSIGN_OR_RETURN(const auto open, store_.OpenFile(chunk.handle, chunk.facts));
  std::string data(chunk.facts.length_bytes, '\0');
  RETURN_IF_ERROR(store_.ReadAndVerify(*open, 0, data.size(), data.data()));
  return data;
}

// Sets `to` of each move whose copy is durable and intact.
absl::Status Compaction::Copy(std::vector<ChunkStore::Move>& moves) {
  std::deque<std::string> data;
  std::vector<ContainerSet::NewRecord> records;
  std::vector<ChunkStore::Move*> copied;  // parallel to `records`
  for (ChunkStore::Move& move : moves) {
    if (move.from.facts.state == ReplicaState::kCorrupt) continue;
    absl::StatusOr<std::string> read = Read(move.from);
    if (absl::IsUnavailable(read.status())) return read.status();
    if (!read.ok()) {
      if (!absl::IsNotFound(read.status())) store_.MarkCorrupt(move.from.handle, read.status());
      continue;
    }
    records.push_back({.handle = move.from.handle,
                       .data = data.emplace_back(*std::move(read)),
                       .crc32c = move.from.facts.crc32c,
                       .moved = true});
    if (IsLargeRecord(data.back().size())) records.back().blocks = ComputeBlocks(data.back());
    copied.push_back(&move);
  }
  if (records.empty()) return absl::OkStatus();
  store_.containers_->Append(absl::MakeSpan(records));
  // Once a record of a call has failed, so have all behind it.
  size_t placed = 0;
  const auto count_placed = [&] {
    while (placed < records.size() && records[placed].place.ok()) ++placed;
  };
  count_placed();
  if (absl::IsResourceExhausted(records.back().place.status()) && reserve_.has_value()) {
    borrowed_bytes_ += reserve_->bytes();
    if (reserve_->GiveBack(reserve_->bytes())) {
      store_.containers_->Append(absl::MakeSpan(records).subspan(placed));
      count_placed();
    }
  }
  std::vector<ChunkIndex::Chunk> copies;
  copies.reserve(placed);
  for (size_t i = 0; i < placed; ++i) {
    copies.push_back({records[i].handle, copied[i]->from.facts, *records[i].place});
  }
  if (const absl::Status intact = ReadBack(copies); !intact.ok()) {
    store_.Discard(copies).IgnoreError();
    return store_.DiskError(intact);
  }
  for (size_t i = 0; i < placed; ++i) copied[i]->to = copies[i];
  return store_.DiskError(records.back().place.status());
}

// The original may be the only replica, or one whose verification a master relies on.
absl::Status Compaction::ReadBack(absl::Span<const ChunkIndex::Chunk> copies) {
  const ChunkStoreOptions& options = store_.options_;
  while (!copies.empty()) {
    const ChunkPlace first = copies.front().place;
    size_t count = 1;
    while (count < copies.size() && copies[count].place.container == first.container) ++count;
    const ChunkIndex::Chunk& last = copies[count - 1];
    const uint64_t end = last.place.offset_bytes + RecordBytes(last.facts.length_bytes);
    ASSIGN_OR_RETURN(const uint64_t id, store_.containers_->IdOf(first.container));
    const std::string path = ContainerPath(options.folder, id);
    ASSIGN_OR_RETURN(std::string bytes, ReadFromDevice(store_.fs_, path, first.offset_bytes,
                                                       end - first.offset_bytes));
    bytes.resize(end - first.offset_bytes);
    for (const ChunkIndex::Chunk& copy : copies.first(count)) {
      const auto record =
          absl::string_view(bytes).substr(copy.place.offset_bytes - first.offset_bytes);
      if (!IsRecordIntact({options.cluster_id, id}, RecordOf(copy), record)) {
        return absl::DataLossError(path + " does not return what was written to it");
      }
    }
    copies.remove_prefix(count);
  }
  return absl::OkStatus();
}

}  // namespace ballast::chunkserver
