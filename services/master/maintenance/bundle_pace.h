// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <cstdint>

#include "absl/time/time.h"
#include "common/base/steady_time.h"

namespace ballast::master {

// How many bundles may be formed or drained at once. While there are clients, the work is done in batches of about a
// quarter of a second. A batch's speed shows what the store can do, and the pause after it grows with the
// clients' share of that, to 15 times the batch. Pure; not thread-safe.
class BundlePace {
 public:
  static constexpr size_t kInFlightMax = 64;

  // `next_by`: if clients continue, further requests of this kind will be known by then.
  void OnRequests(uint64_t count, SteadyTime next_by);
  // Call it at every tick.
  void Tick(SteadyTime now);

  // How many may begin now. Call it whenever some have ended. `yielding`, 0..1, scales the pauses.
  size_t Allowance(size_t in_flight, double yielding, SteadyTime now);
  void OnBegun(SteadyTime now) {
    batch_began_ = now;
    ++begun_;
  }

 private:
  uint64_t uncounted_ = 0;
  SteadyTime counted_at_;
  SteadyTime clients_until_;
  double requests_per_second_ = 0;
  size_t begun_ = 0;  // in the running batch
  SteadyTime batch_began_;
  SteadyTime next_batch_;
  size_t batch_size_ = 4;
};

}  // namespace ballast::master
