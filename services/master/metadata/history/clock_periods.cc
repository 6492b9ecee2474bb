// SPDX-License-Identifier: Apache-2.0
#include "services/master/metadata/history/clock_periods.h"

#include <algorithm>
#include <cstdlib>

#include "common/types/limits.h"

namespace ballast::master {
namespace {

bool IsValidClockOffset(int64_t offset_ms) {
  constexpr auto kEnd = static_cast<int64_t>(kUnixMsEnd);
  return offset_ms > -kEnd && offset_ms < kEnd;
}

// An offset is logged only when it has changed by the tolerance, so that much is uncertain.
uint64_t TimeBetweenOffsets(int64_t earlier_ms, int64_t later_ms) {
  return std::max<int64_t>(later_ms - earlier_ms - ClockPeriods::kToleranceMs, 0);
}

}  // namespace

bool ClockPeriods::IsNews(const mlog::ObserveClock& reading) const {
  if (reading.old_copy()) return LastTrusted() != periods_.size();
  if (!IsValidClockOffset(reading.offset_ms())) return false;
  if (periods_.empty() || reading.confirmed()) return true;
  const mlog::ClockPeriod& last = periods_.back();
  if (std::abs(reading.offset_ms() - last.offset_ms()) > kToleranceMs) return true;
  // A clock without a battery continues where it stopped, so agreement proves nothing.
  return last.trusted() ? reading.resumed() && !reading.synchronized() : reading.synchronized();
}

void ClockPeriods::Apply(const mlog::ObserveClock& reading, uint64_t retained_until_clock_ms) {
  if (!IsNews(reading)) return;
  if (reading.old_copy()) {
    for (mlog::ClockPeriod& period : periods_) period.set_trusted(false);
    return;
  }
  if (periods_.empty()) {
    periods_.emplace_back().set_offset_ms(reading.offset_ms());
    // Nothing is known about the dates of earlier versions.
    if (retained_until_clock_ms != 0) BeginPeriod(reading, retained_until_clock_ms);
  } else if (reading.resumed()) {
    BeginPeriod(reading, retained_until_clock_ms);
  } else {
    mlog::ClockPeriod& last = periods_.back();
    const int64_t step_ms = reading.offset_ms() - last.offset_ms();
    if (last.trusted() && std::abs(step_ms) > kToleranceMs) {
      last.set_trusted(false);  // it has been wrong for an unknown time, or is now
      BeginPeriod(reading, retained_until_clock_ms);
    } else if (step_ms > kToleranceMs) {
      last.set_early_dates(true);
    }
  }
  periods_.back().set_offset_ms(reading.offset_ms());
  periods_.back().set_trusted(reading.synchronized());
  if (reading.confirmed()) TrustAll();
  if (periods_.size() > kPeriodsMax) MergeTwo();
}

// Nobody can confirm a clock that is known to have been behind: true offsets only grow.
void ClockPeriods::TrustAll() {
  int64_t least_ms = periods_.front().offset_ms();
  for (mlog::ClockPeriod& period : periods_) {
    least_ms = std::min(least_ms, periods_.back().offset_ms());
    if (!period.trusted() && period.offset_ms() < least_ms - kToleranceMs) {
      period.set_offset_ms(least_ms);
      period.set_early_dates(true);
    }
    period.set_trusted(true);
    if (period.offset_ms() <= periods_.back().offset_ms()) least_ms = period.offset_ms();
  }
}

void ClockPeriods::BeginPeriod(const mlog::ObserveClock& reading,
                               uint64_t retained_until_clock_ms) {
  mlog::ClockPeriod& last = periods_.back();
  last.set_end_clock_ms(reading.previous_clock_ms());
  last.set_end_generation(reading.previous_generation());
  last.set_retained_until_clock_ms(retained_until_clock_ms);
  periods_.emplace_back();
}

// A period joins the next one, which makes its contents younger. The one is chosen for which this
// is the smallest share of their age.
void ClockPeriods::MergeTwo() {
  const auto apart = [this](size_t a, size_t b) {
    return std::abs(periods_[a].offset_ms() - periods_[b].offset_ms()) + kToleranceMs;
  };
  const size_t last_trusted = LastTrusted();
  size_t best = 1;
  int64_t best_ratio = -1;
  for (size_t i = 1; i + 2 < periods_.size(); ++i) {
    const int64_t ratio = 1000 * apart(i, periods_.size() - 1) / apart(i - 1, i + 1);
    if (i == last_trusted || ratio <= best_ratio) continue;
    best = i;
    best_ratio = ratio;
  }
  if (periods_[best].early_dates() ||
      periods_[best].offset_ms() < periods_[best - 1].offset_ms() - kToleranceMs ||
      (!periods_[best].trusted() && periods_[best + 1].trusted())) {
    periods_[best + 1].set_early_dates(true);
  }
  periods_.erase(periods_.begin() + static_cast<ptrdiff_t>(best));
}

size_t ClockPeriods::IndexAt(uint64_t clock_ms) const {
  size_t index = 0;
  while (index + 1 < periods_.size() && periods_[index].end_clock_ms() < clock_ms) ++index;
  return index;
}

size_t ClockPeriods::LastTrusted() const {
  for (size_t i = periods_.size(); i > 0; --i) {
    if (periods_[i - 1].trusted()) return i - 1;
  }
  return periods_.size();
}

// A clock that was trusted by mistake stops counting once it has been set back.
int64_t ClockPeriods::TrustedOffset() const {
  return std::min(periods_[LastTrusted()].offset_ms(), periods_.back().offset_ms());
}

uint64_t ClockPeriods::DowntimeAfter(size_t index) const {
  while (index < periods_.size() && !periods_[index].trusted()) ++index;
  if (index == periods_.size()) return 0;
  return TimeBetweenOffsets(periods_[index].offset_ms(), TrustedOffset());
}

uint64_t ClockPeriods::DowntimeSince(uint64_t clock_ms) const {
  return DowntimeAfter(IndexAt(clock_ms));
}

uint64_t ClockPeriods::UncountedSince(uint64_t clock_ms) const {
  if (periods_.empty()) return 0;
  const size_t index = IndexAt(clock_ms);
  const uint64_t all_ms =
      TimeBetweenOffsets(periods_[index].offset_ms(), periods_.back().offset_ms());
  return all_ms - std::min(all_ms, DowntimeAfter(index));
}

uint64_t ClockPeriods::FirstYoungerThan(uint64_t age_ms, uint64_t clock_ms) const {
  uint64_t first_ms = 0;
  for (size_t i = 0;; ++i) {
    const uint64_t next_ms = clock_ms + DowntimeAfter(i) + 1;
    first_ms = std::max(first_ms, next_ms - std::min(next_ms, age_ms));
    if (i + 1 >= periods_.size() || first_ms <= periods_[i].end_clock_ms()) return first_ms;
    first_ms = periods_[i].end_clock_ms() + 1;
  }
}

uint64_t ClockPeriods::ClockFor(const VersionLock& lock, uint64_t generation,
                                uint64_t clock_ms) const {
  if (lock.until_clock_ms <= clock_ms || LastTrusted() == periods_.size()) return clock_ms;
  // The retention may have been set after the downtime, so its date must have passed for certain.
  if (static_cast<int64_t>(lock.until_unix_ms - clock_ms) > TrustedOffset()) return clock_ms;
  size_t index = 0;
  while (index + 1 < periods_.size() && periods_[index].end_generation() < generation) ++index;
  // The date of a default retention is only as good as the clock at the version's creation.
  const bool has_correct_date = periods_[index].trusted() && !periods_[index].early_dates();
  return has_correct_date ? lock.until_clock_ms : clock_ms + DowntimeAfter(index);
}

void ClockPeriods::Export(mlog::ShardHeader& header) const {
  header.mutable_clock_periods()->Assign(periods_.begin(), periods_.end());
}

bool ClockPeriods::Import(const mlog::ShardHeader& header) {
  periods_.assign(header.clock_periods().begin(), header.clock_periods().end());
  return periods_.size() <= kPeriodsMax &&
         std::ranges::all_of(periods_, [](const mlog::ClockPeriod& period) {
           return IsValidClockOffset(period.offset_ms());
         });
}

}  // namespace ballast::master
