// SPDX-License-Identifier: Apache-2.0
#include "services/chunkserver/control/command_runner.h"

#include <string>
#include <utility>
#include <vector>

#include "common/base/log.h"
#include "common/base/status_macros.h"
#include "common/types/chunks/stripe.h"
#include "common/types/error.h"

namespace ballast::chunkserver {
namespace {

// A running Delete cannot be cancelled, so a batch is limited to about a second of a hard disk.
constexpr size_t kBatchContainersMax = 32;
constexpr size_t kBatchFilesMax = 128;
constexpr size_t kConvertedMax = 1024;

std::vector<absl::Status> DeleteUnexpired(ChunkStore& store,
                                          const std::vector<QueuedCommand>& batch,
                                          SteadyTime oldest) {
  std::vector<size_t> positions;
  std::vector<ChunkStore::Deletion> deletions;
  for (size_t i = 0; i < batch.size(); ++i) {
    if (batch[i].ordered_after < oldest) continue;
    const v1::Command& command = batch[i].command;
    positions.push_back(i);
    deletions.push_back({ChunkHandle(command.handle()), command.delete_replica().length_bytes()});
  }
  const std::vector<absl::Status> deleted = store.DeleteBatch(deletions);
  std::vector<absl::Status> outcomes(batch.size(),
                                     absl::AbortedError("this delete command has expired"));
  for (size_t i = 0; i < deleted.size(); ++i) {
    outcomes[positions[i]] = deleted[i];
    if (!deleted[i].ok()) continue;
    const auto cause = batch[positions[i]].command.delete_replica().cause();
    // Forming a bundle trims two replicas of every small chunk.
    const bool is_routine =
        cause == v1::Command::Delete::CAUSE_TRIM && deletions[i].length_bytes < kCodedChunkBytesMin;
    Log(is_routine ? LogLevel::kDebug : LogLevel::kInfo, "command_runner.deleted",
        {{"chunk", deletions[i].handle.ToString()},
         {"cause", v1::Command::Delete::Cause_Name(cause)}});
  }
  return outcomes;
}

bool IsRebuild(const v1::Command::Replicate& replicate) {
  return replicate.has_derivation() && !replicate.derivation().is_new();
}

absl::StatusOr<std::optional<v1::Bundle>> ReadBundleTrailer(ChunkStore& store, ChunkHandle handle) {
  ASSIGN_OR_RETURN(const ReplicaFacts facts, store.Stat(handle));
  if (facts.length_bytes > kBundlePieceBytesMax) return std::optional<v1::Bundle>();
  ASSIGN_OR_RETURN(const std::shared_ptr<const OpenChunk> chunk, store.Open(handle));
  const size_t blocks = chunk->header.blocks.size();
  std::string data(blocks * kBlockBytes, '\0');
  ASSIGN_OR_RETURN(const size_t bytes, store.ReadBlocks(*chunk, 0, blocks, data.data()));
  return ParseBundleTrailer(handle, {data.data(), bytes});
}

v1::CommandResult ReadLabel(ChunkStore& store, LabelStore& labels, const v1::Command& command) {
  const ChunkHandle handle(command.handle());
  const absl::StatusOr<std::optional<v1::StripeLabel>> label = labels.Get(handle);
  v1::CommandResult result = MakeCommandResult(command, label.status());
  if (!label.ok()) return result;
  if (label->has_value()) {
    *result.mutable_label() = **label;
    return result;
  }
  const absl::StatusOr<std::optional<v1::Bundle>> bundle = ReadBundleTrailer(store, handle);
  if (bundle.ok() && bundle->has_value()) *result.mutable_bundle() = **bundle;
  // A damaged replica has no trailer, however often it is asked.
  if (bundle.ok() || absl::IsDataLoss(bundle.status())) return result;
  return MakeCommandResult(command, bundle.status());
}

}  // namespace

CommandRunner::CommandRunner(ChunkStore& store, ServerIdentity& identity, FenceTable fences,
                             Clock& clock, std::shared_ptr<PostGate> gate,
                             PostBlocking post_blocking, ChunkCopier& copier,
                             TrafficControl* traffic, OnResult on_result)
    : store_(store),
      labels_(std::make_shared<LabelStore>(store)),
      identity_(identity),
      clock_(clock),
      gate_(std::move(gate)),
      post_blocking_(std::move(post_blocking)),
      copier_(copier),
      traffic_(traffic),
      on_result_(std::move(on_result)),
      queue_(CommandLimits{.commands_max = kCommandsMax,
                           .copies_max = copier.options().copies_max,
                           .small_copies_max = copier.options().small_copies_max,
                           .small_copy_bytes_max = copier.options().small_copy_bytes_max},
             std::move(fences)) {}

void CommandRunner::Take(uint64_t source,
                         const google::protobuf::RepeatedPtrField<v1::Command>& commands,
                         SteadyTime ordered_after) {
  for (const v1::Command& command : commands) {
    const bool is_packed = store_.PlaceOf(ChunkHandle(command.handle())).packed();
    if (auto refused = queue_.Offer(source, command, ordered_after, is_packed)) {
      on_result_(
          QueuedCommand{.source = source, .command = command, .ordered_after = ordered_after},
          *std::move(refused));
    }
  }
  Advance();
}

void CommandRunner::Advance() {
  if (queue_.NeedsFencesDurable() && !storing_fences_) {
    storing_fences_ = true;
    post_blocking_([this, gate = gate_, &identity = identity_, encoded = queue_.fences().Encode(),
                    version = queue_.fences().version()] {
      const absl::Status status = identity.StoreFences(encoded);
      gate->Post([this, version, status] { OnFencesStored(version, status); });
    });
  }
  while (std::optional<CommandQueue::Next> next = queue_.TakeNext()) {
    if (next->refused.has_value()) {
      on_result_(next->queued, *std::move(next->refused));
    } else if (next->queued.command.has_replicate()) {
      RunCopy(next->queued);
    } else if (next->queued.command.has_delete_replica()) {
      RunDeletes(next->queued);
    } else if (next->queued.command.has_label()) {
      RunLabels(next->queued);
    } else {
      Run(std::move(next->queued));
    }
  }
}

void CommandRunner::OnFencesStored(uint64_t version, const absl::Status& status) {
  storing_fences_ = false;
  if (!status.ok()) {
    // Perhaps the disk is full, and what waits are the deletes that would change that. The file
    // holds the old table or the new one, and whatever waits goes on waiting; the next command that
    // comes, which is one of these again at the latest, tries anew with a new file.
    LogError("command_runner.fences_not_stored", {{"error", status.ToString()}});
    return;
  }
  queue_.OnFencesDurable(version);
  Advance();
}

void CommandRunner::RunDeletes(const QueuedCommand& first) {
  std::set<uint32_t> containers;
  size_t files = 0;
  const auto fits = [&](ChunkHandle handle) {
    const ChunkPlace place = store_.PlaceOf(handle);
    if (!place.packed()) return ++files < kBatchFilesMax;
    if (containers.size() < kBatchContainersMax) containers.insert(place.container);
    return containers.contains(place.container);
  };
  post_blocking_([this, gate = gate_, &store = store_, &clock = clock_, age_max = delete_age_,
                  batch = queue_.TakeBatch(first, fits)]() mutable {
    // The age is checked as late as possible.
    std::vector<absl::Status> outcomes = DeleteUnexpired(store, batch, clock.SteadyNow() - age_max);
    gate->Post([this, batch = std::move(batch), outcomes = std::move(outcomes)] {
      queue_.FinishBatch();
      for (size_t i = 0; i < batch.size(); ++i) {
        on_result_(batch[i], MakeCommandResult(batch[i].command, outcomes[i]));
      }
      Advance();
    });
  });
}

void CommandRunner::Run(QueuedCommand queued) {
  const ChunkHandle handle(queued.command.handle());
  post_blocking_([this, gate = gate_, &store = store_, handle,
                  is_converted = converted_.erase(handle) > 0, queued = std::move(queued)] {
    // For a Keep the queue has cancelled the deletes that waited; what ran is over.
    const auto result = MakeCommandResult(
        queued.command, queued.command.has_keep() ? store.LookFor(handle).status()
                                                  : store.Verify(handle, is_converted).status());
    gate->Post([this, queued, result] { OnDone(queued, result); });
  });
}

void CommandRunner::RunLabels(const QueuedCommand& first) {
  size_t count = 0;
  const auto fits = [&count](ChunkHandle) { return ++count < kBatchFilesMax; };
  post_blocking_([this, gate = gate_, &store = store_, labels = labels_,
                  batch = queue_.TakeBatch(first, fits)]() mutable {
    // Once all are written, each file needs one sync. A failure recurs in the second pass.
    for (const QueuedCommand& queued : batch) {
      if (const v1::Command& command = queued.command; command.label().has_label()) {
        labels
            ->Put(ChunkHandle(command.handle()), command.label().label(),
                  LabelStore::Durable::kEventually)
            .IgnoreError();
      }
    }
    std::vector<v1::CommandResult> results;
    results.reserve(batch.size());
    for (const QueuedCommand& queued : batch) {
      const v1::Command& command = queued.command;
      results.push_back(command.label().has_label()
                            ? MakeCommandResult(command, labels->Put(ChunkHandle(command.handle()),
                                                                     command.label().label()))
                            : ReadLabel(store, *labels, command));
    }
    gate->Post([this, batch = std::move(batch), results = std::move(results)] {
      queue_.FinishBatch();
      for (size_t i = 0; i < batch.size(); ++i) on_result_(batch[i], results[i]);
      Advance();
    });
  });
}

void CommandRunner::RunCopy(const QueuedCommand& queued) {
  const v1::Command::Replicate& replicate = queued.command.replicate();
  CopyOrder order;
  order.handle = ChunkHandle(queued.command.handle());
  order.length_bytes = replicate.length_bytes();
  order.crc32c = Crc32c{replicate.crc32c()};
  if (replicate.has_derivation()) order.derivation = replicate.derivation();
  if (replicate.derivation().is_new()) {
    order.crc32c.reset();
    if (converted_.size() == kConvertedMax) converted_.clear();  // of attempts that have failed
    if (!replicate.derivation().has_bundle()) converted_.insert(order.handle);
  }
  order.traffic = replicate.traffic();
  order.uses_reserve = replicate.uses_reserve();
  if (traffic_ != nullptr) {
    order.gate = traffic_->GateForCopy(replicate.traffic(), replicate.total_share_ppm(),
                                       replicate.deferrable());
  }
  order.sources.assign(replicate.sources().begin(), replicate.sources().end());
  copier_.Copy(std::move(order), [this, gate = gate_, &store = store_, labels = labels_,
                                  queued](const CopyResult& result) {
    const v1::Command& command = queued.command;
    if (result.status.ok() && command.replicate().has_label()) {
      // The copy counts without it: the other fragments have the same label, and the scrub stores it again.
      const auto durable = IsRebuild(command.replicate()) ? LabelStore::Durable::kEventually
                                                          : LabelStore::Durable::kOnReturn;
      labels->Put(ChunkHandle(command.handle()), command.replicate().label(), durable)
          .IgnoreError();
    }
    absl::Status status = result.status;
    const v1::Command::Derivation& derivation = command.replicate().derivation();
    if (status.ok() && derivation.has_bundle() && !derivation.check_only()) {
      // CHECKSUM_MISMATCH would mean wrong parity.
      const absl::Status read = store.Verify(ChunkHandle(command.handle())).status();
      if (!read.ok()) status = MakeError(v1::REASON_COPY_FAILED, read.message());
    } else if (result.bytes > 0 && IsRebuild(command.replicate())) {
      // The master would ask for this next. Damage is reported like any other.
      store.Verify(ChunkHandle(command.handle())).IgnoreError();
    }
    v1::CommandResult outcome = MakeCommandResult(command, status, result.bytes);
    if (status.ok() && derivation.has_bundle()) outcome.set_crc32c(result.crc32c.value);
    gate->Post([this, queued, outcome] { OnDone(queued, outcome); });
  });
}

void CommandRunner::OnDone(const QueuedCommand& queued, const v1::CommandResult& result) {
  queue_.Finish(queued);
  on_result_(queued, result);
  Advance();
}

}  // namespace ballast::chunkserver
