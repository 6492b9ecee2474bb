// SPDX-License-Identifier: Apache-2.0
#include "gateway/s3/lifecycle.h"

#include <algorithm>
#include <string>

#include "absl/algorithm/container.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "common/base/log.h"
#include "common/base/status_macros.h"
#include "common/env/clock.h"
#include "common/types/error.h"
#include "common/types/limits.h"
#include "gateway/s3/model/errors.h"
#include "gateway/s3/model/expiry_clock.h"
#include "gateway/s3/model/expiry_planner.h"
#include "gateway/s3/model/policy_warnings.h"

namespace ballast::s3 {
namespace {

// Holds the time of a recent round, as decimal seconds since 1970.
constexpr char kClockKey[] = ".ballast/s3/lifecycle_clock";
constexpr absl::Duration kClockRecordStep = absl::Minutes(10);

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

}  // namespace

void Lifecycle::Run() {
  bool policies_checked = false;
  do {
    if (const absl::Status status = Sweep(RealClock().WallNow());
        !status.ok() && !stop_.cancelled()) {
      LogWarning("s3.lifecycle", {{"error", status.ToString()}});
    } else if (!policies_checked && !stop_.cancelled()) {
      policies_checked = WarnOfIneffectiveDenies(client_, buckets_).ok();
    }
  } while (!stop_.WaitFor(interval_));
}

absl::StatusOr<absl::Time> Lifecycle::ExpiryTime(absl::Time wall) {
  std::string text;
  const absl::Status read = client_.Get(kClockKey, *client::MakeStringSink(&text, 64), {}).status();
  if (ReasonOf(read) != v1::REASON_OBJECT_NOT_FOUND) RETURN_IF_ERROR(read);
  int64_t seconds = 0;
  const bool recorded = absl::SimpleAtoi(text, &seconds);
  const absl::Time stored = absl::FromUnixSeconds(seconds);
  absl::Time time = wall;
  {
    absl::MutexLock lock(&mu_);
    const SteadyTime round = RealClock().SteadyNow();
    if (recorded) {
      time = ChooseExpiryTime(std::max(stored, AdvanceExpiryTime(last_time_, round - last_round_)),
                              wall);
    }
    last_time_ = time;
    last_round_ = round;
  }
  if (time != wall) {
    LogWarning(
        "s3.lifecycle_delayed",
        {{"by", absl::FormatDuration(absl::Trunc(wall - time, absl::Hours(1)))},
         {"why", "the clock jumped forward, or the store was stopped for that long"},
         {"fix", absl::StrCat("if the clock is and was correct, run: ballast rm ", kClockKey)}});
  }
  if (!recorded || absl::AbsDuration(time - stored) >= kClockRecordStep) {
    text = absl::StrCat(absl::ToUnixSeconds(time));
    // A full store must still expire objects; the next round tries again.
    client_.Put(kClockKey, *client::MakeStringSource(text), {}).status().IgnoreError();
  }
  return time;
}

absl::Status Lifecycle::Sweep(absl::Time now) {
  ASSIGN_OR_RETURN(const auto buckets, buckets_.List());
  if (absl::c_any_of(buckets, [](const Bucket& bucket) { return !bucket.lifecycle.empty(); })) {
    ASSIGN_OR_RETURN(now, ExpiryTime(now));
  }
  absl::Status first;
  for (const Bucket& bucket : buckets) {
    if (bucket.rules_pending) first.Update(buckets_.SettleRules(bucket.name).status());
    if (bucket.lifecycle.empty() || stop_.cancelled()) continue;
    if (const absl::Status status = SweepBucket(bucket.name, now);
        !status.ok() && !IsSuperseded(status)) {
      first.Update(client::Annotate(status, absl::StrCat("bucket ", bucket.name, ": ")));
    }
  }
  return first;
}

absl::Status Lifecycle::SweepBucket(const std::string& name, absl::Time now) {
  ASSIGN_OR_RETURN(const Bucket bucket, buckets_.FindCurrent(name));
  absl::Status first;
  for (const LifecycleRule& rule : *bucket.rules) {
    if (name.size() + 1 + rule.prefix.size() > kKeyBytesMax) continue;  // no key is so long
    first.Update(ExpireObjects(bucket, rule, now));
    first.Update(ExpireUploads(bucket, rule, now));
    if (IsSuperseded(first) || stop_.cancelled()) break;
  }
  return first;
}

absl::Status Lifecycle::ExpireObjects(const Bucket& bucket, const LifecycleRule& rule,
                                      absl::Time now) {
  ExpiryPlanner planner(rule, now);
  if (!planner.HasWork()) return absl::OkStatus();
  client::Versions versions(client_, &stop_);
  const auto guard = [&](uint64_t epoch_min) {
    return CheckSameRules(bucket, buckets_.Find(bucket.name, epoch_min));
  };
  std::vector<client::Deletion> due;
  const auto delete_due = [&]() -> absl::Status {
    for (const auto& result : versions.DeleteAll(std::exchange(due, {}), guard)) {
      // What has changed since it was listed, or is locked, stays.
      const v1::Reason reason = ReasonOf(result.status());
      if (reason != v1::REASON_OBJECT_NOT_FOUND && reason != v1::REASON_GENERATION_MISMATCH &&
          reason != v1::REASON_OBJECT_LOCKED) {
        RETURN_IF_ERROR(result.status());
      }
    }
    return absl::OkStatus();
  };
  RETURN_IF_ERROR(
      versions.ForEachPage(absl::StrCat(bucket.name, "/", rule.prefix), [&](const auto& page) {
        for (const v1::ObjectInfo& entry : page) planner.Add(entry, due);
        return delete_due();
      }));
  planner.Finish(due);
  return delete_due();
}

absl::Status Lifecycle::ExpireUploads(const Bucket& bucket, const LifecycleRule& rule,
                                      absl::Time now) {
  if (rule.upload_age == absl::InfiniteDuration()) return absl::OkStatus();
  const std::string prefix = absl::StrCat(bucket.name, "/", rule.prefix);
  std::string after;
  uint64_t after_id = 0;
  while (true) {
    ASSIGN_OR_RETURN(const client::UploadPage page,
                     client_.uploads().List(prefix, after, after_id, kListPageMax, &stop_));
    for (const v1::UploadInfo& upload : page.uploads) {
      after = upload.key();
      after_id = upload.upload_id();
      if (now < rule.UploadExpiry(after.substr(bucket.name.size() + 1), upload.begun_unix_ms()))
        continue;
      RETURN_IF_ERROR(CheckSameRules(bucket, buckets_.FindCurrent(bucket.name)).status());
      RETURN_IF_ERROR(client_.uploads().Abort(upload.upload_id(), &stop_));
    }
    if (!page.more || page.uploads.empty()) return absl::OkStatus();
  }
}

}  // namespace ballast::s3
