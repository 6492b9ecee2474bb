// SPDX-License-Identifier: Apache-2.0
#include "s3/lifecycle.h"

#include <algorithm>
#include <deque>
#include <iterator>
#include <optional>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "catalog/buckets/deleted_buckets.h"
#include "catalog/buckets/forks.h"
#include "catalog/buckets/stored_access.h"
#include "catalog/objects/expiry_planner.h"
#include "catalog/protocol/errors.h"
#include "catalog/records/job_reports.h"
#include "catalog/records/parallel_calls.h"
#include "catalog/records/records.h"
#include "client/object/uploads.h"
#include "common/base/log.h"
#include "common/base/status_macros.h"
#include "common/env/clock.h"
#include "common/types/error.h"
#include "common/types/limits.h"

namespace ballast::s3 {
namespace {

constexpr absl::Duration kClockWatchInterval = absl::Seconds(1);
constexpr absl::Duration kRoundRetryInterval = absl::Minutes(1);
constexpr absl::Duration kClockHistoryInterval = absl::Hours(1);
// After this, the masters have seen a synchronized clock too, and more locks may have ended.
constexpr absl::Duration kMastersClockWait = absl::Seconds(3);
constexpr int kClockHistoryTriesMax = 3;

// Ends the sweep of a bucket that was deleted or has other rules now. Returns its write epoch.
absl::StatusOr<uint64_t> CheckSameRules(const Bucket& swept, const absl::StatusOr<Bucket>& now) {
  RETURN_IF_ERROR(now.status());
  if (now->created_unix_ms != swept.created_unix_ms || now->lifecycle != swept.lifecycle) {
    return MakeError(kOperationAborted, "the rules have changed");
  }
  return now->write_epoch;
}

bool NeedsSweep(const Bucket& bucket) {
  return bucket.rules_pending || !bucket.lifecycle.empty() || !bucket.snapshots.empty();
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

// The masters then move the data.
absl::Status ChangeClasses(client::Client& client,
                           const std::vector<ExpiryPlanner::ClassChange>& changes,
                           client::Cancellation& stop) {
  return client::CallInParallel(changes.size(), [&](int i) {
    const ExpiryPlanner::ClassChange& change = changes[i];
    const absl::Status status = client.UpdateMetadata(
        change.key, {.metadata = {{kStorageClassEntry, std::string(StorageClassName(change.to))}},
                     .if_generation_match = change.generation,
                     .cancel = &stop,
                     .version_id = change.version_id});
    // What has changed since it was listed, or has no room for the entry, stays. So do versions during an upgrade.
    const v1::Reason reason = ReasonOf(status);
    const bool stays =
        reason == v1::REASON_OBJECT_NOT_FOUND || reason == v1::REASON_GENERATION_MISMATCH ||
        reason == v1::REASON_INVALID_ARGUMENT || reason == v1::REASON_VERSION_IMMUTABLE;
    return stays ? absl::OkStatus() : status;
  });
}

}  // namespace

// Where the sweep of a bucket continues.
struct Lifecycle::Cursor {
  struct Listing {
    std::string prefix;
    bool of_uploads = false;
  };

  explicit Cursor(Bucket swept) : bucket(std::move(swept)) {}

  // Only at its first turn, because most sweeps end within it, and a planner copies the rules.
  void Begin(const Round& round) {
    Replan(round);
    Add(planner->rules(), /*of_uploads=*/false);
    std::vector<LifecycleRule> aborting;
    absl::c_copy_if(*bucket.rules, std::back_inserter(aborting), [](const LifecycleRule& rule) {
      return rule.upload_age != absl::InfiniteDuration();
    });
    Add(aborting, /*of_uploads=*/true);
  }

  void Replan(const Round& round) {
    planner.emplace(*bucket.rules, round.now, round.clocks,
                    bucket.transition_minimum == "varies_by_storage_class");
  }

