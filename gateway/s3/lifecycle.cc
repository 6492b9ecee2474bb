// SPDX-License-Identifier: Apache-2.0
#include "gateway/s3/lifecycle.h"

#include <algorithm>
#include <optional>
#include <string>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "client/admin/records.h"
#include "client/object/uploads.h"
#include "common/base/log.h"
#include "common/base/status_macros.h"
#include "common/env/clock.h"
#include "common/types/error.h"
#include "common/types/limits.h"
#include "gateway/s3/model/deleted_buckets.h"
#include "gateway/s3/model/errors.h"
#include "gateway/s3/model/expiry_planner.h"
#include "gateway/s3/model/job_reports.h"
#include "gateway/s3/model/policy_warnings.h"

namespace ballast::s3 {
namespace {

constexpr absl::Duration kClockWatchInterval = absl::Seconds(1);
constexpr absl::Duration kRoundRetryInterval = absl::Minutes(1);
constexpr absl::Duration kClockHistoryInterval = absl::Hours(1);
constexpr int kClockHistoryTriesMax = 3;

// Ends the sweep of a bucket that was deleted or has other rules now. Returns its write epoch.
absl::StatusOr<uint64_t> CheckSameRules(const Bucket& swept, const absl::StatusOr<Bucket>& now) {
  RETURN_IF_ERROR(now.status());
  if (now->created_unix_ms != swept.created_unix_ms || now->lifecycle != swept.lifecycle) {
    return MakeError(kOperationAborted, "the rules have changed");
  }
  return now->write_epoch;
}

bool IsSuperseded(const absl::Status& status) {
  const std::string code = ErrorOf(status).name;
  return code == kOperationAborted.name || code == kNoSuchBucket.name;
}

// The failure of one object or upload goes into `first`, and the sweep continues. Returns one that
// concerns the rest too.
absl::Status DeferItemFailure(const absl::Status& status, absl::Status& first) {
  if (status.ok() || IsSuperseded(status) || absl::IsCancelled(status)) return status;
  first.Update(status);
  return absl::OkStatus();
}

}  // namespace

Lifecycle::Lifecycle(client::Client& client, Buckets& buckets, absl::Duration interval)
    : client_(client), buckets_(buckets), interval_(interval) {
  job_.Start({.name = "lifecycle",
              .interval = std::min(interval_, kClockWatchInterval),
              .remedy = "correct the cause; until then, expired objects may be kept"},
             [this] { return Run(); });
}

Lifecycle::~Lifecycle() {
  stop_.Cancel();
  job_.Stop();
}

JobResult Lifecycle::Run() {
  if (!WatchClock() && RealClock().SteadyNow() < next_round_) {
    JobResult idle(absl::OkStatus());
    idle.skipped = true;
    return idle;
  }
  const bool begins = std::exchange(stepped_, false) || RealClock().SteadyNow() >= next_sweep_;
  if (begins) {
    sweep_pending_ = true;
    swept_.clear();
  }
  const absl::Status status = RunRound(sweep_pending_);
  if (stop_.cancelled()) return status;
  if (status.ok()) {
    sweep_pending_ = false;
    if (!policies_checked_) policies_checked_ = WarnOfIneffectiveDenies(client_, buckets_).ok();
  } else {
    LogWarning("s3.lifecycle",
               {{"error", status.ToString(absl::StatusToStringMode::kWithNoExtraData)}});
  }
  const SteadyTime now = RealClock().SteadyNow();
  if (begins) next_sweep_ = now + interval_;
  next_round_ =
      std::min(next_sweep_, now + (status.ok() ? kClockHistoryInterval : kRoundRetryInterval));
  return ResultOfRecordJob(status);
}

bool Lifecycle::WatchClock() {
  last_reading_ = RealClock().WallNow();
  if (watch_.Observe(last_reading_, RealClock().SteadyNow())) {
    stepped_ = true;
    warned_ = false;
  }
  return stepped_;
}

// The history is also kept while no bucket has rules: they may be added when the clock is wrong.
absl::Status Lifecycle::RunRound(bool sweeps) {
  ASSIGN_OR_RETURN(const auto buckets, buckets_.List());
  if (buckets.empty())
    return sweeps ? SweepBuckets({}, {.now = last_reading_, .clocks = {}}) : absl::OkStatus();
  ASSIGN_OR_RETURN(ClockHistory clocks, UpdateClockHistory());
  if (!sweeps) return absl::OkStatus();
  const Round round{.now = last_reading_, .clocks = std::move(clocks), .watched = true};
  WarnIfDelayed(buckets, round);
  return SweepBuckets(buckets, round);
}

absl::StatusOr<ClockHistory> Lifecycle::UpdateClockHistory() {
  for (int tries = 1;; ++tries) {
    const client::Records records(client_);
    auto read = records.Read(kClockHistoryKey, &stop_);
    if (client::IsUnreadableRecord(read.status())) {
      ASSIGN_OR_RETURN(const v1::ObjectInfo lost, client_.Stat(kClockHistoryKey, &stop_));
      read = client::Records::Record{"", lost.generation()};
    }
    if (ReasonOf(read.status()) != v1::REASON_OBJECT_NOT_FOUND) RETURN_IF_ERROR(read.status());
    WatchClock();
    const ClockWatch::Merged merged =
        watch_.Merge(read.ok() ? std::optional(read->text) : std::nullopt);
    if (!merged.worth_storing) return merged.history;
    const uint64_t generation = read.ok() ? read->generation : 0;
    const absl::Status stored =
        records.Store(kClockHistoryKey, merged.history.Serialize(), generation, {}, &stop_)
            .status();
    if (stored.ok()) watch_.OnStored();
    // A full store must still expire objects; the next round tries again.
    if (ReasonOf(stored) != v1::REASON_GENERATION_MISMATCH || tries == kClockHistoryTriesMax) {
      return merged.history;
    }
  }
}

void Lifecycle::WarnIfDelayed(const std::vector<Bucket>& buckets, const Round& round) {
  const auto is_longer = [&](absl::Duration age) {
    if (round.now - age <= absl::UnixEpoch()) return false;
    const auto due_ms = static_cast<uint64_t>(absl::ToUnixMillis(round.now - age));
    return round.clocks.AgeStart(due_ms, round.now) != due_ms;
  };
  const auto is_delayed = [&](const LifecycleRule& rule) {
    return is_longer(rule.object_age) || is_longer(rule.noncurrent_age) ||
           is_longer(rule.upload_age) ||
           (rule.object_date <= round.now && !round.clocks.HasReached(rule.object_date, round.now));
  };
  const auto has_delayed_rule = [&](const Bucket& bucket) {
    return bucket.rules != nullptr && absl::c_any_of(*bucket.rules, is_delayed);
  };
  if (warned_ || absl::c_none_of(buckets, has_delayed_rule)) return;
  warned_ = true;
  LogWarning("s3.lifecycle_delayed",
             {{"why", "the clock has made a step, or the store was stopped for more than a day"},
              {"fix", absl::StrCat("if the clock is and was correct, run: ballast rm ",
                                   kClockHistoryKey)}});
}

// What was listed after a step may have a time that the round's history does not explain.
absl::Status Lifecycle::CheckNoStep(const Round& round) {
  job_.NoteProgress();
  return round.watched && WatchClock() ? MakeError(kOperationAborted, "the clock has made a step")
                                       : absl::OkStatus();
}

absl::Status Lifecycle::Sweep(absl::Time now) {
  ASSIGN_OR_RETURN(const auto buckets, buckets_.List());
  return SweepBuckets(buckets, {.now = now, .clocks = {}});
}

absl::Status Lifecycle::SweepBuckets(const std::vector<Bucket>& buckets, const Round& round) {
  absl::Status first;
  // An unreadable record has its own finding, and must not hide another failure.
  const auto check = [&first](const absl::Status& status, const std::string& subject) {
    if (status.ok() || IsSuperseded(status)) return true;
    if (first.ok() || client::IsUnreadableRecord(first))
      first = client::Annotate(status, subject + ": ");
    return false;
  };
  for (const Bucket& bucket : buckets) {
    if (stop_.cancelled()) break;
    job_.NoteProgress();
    const std::string subject = "bucket " + bucket.name;
    if (bucket.rules_pending) check(buckets_.SettleRules(bucket.name).status(), subject);
    if (bucket.lifecycle.empty() || (round.watched && swept_.contains(bucket.name))) continue;
    if (check(SweepBucket(bucket.name, round), subject) && round.watched)
      swept_.insert(bucket.name);
  }
  check(DeletedBuckets(client_, &stop_).Sweep(absl::ToUnixMillis(round.now)), "deleted buckets");
  return first;
}

absl::Status Lifecycle::SweepBucket(const std::string& name, const Round& round) {
  ASSIGN_OR_RETURN(const Bucket bucket, buckets_.FindCurrent(name));
  absl::Status first;
  for (const LifecycleRule& rule : *bucket.rules) {
    if (name.size() + 1 + rule.prefix.size() > kKeyBytesMax) continue;  // no key is so long
    first.Update(ExpireObjects(bucket, rule, round));
    first.Update(ExpireUploads(bucket, rule, round));
    if (IsSuperseded(first) || stop_.cancelled()) break;
  }
  return first;
}

absl::Status Lifecycle::ExpireObjects(const Bucket& bucket, const LifecycleRule& rule,
                                      const Round& round) {
  ExpiryPlanner planner(rule, round.now, round.clocks);
  if (!planner.HasWork()) return absl::OkStatus();
  client::Versions versions(client_, &stop_);
  const auto guard = [&](uint64_t epoch_min) {
    return CheckSameRules(bucket, buckets_.Find(bucket.name, epoch_min));
  };
  std::vector<client::Deletion> due;
  absl::Status first;
  const auto delete_due = [&]() -> absl::Status {
    for (const auto& result : versions.DeleteAll(std::exchange(due, {}), guard)) {
      // What has changed since it was listed, is locked, or has yet to be replicated, stays.
      const v1::Reason reason = ReasonOf(result.status());
      if (reason != v1::REASON_OBJECT_NOT_FOUND && reason != v1::REASON_GENERATION_MISMATCH &&
          reason != v1::REASON_OBJECT_LOCKED) {
        RETURN_IF_ERROR(DeferItemFailure(result.status(), first));
      }
    }
    return absl::OkStatus();
  };
  RETURN_IF_ERROR(
      versions.ForEachPage(absl::StrCat(bucket.name, "/", rule.prefix), [&](const auto& page) {
        RETURN_IF_ERROR(CheckNoStep(round));
        for (const v1::ObjectInfo& entry : page) planner.Add(entry, due);
        return delete_due();
      }));
  planner.Finish(due);
  RETURN_IF_ERROR(delete_due());
  return first;
}

absl::Status Lifecycle::ExpireUploads(const Bucket& bucket, const LifecycleRule& rule,
                                      const Round& round) {
  if (rule.upload_age == absl::InfiniteDuration()) return absl::OkStatus();
  const std::string prefix = absl::StrCat(bucket.name, "/", rule.prefix);
  std::string after;
  uint64_t after_id = 0;
  absl::Status first;
  while (true) {
    ASSIGN_OR_RETURN(const client::UploadPage page,
                     client_.uploads().List(prefix, after, after_id, kListPageMax, &stop_));
    RETURN_IF_ERROR(CheckNoStep(round));
    for (const v1::UploadInfo& upload : page.uploads) {
      after = upload.key();
      after_id = upload.upload_id();
      const uint64_t since = round.clocks.AgeStart(upload.begun_unix_ms(), round.now);
      if (round.now < rule.UploadExpiry(after.substr(bucket.name.size() + 1), since)) continue;
      RETURN_IF_ERROR(CheckSameRules(bucket, buckets_.FindCurrent(bucket.name)).status());
      absl::Status aborted = client_.uploads().Abort(upload.upload_id(), &stop_);
      if (absl::IsUnavailable(aborted)) return aborted;  // each would wait for the same timeout
      RETURN_IF_ERROR(DeferItemFailure(aborted, first));
      job_.NoteProgress();
    }
    if (!page.more || page.uploads.empty()) return first;
  }
}

}  // namespace ballast::s3
