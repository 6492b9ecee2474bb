// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <algorithm>
#include <vector>

#include "absl/time/time.h"
#include "common/base/steady_time.h"

namespace ballast {

// The longest delay that has lately occurred twice. One long delay is an outage, however many
// overlapping waits saw it, and says nothing about the next one; two are load or a slow network.
//
// Pure. `now` is of any clock that does not go backwards. Not thread-safe.
class DelayEstimator {
 public:
  static constexpr absl::Duration kMemory = absl::Seconds(20);
  // Every timeout allows for this much, so a quiet cluster uses exactly the configured ones.
  static constexpr absl::Duration kNegligible = absl::Milliseconds(20);

  // A wait of `delay` has ended.
  void Record(absl::Duration delay, absl::Duration now) {
    if (delay < kNegligible) return;
    const Sample sample{now - delay, now};
    if (!samples_.empty() && now < slot_end_) {
      if (delay > samples_.back().length()) samples_.back() = sample;
      return;
    }
    std::erase_if(samples_, [now](const Sample& old) { return now - old.end >= kMemory; });
    samples_.push_back(sample);
    slot_end_ = now + kSlot;
  }

  // Zero without two such delays.
  absl::Duration Get(absl::Duration now) const {
    Sample longest;
    for (const Sample& sample : samples_) {
      if (now - sample.end < kMemory && sample.length() > longest.length()) longest = sample;
    }
    absl::Duration second;
    for (const Sample& sample : samples_) {
      const bool apart = sample.end <= longest.begin || sample.begin >= longest.end;
      if (now - sample.end < kMemory && apart) second = std::max(second, sample.length());
    }
    return second;
  }

 private:
  static constexpr absl::Duration kSlot = absl::Milliseconds(200);

  struct Sample {
    absl::Duration begin;
    absl::Duration end;
    absl::Duration length() const { return end - begin; }
  };

  std::vector<Sample> samples_;  // the longest of each slot
  absl::Duration slot_end_;
};

// The timeout where `delay` recurs, if `quiet` suffices without it. Never less than `quiet`.
inline absl::Duration TimeoutFor(absl::Duration quiet, absl::Duration delay,
                                 absl::Duration longest) {
  constexpr int kMargin = 4;
  return std::max(quiet, std::min(quiet + kMargin * delay, longest));
}

// How long a disk may take for one operation before others stop waiting for it: twice as long as its slowest
// one in the last hour or two, and at least a second. So a disk that is always slow is waited for, and one
// that suddenly hangs is not. Pure; not thread-safe.
class DiskTimeout {
 public:
  static constexpr absl::Duration kShortest = absl::Seconds(1);

  explicit DiskTimeout(absl::Duration longest) : longest_(longest) {}

  // An operation that took more than half of the longest timeout was a hang, and says nothing about speed.
  void Record(absl::Duration took, SteadyTime now) {
    if (now - period_start_ >= kPeriod) {
      previous_ = now - period_start_ < 2 * kPeriod ? current_ : absl::ZeroDuration();
      current_ = absl::ZeroDuration();
      period_start_ = now;
    }
    if (2 * took <= longest_) current_ = std::max(current_, took);
  }

  absl::Duration Get() const {
    return std::min(std::max(2 * std::max(current_, previous_), kShortest), longest_);
  }

 private:
  static constexpr absl::Duration kPeriod = absl::Hours(1);

  absl::Duration longest_;
  SteadyTime period_start_;
  absl::Duration current_;  // the slowest operation of this period
  absl::Duration previous_;
};

}  // namespace ballast