  void Add(const std::vector<LifecycleRule>& rules, bool of_uploads) {
    for (const std::string& prefix : OutermostPrefixes(rules)) {
      std::string whole = absl::StrCat(bucket.name, "/", prefix);
      if (whole.size() <= kKeyBytesMax) listings.push_back({std::move(whole), of_uploads});
    }
  }

  Bucket bucket;
  std::deque<Listing> listings;  // that are not finished
  std::string after;
  std::optional<uint64_t> after_id;
  std::optional<ExpiryPlanner> planner;  // absent before Begin
  absl::Status first_failure;
};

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
  WatchHistory();
  if (!WatchClock() && !newly_trusted_ && RealClock().SteadyNow() < next_round_) {
    JobResult idle(absl::OkStatus());
    idle.skipped = true;
    return idle;
  }
  if (stepped_) unfinished_.clear();  // their planners do not know of the step
  const SteadyTime started = RealClock().SteadyNow();
  const bool begins = std::exchange(stepped_, false) || started >= next_sweep_;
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
  if (!unfinished_.empty()) next_sweep_ = std::min(next_sweep_, started + interval_);
  // The first round often precedes the disks' reports, and the machine may not run for long.
  retry_pause_ = status.ok() ? absl::ZeroDuration()
                             : std::min(2 * retry_pause_ + absl::Seconds(5), kRoundRetryInterval);
  if (std::exchange(newly_trusted_, false)) {
    next_sweep_ = std::min(next_sweep_, now + kMastersClockWait);
  }
  next_round_ = std::min(next_sweep_, now + (status.ok() ? kClockHistoryInterval : retry_pause_));
  return ResultOfRecordJob(status);
}

bool Lifecycle::WatchClock() {
  const WallReading wall = ReadWallClock();
  const bool was_synchronized = std::exchange(synchronized_, wall.synchronized);
  const bool is_first = std::exchange(last_reading_, wall.time) == absl::Time();
  newly_trusted_ |= synchronized_ && !was_synchronized && !is_first;
  stepped_ |= watch_.Observe(wall.time, RealClock().SteadyNow(), synchronized_);
  return stepped_;
}

void Lifecycle::WatchHistory() {
  if (!delayed_) return;
  const absl::StatusOr<v1::ObjectInfo> record = client_.Stat(kClockHistoryKey, &stop_);
  if (!record.ok() && !absl::IsNotFound(record.status())) return;
  const uint64_t generation = record.ok() ? record->generation() : 0;
  if (std::exchange(history_generation_, generation) != generation) {
    next_round_ = next_sweep_ = RealClock().SteadyNow();
  }
}

// The history is also kept while no bucket has rules: they may be added when the clock is wrong.
absl::Status Lifecycle::RunRound(bool sweeps) {
  ASSIGN_OR_RETURN(const auto buckets, buckets_.SelectUnlessPlain(NeedsSweep));
  ASSIGN_OR_RETURN(const auto any, buckets_.ListFirstNames(1));
  if (any.empty())
    return sweeps ? SweepBuckets({}, {.now = last_reading_, .clocks = {}}) : absl::OkStatus();
  ASSIGN_OR_RETURN(ClockHistory clocks, UpdateClockHistory());
  if (!sweeps) return absl::OkStatus();
  const Round round{.now = last_reading_, .clocks = std::move(clocks), .watched = true};
  WarnIfDelayed(buckets, round);
  return SweepBuckets(buckets, round);
}

absl::StatusOr<ClockHistory> Lifecycle::UpdateClockHistory() {
  // The masters of an old copy respond only once the history is marked as one.
  RETURN_IF_ERROR(
      client_.metadata()
          .AskGroups<v1::GetGroupClockResponse>(v1::GetGroupClockRequest(), {&stop_, {}})
          .status());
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
    history_generation_ = read.ok() ? read->generation : 0;
    if (!merged.worth_storing) return merged.history;
    const absl::StatusOr<uint64_t> stored = records.Store(
        kClockHistoryKey, merged.history.Serialize(), history_generation_, {}, &stop_);
    if (stored.ok()) {
      watch_.OnStored();
      history_generation_ = *stored;
    }
    // A full store must still expire objects; the next round tries again.
    if (ReasonOf(stored.status()) != v1::REASON_GENERATION_MISMATCH ||
        tries == kClockHistoryTriesMax) {
      return merged.history;
    }
  }
}

