// SPDX-License-Identifier: Apache-2.0
#include "gateway/s3/admission/core/adaptive_limit.h"

#include <algorithm>

namespace ballast::s3 {
namespace {

constexpr double kLatencyTolerance = 1.5;
constexpr double kBaselineNoise = 1.1;
// Keeps a few requests to a hung disk from deciding a window.
constexpr int kSampleTargetsMax = 4;
constexpr absl::Duration kTargetMax = absl::Seconds(2);
constexpr absl::Duration kWindowMin = absl::Milliseconds(100);
constexpr double kWindowSamplesMin = 8;
constexpr absl::Duration kProbePeriod = absl::Seconds(30);
constexpr absl::Duration kProbeMax = absl::Seconds(5);
// After this long without an event, the next load may be of another kind.
constexpr absl::Duration kIdleReset = absl::Seconds(3);

}  // namespace

void AdaptiveLimit::OnTime(SteadyTime now) {
  if (now - last_event_ > kIdleReset) {
    limit_ = options_.initial;
    baseline_.reset();
    probing_ = needs_probe_ = false;
    window_ = {.begun = now};
  }
  last_event_ = now;
  if (now >= next_period_) {
    next_period_ =
        SteadyTime::FromOrigin(absl::Floor(now.SinceOrigin(), kProbePeriod) + kProbePeriod);
    probing_ = needs_probe_;
    if (probing_) window_ = {.begun = now};
  } else if (probing_ && now - window_.begun > kProbeMax) {
    probing_ = false;
  }
}

void AdaptiveLimit::OnAdmitted(double load) { window_.load_max = std::max(window_.load_max, load); }

void AdaptiveLimit::OnSample(SteadyTime begun, absl::Duration latency, double load,
                             SteadyTime now) {
  if (begun < window_.begun) return;  // it shows the effect of an earlier limit
  OnAdmitted(load);
  window_.sum += std::min(latency, kSampleTargetsMax * Target());
  if (static_cast<double>(++window_.samples) >= std::max(kWindowSamplesMin, load) &&
      now - window_.begun >= kWindowMin) {
    EndWindow(now);
  }
}

absl::Duration AdaptiveLimit::Target() const {
  return std::clamp(kLatencyTolerance * baseline_.value_or(kTargetMax), options_.latency_accepted,
                    kTargetMax);
}

void AdaptiveLimit::EndWindow(SteadyTime now) {
  const absl::Duration latency = window_.sum / window_.samples;
  baseline_ = !baseline_.has_value() || window_.load_max <= options_.min
                  ? latency
                  : std::min(*baseline_, kBaselineNoise * latency);
  if (!probing_) {
    const double gain = std::clamp(absl::FDivDuration(Target(), latency), 0.5, 2.0);
    limit_ = std::max(window_.limited ? options_.min : options_.initial,
                      window_.load_max * gain + options_.min / 2);
    // Until the baseline decides the target, there is no need to know it.
    needs_probe_ = window_.limited && latency > options_.latency_accepted;
  }
  probing_ = false;
  window_ = {.begun = now};
}

}  // namespace ballast::s3
