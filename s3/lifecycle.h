// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "catalog/buckets/buckets.h"
#include "catalog/buckets/expiry_clock.h"
#include "client/client.h"
#include "common/env/periodic_job.h"

namespace ballast::s3 {

// Applies the rules of all buckets, at the start and then after each interval, as a periodic job. Several of
// these in one cluster do the same work, which does no harm. Only a bucket's current rules delete anything,
// and a bucket that fails is retried alone. The job also watches the wall clock, so that
// a step of it makes nothing expire early (model/expiry_clock.h). Buckets take turns of one page. One that
// needs longer than the interval continues in the next round, in which the others start again.
class Lifecycle {
 public:
  Lifecycle(client::Client& client, Buckets& buckets, absl::Duration interval = absl::Hours(1));
  ~Lifecycle();

  // One round, as of `now`, which is trusted. Returns the first failure.
  absl::Status Sweep(absl::Time now);

 private:
  struct Round {
    absl::Time now;
    ClockHistory clocks;
    bool watched = false;  // it runs on the thread, and ends if the clock makes a step
  };
  struct Cursor;
  using Cursors = std::map<std::string, std::unique_ptr<Cursor>>;  // by bucket

  JobResult Run();
  // True from a step of the clock until the next round.
  bool WatchClock();
  // Schedules a sweep if rules are delayed and somebody else has changed the history.
  void WatchHistory();
  absl::Status RunRound(bool sweeps);
  absl::StatusOr<ClockHistory> UpdateClockHistory();
  void WarnIfDelayed(const std::vector<Bucket>& buckets, const Round& round);
  absl::Status CheckNoStep(const Round& round);
  absl::Status SweepBuckets(const std::vector<Bucket>& buckets, const Round& round);
  // These process one page, and return whether there is more.
  bool TakeTurn(Cursor& cursor, const Round& round);
  absl::StatusOr<bool> ExpireObjects(Cursor& cursor, const std::string& prefix, const Round& round);
  absl::StatusOr<bool> ExpireUploads(Cursor& cursor, const std::string& prefix, const Round& round);

  client::Client& client_;
  Buckets& buckets_;
  const absl::Duration interval_;
  client::Cancellation stop_;
  // Used on the thread.
  ClockWatch watch_;
  absl::Time last_reading_;
  bool stepped_ = false;
  bool synchronized_ = false;
  bool newly_trusted_ = false;  // until the end of the next round
  bool delayed_ = false;        // at the last sweep
  uint64_t history_generation_ = 0;
  absl::Duration retry_pause_;
  bool policies_checked_ = false;
  SteadyTime next_sweep_;
  SteadyTime next_round_;
  bool sweep_pending_ = false;
  std::set<std::string> swept_;  // buckets that the pending sweep has finished
  Cursors unfinished_;

  PeriodicJob job_;
};

}  // namespace ballast::s3