void Lifecycle::WarnIfDelayed(const std::vector<Bucket>& buckets, const Round& round) {
  const bool delayed = absl::c_any_of(buckets, [&](const Bucket& bucket) {
    return DelayOfRules(bucket, round.clocks, round.now) > absl::ZeroDuration();
  });
  if (std::exchange(delayed_, delayed) || !delayed) return;
  LogWarning(
      "s3.lifecycle_delayed",
      {{"why", "the clock has made a step, or the store was restored or stopped for over a day"},
       {"fix", "unless it ends when the clock is synchronized, see 'ballast clock'"}});
}

// What was listed after a step may have a time that the round's history does not explain.
absl::Status Lifecycle::CheckNoStep(const Round& round) {
  job_.NoteProgress();
  return round.watched && WatchClock() ? MakeError(kOperationAborted, "the clock has made a step")
                                       : absl::OkStatus();
}

absl::Status Lifecycle::Sweep(absl::Time now) {
  ASSIGN_OR_RETURN(const auto buckets, buckets_.SelectUnlessPlain(NeedsSweep));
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
  Cursors earlier;
  if (round.watched) earlier.swap(unfinished_);
  Cursors cursors;
  for (const Bucket& bucket : buckets) {
    if (stop_.cancelled()) break;
    job_.NoteProgress();
    const std::string subject = "bucket " + bucket.name;
    if (bucket.rules_pending) check(buckets_.SettleRules(bucket.name).status(), subject);
    check(RemoveAbandonedSnapshots(buckets_, bucket, absl::ToUnixMillis(round.now)), subject);
    if (bucket.lifecycle.empty() || (round.watched && swept_.contains(bucket.name))) continue;
    const absl::StatusOr<Bucket> current = buckets_.FindCurrent(bucket.name);
    if (!current.ok()) {
      check(current.status(), subject);
      continue;
    }
    std::unique_ptr<Cursor> cursor = std::move(earlier[bucket.name]);
    if (cursor == nullptr || !CheckSameRules(cursor->bucket, current).ok()) {
      cursor = std::make_unique<Cursor>(*current);
    }
    cursors[bucket.name] = std::move(cursor);
  }
  const SteadyTime deadline = RealClock().SteadyNow() + std::max(interval_, kClockWatchInterval);
  while (!cursors.empty() && !stop_.cancelled()) {
    if (round.watched && RealClock().SteadyNow() >= deadline) {
      unfinished_.swap(cursors);
      break;
    }
    for (auto it = cursors.begin(); it != cursors.end() && !stop_.cancelled();) {
      const bool more = TakeTurn(*it->second, round);
      const bool succeeded = check(it->second->first_failure, "bucket " + it->first);
      if (more) {
        ++it;
        continue;
      }
      if (succeeded && round.watched) swept_.insert(it->first);
      it = cursors.erase(it);
    }
  }
  check(DeletedBuckets(client_, &stop_).Sweep(absl::ToUnixMillis(round.now)), "deleted buckets");
  return first;
}

bool Lifecycle::TakeTurn(Cursor& cursor, const Round& round) {
  if (!cursor.planner.has_value()) cursor.Begin(round);
  if (cursor.listings.empty()) return false;
  const auto& [prefix, of_uploads] = cursor.listings.front();
  const absl::StatusOr<bool> more =
      of_uploads ? ExpireUploads(cursor, prefix, round) : ExpireObjects(cursor, prefix, round);
  if (more.value_or(false)) return true;
  if (!more.ok()) {
    if (IsSuperseded(more.status())) return false;
    cursor.first_failure.Update(more.status());
    // The planner may have seen only a part of its last key.
    cursor.Replan(round);
  }
  cursor.listings.pop_front();
  cursor.after.clear();
  cursor.after_id.reset();
  return !cursor.listings.empty();
}

