// SPDX-License-Identifier: Apache-2.0
#include "services/chunkserver/control/scrubber.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "common/base/log.h"
#include "common/types/error.h"

namespace ballast::chunkserver {
namespace {

constexpr size_t kPageChunks = 4096;
constexpr absl::Duration kLoadingPause = absl::Seconds(1);
constexpr absl::Duration kLogInterval = absl::Hours(6);
constexpr absl::Duration kLogIntervalBehind = absl::Hours(1);
constexpr uint64_t kNoteBytesMax = KiB(64);

ScrubNote LoadNote(FileSystem& fs, const std::string& file) {
  const absl::StatusOr<std::string> bytes = ReadFile(fs, file, kNoteBytesMax);
  if (absl::IsNotFound(bytes.status())) {
    return ScrubNote();
  }
  const absl::StatusOr<ScrubNote> note =
      bytes.ok() ? ScrubNote::Decode(*bytes) : absl::StatusOr<ScrubNote>(bytes.status());
  if (!note.ok()) {
    LogWarning("scrubber.note_lost", {{"error", note.status().ToString()}});
    return ScrubNote();
  }
  return *note;
}

ScrubPlan MakePlan(ChunkStore& store, const ScrubNote& at_start, uint32_t now_s,
                   absl::Duration period) {
  ScrubPlanner planner(at_start, now_s, period);
  ChunkHandle after(0);
  while (true) {
    const std::vector<ChunkIndex::Chunk> page = store.ListChunks(after, kPageChunks);
    for (const ChunkIndex::Chunk& chunk : page) {
      // What was written since the start is as young as what was verified then.
      const ScrubCandidate candidate{
          .handle = chunk.handle,
          .bytes = ScrubCost(chunk.facts.length_bytes),
          .verified = chunk.facts.state == ReplicaState::kVerified || chunk.verified_s != 0,
          .verified_s = chunk.verified_s};
      if (chunk.facts.state == ReplicaState::kCorrupt) {
        planner.AddCorrupt(candidate);
      } else {
        planner.Add(candidate);
      }
    }
    if (page.size() < kPageChunks) {
      return planner.Finish();
    }
    after = page.back().handle;
  }
}

}  // namespace

Scrubber::Scrubber(ScrubberOptions options, Executor& executor, Clock& clock,
                   std::shared_ptr<PostGate> gate, ChunkStore& store, PostBlocking post_blocking,
                   std::function<double()> foreground_factor)
    : options_(std::move(options)),
      executor_(executor),
      clock_(clock),
      gate_(std::move(gate)),
      store_(store),
      post_blocking_(std::move(post_blocking)),
      foreground_factor_(std::move(foreground_factor)),
      rate_gate_(BandwidthGate::Make(executor, clock, ScrubPlanner::kRateFloor)),
      started_(clock.SteadyNow()),
      period_(options_.period) {}

uint32_t Scrubber::ClockSeconds() const {
  return at_start_.clock_s +
         static_cast<uint32_t>(absl::ToInt64Seconds(clock_.SteadyNow() - started_));
}

Scrubber::Progress Scrubber::progress() const {
  return {.period = period_,
          .oldest_age = absl::Seconds(plan_.chunks == 0 ? 0 : ClockSeconds() - plan_.oldest_s),
          .verified = verified_,
          .errors = errors_};
}

void Scrubber::Start() {
  post_blocking_([this, gate = gate_, &fs = store_.file_system(), file = options_.note_file] {
    const ScrubNote note = LoadNote(fs, file);
    gate->Post([this, note] {
      at_start_ = note;
      Plan();
    });
  });
}

void Scrubber::SetPeriod(absl::Duration period) {
  const absl::Duration wanted = std::max(period, absl::Hours(1));
  if (wanted == period_) {
    return;
  }
  period_ = wanted;
  planned_ = clock_.SteadyNow() - options_.plan_interval;  // the plan at hand is out of date
  if (plan_timer_.has_value()) {
    executor_.Cancel(*plan_timer_);
    Plan();
  }
}

void Scrubber::PlanAfter(absl::Duration pause) {
  plan_timer_ = executor_.RunAfter(pause, [this] { Plan(); });
}

void Scrubber::Plan() {
  plan_timer_.reset();
  store_.SetVerificationClock(ClockSeconds());
  if (!store_.serving()) {
    PlanAfter(kLoadingPause);
    return;
  }
  planned_ = clock_.SteadyNow();
  post_blocking_([this, gate = gate_, &store = store_, file = options_.note_file,
                  at_start = at_start_, now_s = ClockSeconds(), period = period_] {
    ScrubPlan plan = MakePlan(store, at_start, now_s, period);
    absl::Status noted = store.CheckChunksFolder();  // else it would go to an empty mount point
    if (noted.ok()) {
      noted = WriteFileAtomically(store.file_system(), file, plan.note.Encode());
    }
    if (!noted.ok()) {
      LogWarning("scrubber.note_not_written", {{"error", noted.ToString()}});
    }
    gate->Post([this, plan = std::move(plan)]() mutable { OnPlan(std::move(plan)); });
  });
}

void Scrubber::OnPlan(ScrubPlan plan) {
  plan_ = std::move(plan);
  next_ = 0;
  failed_ = false;
  LogProgress();
  Next();
}

void Scrubber::LogProgress() {
  const SteadyTime now = clock_.SteadyNow();
  const absl::Duration interval = plan_.behind ? kLogIntervalBehind : kLogInterval;
  if (plan_.chunks == 0 || (logged_.has_value() && now - *logged_ < interval)) {
    return;
  }
  logged_ = now;
  const uint32_t oldest_hours = (plan_.note.clock_s - plan_.oldest_s) / 3600;
  LogInfo(plan_.behind ? "scrubber.behind" : "scrubber.progress",
          {{"chunks", plan_.chunks},
           {"bytes", plan_.bytes},
           {"due", plan_.batch.size()},
           {"oldest_verification_hours", oldest_hours},
           {"wanted_bytes_per_second", plan_.wanted_rate}});
}

void Scrubber::Next() {
  if (next_ == plan_.batch.size()) {
    if (plan_.batch.empty()) {
      PlanAfter(options_.plan_interval);
    } else if (failed_) {
      PlanAfter(options_.failure_pause);
    } else {
      Plan();
    }
    return;
  }
  if (clock_.SteadyNow() - planned_ >= options_.plan_interval) {
    Plan();
    return;
  }
  left_bytes_ = plan_.batch[next_].bytes;
  Ask();
}

void Scrubber::Ask() {
  store_.SetVerificationClock(ClockSeconds());
  rate_gate_->SetRate(plan_.Rate(foreground_factor_()));
  const uint64_t bytes = std::clamp<uint64_t>(left_bytes_, 1, options_.piece_bytes);
  if (!rate_gate_->Ask(bytes, [this] { Read(); }).has_value()) {
    Read();
  }
}

void Scrubber::Read() {
  post_blocking_([this, gate = gate_, &store = store_, handle = plan_.batch[next_].handle,
                  bytes = options_.piece_bytes, verification = std::move(verification_),
                  &clock = clock_]() mutable {
    const SteadyTime begin = clock.SteadyNow();
    absl::StatusOr<bool> done = false;
    if (verification == nullptr) {
      absl::StatusOr<std::unique_ptr<ChunkVerification>> started =
          ChunkVerification::Start(store, handle);
      if (started.ok()) {
        verification = *std::move(started);
      } else {
        done = started.status();
      }
    }
    if (done.ok()) {
      done = verification->Step(bytes);
    }
    gate->Post([this, verification = std::move(verification), done = std::move(done),
                busy = clock.SteadyNow() - begin]() mutable {
      AfterPause(busy, [this, verification = std::move(verification), done]() mutable {
        OnRead(std::move(verification), done);
      });
    });
  });
}

void Scrubber::AfterPause(absl::Duration busy, Task next) {
  const absl::Duration pause = budget_.PauseAfter(busy, store_.counters().requests());
  if (plan_.urgent || pause == absl::ZeroDuration()) {
    next();
  } else {
    executor_.RunAfter(pause, std::move(next));
  }
}

void Scrubber::OnRead(std::shared_ptr<ChunkVerification> verification,
                      const absl::StatusOr<bool>& done) {
  left_bytes_ -= std::min(left_bytes_, options_.piece_bytes);
  if (done.ok() && !*done) {
    verification_ = std::move(verification);
    Ask();
    return;
  }
  // Damage is marked and logged by the store; what is gone needs no verification.
  const v1::Reason reason = ReasonOf(done.status());
  verified_ += done.ok();
  errors_ += !done.ok() && reason != v1::REASON_CHUNK_NOT_FOUND;
  if (!done.ok() && reason != v1::REASON_CHECKSUM_MISMATCH &&
      reason != v1::REASON_CHUNK_NOT_FOUND) {
    failed_ = true;
    LogWarning("scrubber.not_read", {{"chunk", plan_.batch[next_].handle.ToString()},
                                     {"error", done.status().ToString()}});
  }
  ++next_;
  Next();
}

}  // namespace ballast::chunkserver
