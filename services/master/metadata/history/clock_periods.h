// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

#include "services/master/metadata/objects/object_record.h"
#include "services/master/metadata/results.h"

namespace ballast::master {

// How much time has passed while a shard's lock clock stood still. Only the time between two trusted readings of the wall
// clock counts, and only for what existed before it. Replicated; no concurrency.
//
// Downtime is added to each item's age, and not to the clock. The wall clock becomes trusted only
// some time after a start, and a jump would then also end what has begun since that start.
class ClockPeriods {
 public:
  // Both are part of what the log means.
  static constexpr size_t kPeriodsMax = 32;
  static constexpr int64_t kToleranceMs = 60'000;

  const std::vector<mlog::ClockPeriod>& periods() const { return periods_; }

  // False if applying it would change nothing.
  bool IsNews(const mlog::ObserveClock& reading) const;
  void Apply(const mlog::ObserveClock& reading, uint64_t retained_until_clock_ms);

  // The downtime that counts for something that happened at this time of the lock clock.
  uint64_t DowntimeSince(uint64_t clock_ms) const;
  // What a confirmation would add to it.
  uint64_t UncountedSince(uint64_t clock_ms) const;
  // Everything before the returned time of the lock clock has at least this age at `clock_ms`.
  uint64_t FirstYoungerThan(uint64_t age_ms, uint64_t clock_ms) const;
  // The lock clock plus the downtime that counts for the retention of this version.
  uint64_t ClockFor(const VersionLock& lock, uint64_t generation, uint64_t clock_ms) const;

  // --- image ---
  void Export(mlog::ShardHeader& header) const;
  // False if it breaks a rule.
  bool Import(const mlog::ShardHeader& header);

 private:
  size_t IndexAt(uint64_t clock_ms) const;
  // The number of periods if none is trusted.
  size_t LastTrusted() const;
  // Requires: a trusted period.
  int64_t TrustedOffset() const;
  uint64_t DowntimeAfter(size_t index) const;
  void BeginPeriod(const mlog::ObserveClock& reading, uint64_t retained_until_clock_ms);
  void TrustAll();
  void MergeTwo();

  std::vector<mlog::ClockPeriod> periods_;
};

}  // namespace ballast::master
