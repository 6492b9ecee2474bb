// SPDX-License-Identifier: Apache-2.0
#include "services/master/leader/history/history_loop.h"

#include <algorithm>
#include <cstddef>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/time/time.h"
#include "common/base/byte_units.h"
#include "common/base/log.h"
#include "common/types/cluster/downtime.h"
#include "common/types/error.h"
#include "services/master/leader/old_copy.h"
#include "services/master/metadata/history/deleted_entries.h"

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

constexpr absl::Duration kClockTick = absl::Seconds(1);

void AddExpiryDelays(const Shard& shard, uint64_t now_ms, uint64_t default_window_ms,
                     v1::ExpiryDelays& delays) {
  const ClockPeriods& periods = shard.clock_periods();
  const auto longer = [&](uint64_t known_ms, uint64_t since_clock_ms) {
    const uint64_t delay_ms = periods.UncountedSince(since_clock_ms);
    return delay_ms < kExpiryDelayMsMin ? known_ms : std::max(known_ms, delay_ms);
  };
  for (const mlog::ClockPeriod& period : periods.periods()) {
    const uint64_t end_ms = period.end_clock_ms();
    if (period.retained_until_clock_ms() > shard.ClockAt(now_ms) + periods.DowntimeSince(end_ms)) {
      delays.set_retention_ms(longer(delays.retention_ms(), end_ms));
    }
  }
  for (const auto& [id, state] : shard.deleted().states()) {
    const uint64_t window_ms = state.has_window_ms() ? state.window_ms() : default_window_ms;
    // A short window ends soon anyway.
    if (state.records() > 0 && !state.retained() && window_ms >= kExpiryDelayMsMin) {
      delays.set_undo_ms(longer(delays.undo_ms(), state.oldest_clock_ms()));
    }
  }
  shard.drafts().ForEachUpload("", DraftId(), [&](const Draft& upload) {
    const uint64_t since_ms = shard.ClockAt(upload.renewed_ms);
    if (shard.IsDue(upload, now_ms + periods.UncountedSince(since_ms))) {
      delays.set_uploads_ms(longer(delays.uploads_ms(), since_ms));
    }
    return true;
  });
}

}  // namespace

void HistoryLoop::Start() { tick_.After(kHistoryTick); }

void HistoryLoop::Tick() {
  RunRound();
  tick_.After(kHistoryTick);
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
  machine_.ForEachServedShard([&](const Shard& shard) {
    const DeletedEntries& deleted = shard.deleted();
    if (op.all() ? deleted.stored_bytes() == 0 : deleted.states().empty()) return;
    *commands.emplace_back(CommandFor(shard.id())).mutable_expire_deleted() = op;
  });
  ProposeAll(proposer_, std::move(commands),
             [done = std::move(done)](const ProposedResults& results) mutable {
               done(FirstLogFailure(results));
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
    mlog::Command& command = commands.emplace_back(CommandFor(shard.id()));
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
  if (proposing_ || !proposer_.leading()) return;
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
    if (absl::c_all_of(results, WasExecuted)) RunRound();
  }));
}

ClockLoop::ClockLoop(Executor& executor, Clock& clock, const MasterMachine& machine,
                     Proposer& proposer, WallReader read)
    : clock_(clock),
      machine_(machine),
      proposer_(proposer),
      read_(std::move(read)),
      last_reading_(clock.SteadyNow()),
      tick_(executor, [this] { Tick(); }) {
  if (read_ == nullptr) return;
  machine_.ForEachShard([this](const Shard& shard) {
    positions_[shard.id()] = {shard.ClockAt(machine_.group_time_ms()), shard.last_generation(),
                              true};
  });
  proposer_.SkipMillisecond();
  Tick();
}

WallReading ClockLoop::Read() const {
  return read_ == nullptr ? WallReading{clock_.WallNow()} : read_();
}

void ClockLoop::Tick() {
  const bool logs = proposer_.leading();
  if (logs && !proposing_) Observe(/*confirmed=*/false, [](const absl::Status&) {});
  // A new store gets its shards just after the election.
  const bool is_starting = (!logs || positions_.empty()) && proposer_.AwakeMs() < 10'000;
  tick_.After(is_starting ? kClockTick / 20 : kClockTick);
}

void ClockLoop::Observe(bool confirmed, Done done) {
  const uint64_t now_ms = proposer_.NowMs();
  const WallReading wall = Read();
  const SteadyTime now = clock_.SteadyNow();
  const bool paused = now - std::exchange(last_reading_, now) > Proposer::kStepMax;
  std::vector<mlog::Command> commands;
  machine_.ForEachShard([&](const Shard& shard) {
    if (!shard.serving()) {
      positions_.erase(shard.id());
      return;
    }
    const Position present{shard.ClockAt(now_ms), shard.last_generation()};
    const auto [entry, arrived] = positions_.try_emplace(shard.id(), present);
    Position& previous = entry->second;
    previous.resumed |= paused && !arrived;
    if (shard.clock_periods().periods().empty()) previous = present;
    mlog::ObserveClock reading;
    reading.set_offset_ms(absl::ToUnixMillis(wall.time) - static_cast<int64_t>(present.clock_ms));
    reading.set_synchronized(wall.synchronized);
    reading.set_confirmed(confirmed);
    reading.set_resumed(previous.resumed);
    reading.set_previous_clock_ms(previous.clock_ms);
    reading.set_previous_generation(previous.generation);
    mlog::ObserveClock withdrawal;
    withdrawal.set_old_copy(true);
    if (starts_on_old_copy && previous.resumed && shard.clock_periods().IsNews(withdrawal)) {
      *commands.emplace_back(CommandFor(shard.id())).mutable_observe_clock() =
          std::move(withdrawal);
    } else if (!shard.clock_periods().IsNews(reading)) {
      previous = present;
      return;
    }
    *commands.emplace_back(CommandFor(shard.id())).mutable_observe_clock() = std::move(reading);
  });
  if (commands.empty()) return done(absl::OkStatus());
  proposing_ = true;
  ProposeAll(proposer_, std::move(commands),
             life_.Guard([this, done = std::move(done)](const ProposedResults& results) mutable {
               proposing_ = false;
               const absl::Status status = FirstLogFailure(results);
               if (status.ok()) {
                 for (auto& [id, position] : positions_) position.resumed = false;
               }
               done(status);
             }));
}

v1::GetGroupClockResponse ClockLoop::Describe(uint64_t default_window_ms) {
  v1::GetGroupClockResponse response;
  const WallReading wall = Read();
  response.set_unix_ms(absl::ToUnixMillis(wall.time));
  response.set_synchronized(wall.synchronized);
  response.set_counts_downtime(true);  // endpoints of 1.1 read it
  const uint64_t now_ms = proposer_.NowMs();
  machine_.ForEachServedShard([&](const Shard& shard) {
    AddExpiryDelays(shard, now_ms, default_window_ms, *response.mutable_delays());
  });
  return response;
}

void ClockLoop::Confirm(uint64_t caller_unix_ms, Done done) {
  const absl::Status agree = CheckClocksAgree(absl::ToUnixMillis(Read().time), caller_unix_ms);
  if (!agree.ok()) return done(agree);
  if (proposing_) return done(NotReadyError("the clock is being logged", kClockTick / 10));
  LogInfo("master.clock_confirmed", {{"group", machine_.group().value()}});
  Observe(/*confirmed=*/true, std::move(done));
}

}  // namespace ballast::master
