// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>

#include "absl/time/time.h"
#include "common/base/steady_time.h"

namespace ballast::master {

// How many bundles may be formed or drained at once. While clients make more than five requests a second, the work
// is done in batches of about a quarter of a second, which take 1/16 of the time. Pure; not thread-safe.
class BundlePace {
 public:
  static constexpr size_t kInFlightMax = 64;

  // `report_interval`: how long it may be until further requests of this kind become known.
  void OnRequests(uint64_t count, absl::Duration report_interval, SteadyTime now);

  // How many may begin now. Call it whenever some have ended. `hurries`: clients need the space.
  size_t Allowance(size_t in_flight, bool hurries, SteadyTime now);
  void OnBegun(SteadyTime now) { batch_began_ = now; }

 private:
  SteadyTime busy_until_;
  std::optional<SteadyTime> batch_began_;
  SteadyTime next_batch_;
  size_t batch_size_ = 4;
};

}  // namespace ballast::master
