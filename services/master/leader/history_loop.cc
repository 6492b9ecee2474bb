// SPDX-License-Identifier: Apache-2.0
#include "services/master/leader/history_loop.h"

#include <algorithm>
#include <cstddef>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/time/time.h"
#include "common/base/byte_units.h"
#include "common/types/error.h"
#include "services/master/leader/propose_all.h"
#include "services/master/metadata/kept_windows.h"

namespace ballast::master {
namespace {

constexpr absl::Duration kHistoryTick = absl::Seconds(1);
// Each handles up to 256 records, so a round takes some milliseconds to apply.
constexpr size_t kHistoryCommandsMax = 8;
// Deleted entries are dropped in batches, up to this much after their window.
constexpr uint64_t kExpiryDelayMs = 5000;
// A first copy finds no more keys while a shard has this many that are not failing.
constexpr uint64_t kScanAheadKeys = 1024;
// The default window gives way when the metadata's disk has less free space than its entries take, and less than this.
constexpr uint64_t kAmpleFreeBytes = GiB(1);

}  // namespace

void HistoryLoop::Start() {
  if (!std::exchange(running_, true)) Arm();
}

void HistoryLoop::Stop() {
  if (std::exchange(running_, false)) executor_.Cancel(timer_);
}

void HistoryLoop::Arm() {
  timer_ = executor_.RunAfter(kHistoryTick, [this] {
    if (!running_) return;
    RunRound();
    Arm();
  });
}

void HistoryLoop::EndAll(absl::AnyInvocable<void(absl::Status)> done) {
  mlog::ExpireDeleted op;
  op.set_all(true);
  End(std::move(op), std::move(done));
}

void HistoryLoop::EndRetained(uint64_t age_ms, const std::string& bucket,
                              absl::AnyInvocable<void(absl::Status)> done) {
  // The command also drops the other entries whose window is over.
  if (!default_window_ms_.has_value())
    return done(NotReadyError("the settings are not known yet", kHistoryTick));
  mlog::ExpireDeleted op;
  op.set_retained_age_ms(age_ms);
  op.set_retained_bucket(bucket);
  End(std::move(op), std::move(done));
}

void HistoryLoop::End(mlog::ExpireDeleted op, absl::AnyInvocable<void(absl::Status)> done) {
  op.set_default_window_ms(default_window_ms_.value_or(0));
  std::vector<mlog::Command> commands;
  machine_.ForEachShard([&](const Shard& shard) {
    const DeletedEntries& deleted = shard.deleted();
    if (!shard.serving() || (op.all() ? deleted.stored_bytes() == 0 : deleted.states().empty()))
      return;
    mlog::Command& command = commands.emplace_back();
    command.set_shard(shard.id().value());
    *command.mutable_expire_deleted() = op;
  });
  if (commands.empty()) return done(absl::OkStatus());
  ProposeAll(proposer_, std::move(commands),
             [done = std::move(done)](const ProposedResults& results) mutable {
               absl::Status status;
               for (const absl::StatusOr<mlog::Result>& result : results)
                 status.Update(result.status());
               done(status);
             });
}

bool HistoryLoop::NeedsSpace() const {
  const ReplicatedLog::Room room = proposer_.log()->room();
  if (ReasonOf(room.growth) == v1::REASON_METADATA_FULL) return true;
  // A log that has not measured its disk yet reports 0.
  return room.free_bytes != 0 &&
         room.free_bytes < std::min(kAmpleFreeBytes, machine_.SumDeletedRecordBytes());
}

void HistoryLoop::PlanFor(const Shard& shard, bool needs_space,
                          std::vector<mlog::Command>& commands) {
  const auto add = [&]() -> mlog::Command& {
    mlog::Command& command = commands.emplace_back();
    command.set_shard(shard.id().value());
    command.set_wall_unix_ms(static_cast<uint64_t>(absl::ToUnixMillis(clock_.WallNow())));
    return command;
  };
  const DeletedEntries& deleted = shard.deleted();
  const bool ends_default = needs_space && RecordBytesThatGiveWay(deleted) > 0;
  if (default_window_ms_.has_value() && !deleted.states().empty() &&
      (ends_default || deleted.HasDue(shard.ClockAt(proposer_.NowMs()), *default_window_ms_,
                                      kExpiryDelayMs, shard.clock_periods()))) {
    add().mutable_expire_deleted()->set_default_window_ms(ends_default ? 0 : *default_window_ms_);
  }
  if (shard.stored_events().HasDiscarded()) add().mutable_maintain_events();
  for (const auto& [id, target] : shard.targets()) {
    const bool scans = target.scan() != mlog::TargetState::SCAN_UNSPECIFIED &&
                       target.keys() - target.failing_keys() < kScanAheadKeys;
    if (!scans && !target.removed()) continue;
    add().mutable_scan_for_target()->set_target(id);
    if (commands.size() >= kHistoryCommandsMax) return;
  }
}

void HistoryLoop::RunRound() {
  if (proposing_ || !running_ || !proposer_.leading()) return;
  const bool needs_space = NeedsSpace();
  std::vector<mlog::Command> commands;
  for (uint32_t looked = 0;
       looked < machine_.shard_count() && commands.size() < kHistoryCommandsMax; ++looked) {
    const Shard* const shard = machine_.FindShard(next_);
    next_ = ShardId((next_.value() + 1) % machine_.shard_count());
    // The next owner of a shard that is leaving does its work.
    if (shard != nullptr && shard->owned()) PlanFor(*shard, needs_space, commands);
  }
  if (commands.empty()) return;
  proposing_ = true;
  ProposeAll(proposer_, std::move(commands), life_.Guard([this](const ProposedResults& results) {
    proposing_ = false;
    if (absl::c_all_of(results,
                       [](const auto& result) { return result.ok() && result->code() == 0; }))
      RunRound();
  }));
}

}  // namespace ballast::master
