// SPDX-License-Identifier: Apache-2.0
#include "services/chunkserver/core/command_queue.h"

#include <algorithm>
#include <utility>

#include "absl/container/flat_hash_set.h"
#include "absl/strings/str_cat.h"
#include "common/base/check.h"
#include "common/base/status_macros.h"
#include "common/base/uuid.h"
#include "common/types/chunks/stripe.h"
#include "common/types/cluster/shard_config.h"
#include "common/types/error.h"
#include "common/types/limits.h"
#include "services/chunkserver/core/container_format.h"

namespace ballast::chunkserver {
namespace {

constexpr int kCopySourcesMax = 7;

FencePair PairOf(const v1::Command& command) {
  return FencePair{ConfigVersion(command.fence().config_version()),
                   RaftTerm(command.fence().term())};
}

ShardId ShardOf(const v1::Command& command) { return ChunkHandle(command.handle()).shard(); }

absl::Status StaleFence(const v1::Command& command, FencePair highest) {
  const FencePair own = PairOf(command);
  return MakeError(
      v1::REASON_STALE_FENCE,
      absl::StrCat("command of (configuration ", own.config_version.value(), ", term ",
                   own.term.value(), ") after one of (", highest.config_version.value(), ", ",
                   highest.term.value(), ") for shard ", ShardOf(command).value()));
}

absl::Status Overtaken() { return absl::AbortedError("a later command requires this replica"); }

absl::Status ValidateSources(
    const google::protobuf::RepeatedPtrField<v1::ReplicaLocation>& sources) {
  for (const v1::ReplicaLocation& source : sources) {
    if (!IsUuid(source.server_id())) {
      return InvalidArgument("a source's server id must be a UUID");
    }
    RETURN_IF_ERROR(ValidateAddress(source.address()));
  }
  return absl::OkStatus();
}

absl::Status ValidateDerivation(const v1::Command::Derivation& derivation, uint32_t length_bytes) {
  RETURN_IF_ERROR(ValidateStripe(derivation.source()));
  for (const v1::Stripe::Fragment& fragment : derivation.source().fragments()) {
    RETURN_IF_ERROR(ValidateSources(fragment.replicas()));
  }
  const StripeGeometry result{ErasureProfile::Of(derivation), derivation.source().length_bytes()};
  if (!result.valid() || derivation.index() >= result.profile.fragments() ||
      result.FragmentBytes(derivation.index()) != length_bytes ||
      (derivation.is_new() && derivation.check_only())) {
    return InvalidArgument("the derivation does not describe a fragment of this length");
  }
  return absl::OkStatus();
}

absl::Status ValidatePieceDerivation(const v1::Command& command) {
  const v1::Command::Derivation& derivation = command.replicate().derivation();
  const v1::Bundle& bundle = derivation.bundle();
  RETURN_IF_ERROR(ValidateBundle(bundle));
  for (const v1::Bundle::Piece& piece : bundle.pieces()) {
    RETURN_IF_ERROR(ValidateSources(piece.replicas()));
  }
  if (derivation.index() >= ErasureProfile::Of(bundle).fragments() ||
      (derivation.is_new() && derivation.index() < bundle.data_fragments())) {
    return InvalidArgument("the derivation has an invalid index");
  }
  const v1::Bundle::Piece& piece = bundle.pieces(static_cast<int>(derivation.index()));
  if (piece.length_bytes() != command.replicate().length_bytes() ||
      (piece.handle() != command.handle() && !derivation.check_only())) {
    return InvalidArgument("the derivation describes another piece of the bundle");
  }
  return absl::OkStatus();
}

// The memory for the inputs and the result. 0 if it is not a small copy.
uint64_t SmallCopyBytes(const v1::Command::Replicate& order) {
  if (order.derivation().has_bundle()) {
    const v1::Bundle& bundle = order.derivation().bundle();
    return uint64_t{bundle.pieces().rbegin()->length_bytes()} * (bundle.data_fragments() + 2);
  }
  const uint64_t length = order.length_bytes();
  return order.has_derivation() || length >= kCodedChunkBytesMin ? 0 : 2 * length;
}

absl::Status ValidateReplicate(const v1::Command::Replicate& order) {
  if (order.has_derivation()) return ValidateDerivation(order.derivation(), order.length_bytes());
  if (order.sources_size() < 1 || order.sources_size() > kCopySourcesMax) {
    return InvalidArgument(absl::StrCat("a copy needs 1 to ", kCopySourcesMax, " sources"));
  }
  RETURN_IF_ERROR(ValidateSources(order.sources()));
  if (order.length_bytes() < 1 || order.length_bytes() > kChunkBytesMax) {
    return InvalidArgument(absl::StrCat("a chunk must have 1 to ", kChunkBytesMax, " bytes"));
  }
  return absl::OkStatus();
}

absl::Status Validate(const v1::Command& command) {
  if (command.handle() == 0 || command.command_id() == 0) {
    return InvalidArgument("a command needs a handle and an id");
  }
  if (command.fence().config_version() == 0 || command.fence().term() == 0) {
    return InvalidArgument("a command needs a fence with configuration and term");
  }
  switch (command.order_case()) {
    case v1::Command::kDeleteReplica:
      if (command.delete_replica().cause() == v1::Command::Delete::CAUSE_UNSPECIFIED) {
        return InvalidArgument("a delete needs a cause");
      }
      return absl::OkStatus();
    case v1::Command::kVerify:
    case v1::Command::kKeep:
      return absl::OkStatus();
    case v1::Command::kLabel:
      return command.label().has_label()
                 ? ValidateLabel(ChunkHandle(command.handle()), command.label().label())
                 : absl::OkStatus();
    case v1::Command::kReplicate:
      if (command.replicate().has_label()) {
        RETURN_IF_ERROR(ValidateLabel(ChunkHandle(command.handle()), command.replicate().label()));
      }
      if (command.replicate().derivation().has_bundle()) return ValidatePieceDerivation(command);
      return ValidateReplicate(command.replicate());
    case v1::Command::ORDER_NOT_SET:
      break;
  }
  return InvalidArgument("unknown command kind");
}

bool Same(const v1::Command& a, const v1::Command& b) {
  return a.handle() == b.handle() && a.command_id() == b.command_id() && PairOf(a) == PairOf(b);
}

}  // namespace

v1::CommandResult MakeCommandResult(const v1::Command& command, const absl::Status& status,
                                    uint64_t bytes) {
  v1::CommandResult result;
  result.set_command_id(command.command_id());
  result.set_handle(command.handle());
  result.set_code(static_cast<uint32_t>(status.code()));
  result.set_reason(ReasonOf(status));
  std::string text(status.message().substr(0, kResultTextBytesMax));
  // The text may be another server's, and a string that is no UTF-8 would spoil the whole
  // heartbeat.
  std::ranges::replace_if(
      text, [](char c) { return c < ' ' || c > '~'; }, '?');
  result.set_text(std::move(text));
  result.set_bytes(bytes);
  return result;
}

CommandQueue::CommandQueue(const CommandLimits& limits, FenceTable durable)
    : limits_(limits),
      fences_(std::move(durable)),
      durable_version_(fences_.version()),
      late_deletes_(limits.wanted_max) {}

CommandQueue::Slots& CommandQueue::SlotsFor(const Entry& entry) {
  const v1::Command& command = entry.queued.command;
  if (entry.memory_bytes > 0) {
    const bool is_repair = command.replicate().traffic() == v1::TRAFFIC_CLASS_REPAIR;
    return is_repair ? small_repairs_ : small_copies_;
  }
  if (command.has_verify() && entry.is_packed) return packed_verifies_;
  return command.has_replicate() ? copies_ : command.has_verify() ? verifies_ : others_;
}

void CommandQueue::ForgetDeletes(uint64_t source) {
  queue_.remove_if([&](const Entry& entry) {
    return !entry.running && entry.queued.source == source &&
           entry.queued.command.has_delete_replica();
  });
}

std::optional<v1::CommandResult> CommandQueue::Offer(uint64_t source, const v1::Command& command,
                                                     SteadyTime ordered_after, bool is_packed) {
  if (const absl::Status valid = Validate(command); !valid.ok()) {
    return MakeCommandResult(command, valid);
  }
  if (!fences_.Admit(ShardOf(command), PairOf(command))) {
    return MakeCommandResult(command, StaleFence(command, fences_.Highest(ShardOf(command))));
  }
  for (Entry& entry : queue_) {
    if (Same(entry.queued.command, command)) {
      if (!entry.running) {
        entry.queued.source = source;  // the older stream is likely gone
        entry.queued.ordered_after = std::max(entry.queued.ordered_after, ordered_after);
      }
      return std::nullopt;
    }
  }
  const ChunkHandle handle(command.handle());
  if (command.has_delete_replica() &&
      late_deletes_.IsLate(handle, PairOf(command), command.command_id())) {
    return MakeCommandResult(command, Overtaken());
  }
  if (queue_.size() >= limits_.commands_max) {
    return MakeCommandResult(
        command, MakeError(v1::REASON_OVERLOADED,
                           absl::StrCat(queue_.size(), " commands are waiting on this server")));
  }
  if (command.has_keep() || command.has_replicate()) {
    late_deletes_.Want(handle, PairOf(command), command.command_id());
  }
  if (command.has_keep()) {
    for (Entry& entry : queue_) {
      const v1::Command& earlier = entry.queued.command;
      if (earlier.handle() == command.handle() && earlier.has_delete_replica() && !entry.running) {
        entry.cancelled = true;
      }
    }
  }
  queue_.push_back(Entry{
      .queued = QueuedCommand{.source = source, .command = command, .ordered_after = ordered_after},
      .fence_version = fences_.version(),
      .is_packed = is_packed,
      .memory_bytes = limits_.small_copies_max > 0 ? SmallCopyBytes(command.replicate()) : 0});
  return std::nullopt;
}

void CommandQueue::OnFencesDurable(uint64_t version) {
  CHECK_LE(version, fences_.version());
  durable_version_ = std::max(durable_version_, version);
}

std::optional<CommandQueue::Next> CommandQueue::TakeNext() {
  absl::flat_hash_set<uint64_t> busy;
  for (auto it = queue_.begin(); it != queue_.end(); ++it) {
    const v1::Command& command = it->queued.command;
    if (it->cancelled) {
      Next next{.queued = it->queued, .refused = MakeCommandResult(command, Overtaken())};
      queue_.erase(it);
      return next;
    }
    const bool is_free = busy.insert(command.handle()).second;
    Slots& slots = SlotsFor(*it);
    if (it->running || !is_free || it->fence_version > durable_version_) {
      continue;
    }
    if (batch_running_ && (command.has_delete_replica() || command.has_label())) {
      continue;
    }
    Next next{.queued = it->queued, .refused = std::nullopt};
    const FencePair highest = fences_.Highest(ShardOf(command));
    if (PairOf(command) < highest) {
      next.refused = MakeCommandResult(command, StaleFence(command, highest));
      queue_.erase(it);
      return next;
    }
    if (slots.running >= slots.most || slots.memory_bytes > limits_.small_copy_bytes_max) {
      continue;
    }
    it->running = true;
    ++slots.running;
    slots.memory_bytes += it->memory_bytes;
    return next;
  }
  return std::nullopt;
}

void CommandQueue::Finish(const QueuedCommand& done) {
  const auto it = std::ranges::find_if(queue_, [&](const Entry& entry) {
    return entry.running && Same(entry.queued.command, done.command);
  });
  CHECK(it != queue_.end()) << done.command.handle();
  Slots& slots = SlotsFor(*it);
  --slots.running;
  slots.memory_bytes -= it->memory_bytes;
  queue_.erase(it);
}

std::vector<QueuedCommand> CommandQueue::TakeBatch(const QueuedCommand& first,
                                                   absl::FunctionRef<bool(ChunkHandle)> fits) {
  CHECK(!batch_running_);
  batch_running_ = true;
  std::vector<QueuedCommand> batch;
  absl::flat_hash_set<uint64_t> busy;
  for (Entry& entry : queue_) {
    const v1::Command& command = entry.queued.command;
    const bool may_run = busy.insert(command.handle()).second &&
                         command.order_case() == first.command.order_case() && !entry.running &&
                         !entry.cancelled && entry.fence_version <= durable_version_ &&
                         PairOf(command) == fences_.Highest(ShardOf(command));
    if (Same(command, first.command) || (may_run && fits(ChunkHandle(command.handle())))) {
      entry.running = entry.batched = true;
      batch.push_back(entry.queued);
    }
  }
  return batch;
}

void CommandQueue::FinishBatch() {
  CHECK(batch_running_);
  batch_running_ = false;
  --others_.running;
  queue_.remove_if([](const Entry& entry) { return entry.batched; });
}

void LateDeletes::Want(ChunkHandle handle, FencePair pair, uint64_t command_id) {
  const Asked asked{.pair = pair, .command_id = command_id};
  Asked& last = wanted_[handle];
  if (asked <= last) {
    return;  // a command that was repeated or overtaken
  }
  last = asked;
  order_.push_back(Order{.handle = handle, .asked = asked});
  while (order_.size() > chunks_max_) {
    const Order oldest = order_.front();
    order_.pop_front();
    const auto it = wanted_.find(oldest.handle);
    if (it != wanted_.end() && it->second == oldest.asked) {
      wanted_.erase(it);
      Asked& highest = forgotten_[oldest.handle.shard()];
      highest = std::max(highest, oldest.asked);
    }
  }
}

bool LateDeletes::IsLate(ChunkHandle handle, FencePair pair, uint64_t command_id) const {
  if (const auto it = wanted_.find(handle);
      it != wanted_.end() && IsBefore(pair, command_id, it->second)) {
    return true;
  }
  const auto it = forgotten_.find(handle.shard());
  return it != forgotten_.end() && IsBefore(pair, command_id, it->second);
}

}  // namespace ballast::chunkserver