absl::StatusOr<bool> Lifecycle::ExpireObjects(Cursor& cursor, const std::string& prefix,
                                              const Round& round) {
  ExpiryPlanner& planner = *cursor.planner;
  const Bucket& bucket = cursor.bucket;
  client::Versions versions(client_, &stop_);
  const auto guard = [&](uint64_t epoch_min) {
    return CheckSameRules(bucket, buckets_.Find(bucket.name, epoch_min));
  };
  std::vector<client::Deletion> due;
  const auto delete_due = [&]() -> absl::Status {
    for (const auto& result : versions.DeleteAll(std::exchange(due, {}), guard)) {
      // What has changed since it was listed, is locked, or has yet to be replicated, stays.
      const v1::Reason reason = ReasonOf(result.status());
      if (reason != v1::REASON_OBJECT_NOT_FOUND && reason != v1::REASON_GENERATION_MISMATCH &&
          reason != v1::REASON_OBJECT_LOCKED) {
        RETURN_IF_ERROR(DeferItemFailure(result.status(), cursor.first_failure));
      }
    }
    return absl::OkStatus();
  };
  const client::ListOptions options{
      .prefix = prefix, .start_after = cursor.after, .cancel = &stop_};
  ASSIGN_OR_RETURN(const client::ListResult page, versions.List(options, cursor.after_id));
  RETURN_IF_ERROR(CheckNoStep(round));
  for (const v1::ObjectInfo& entry : page.objects) planner.Add(entry, due);
  RETURN_IF_ERROR(delete_due());
  if (const auto changes = planner.TakeTransitions(); !changes.empty()) {
    RETURN_IF_ERROR(CheckSameRules(bucket, buckets_.FindCurrent(bucket.name)).status());
    RETURN_IF_ERROR(DeferItemFailure(ChangeClasses(client_, changes, stop_), cursor.first_failure));
  }
  if (page.more && !page.objects.empty()) {
    cursor.after = page.objects.back().key();
    cursor.after_id = page.objects.back().generation();
    return true;
  }
  planner.Finish(due);
  RETURN_IF_ERROR(delete_due());
  return false;
}

absl::StatusOr<bool> Lifecycle::ExpireUploads(Cursor& cursor, const std::string& prefix,
                                              const Round& round) {
  const Bucket& bucket = cursor.bucket;
  ASSIGN_OR_RETURN(const client::UploadPage page,
                   client_.uploads().List(prefix, cursor.after, cursor.after_id.value_or(0),
                                          kListPageMax, &stop_));
  RETURN_IF_ERROR(CheckNoStep(round));
  for (const v1::UploadInfo& upload : page.uploads) {
    cursor.after = upload.key();
    cursor.after_id = upload.upload_id();
    const uint64_t since = round.clocks.AgeStart(upload.begun_unix_ms(), round.now);
    const std::string name = cursor.after.substr(bucket.name.size() + 1);
    if (round.now < UploadExpiry(*bucket.rules, name, since).time) continue;
    RETURN_IF_ERROR(CheckSameRules(bucket, buckets_.FindCurrent(bucket.name)).status());
    absl::Status aborted = client_.uploads().Abort(upload.upload_id(), &stop_);
    if (absl::IsUnavailable(aborted)) return aborted;  // each would wait for the same timeout
    RETURN_IF_ERROR(DeferItemFailure(aborted, cursor.first_failure));
    job_.NoteProgress();
  }
  return page.more && !page.uploads.empty();
}

}  // namespace ballast::s3
