// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <optional>

#include "absl/time/time.h"
#include "common/base/steady_time.h"

namespace ballast::s3 {

struct AdaptiveLimitOptions {
  // min <= initial
  double min = 4;
  double initial = 8;
  absl::Duration latency_accepted = absl::Milliseconds(150);  // whatever the baseline is
};

// A concurrency limit that follows latency, by the rule of FAST TCP. After each window of samples:
//
//   limit = load * target / latency + min / 2,   target = 1.5 * baseline
//
// The baseline is the latency of an unloaded store. It falls with any window, but rises only with
// one at the minimum load, so overload cannot become the norm. A limit that holds requests back
// drops to the minimum for one window in each period. Periods begin at multiples of their length,
// so that endpoints whose times have the same origin do not measure each other's load. Pure.
class AdaptiveLimit {
 public:
  explicit AdaptiveLimit(const AdaptiveLimitOptions& options)
      : options_(options), limit_(options.initial) {}

  double value() const { return probing_ ? options_.min : limit_; }

  // Call it before value() is used at a new time.
  void OnTime(SteadyTime now);
  // `load` is in flight, with the request that has just been admitted.
  void OnAdmitted(double load);
  void OnLimited() { window_.limited = true; }
  // The service time of one unit of work.
  void OnSample(SteadyTime begun, absl::Duration latency, double load, SteadyTime now);

 private:
  struct Window {
    SteadyTime begun = {};
    double load_max = 0;
    bool limited = false;
    int64_t samples = 0;
    absl::Duration sum = absl::ZeroDuration();
  };

  absl::Duration Target() const;
  void EndWindow(SteadyTime now);

  const AdaptiveLimitOptions options_;
  double limit_;
  std::optional<absl::Duration> baseline_;
  Window window_;
  SteadyTime last_event_;
  SteadyTime next_period_;
  bool needs_probe_ = false;
  bool probing_ = false;
};

}  // namespace ballast::s3
