// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <optional>
#include <utility>
#include <vector>

#include "absl/synchronization/mutex.h"
#include "absl/time/time.h"
#include "common/base/steady_time.h"

namespace ballast::s3 {

// Something that serves clients. The methods are thread-safe and idempotent, and do not block.
class Drainable {
 public:
  // Asks clients to go elsewhere, but still serves them.
  virtual void AnnounceStop() = 0;
  // False if that would drop a client now; the caller tries again.
  virtual bool StopAccepting() = 0;
  // The requests that a stop would break. Endless streams do not count.
  virtual size_t CountInFlight() = 0;
  // Closes the connections on which a request could still begin after StopAccepting.
  virtual void CloseIdle() {}

 protected:
  ~Drainable() = default;
};

struct DrainTimes {
  absl::Duration delay = absl::ZeroDuration();  // until new clients are refused
  absl::Duration timeout = absl::Seconds(25);   // from then on, for the requests in flight
};

// Takes the ports of a process out of service together (docs/operations/cluster.md#planned-maintenance). It begins with
// the first Advance and cannot be undone. Thread-safe; the ports outlive it.
class Drain {
 public:
  struct Progress {
    bool ended = false;
    size_t in_flight = 0;  // if it has ended, those that the timeout cuts off
    SteadyTime deadline;
  };

  Drain(const DrainTimes& times, std::vector<Drainable*> ports)
      : times_(times), ports_(std::move(ports)) {}

  // Does what is due, without blocking.
  Progress Advance(SteadyTime now);

 private:
  SteadyTime Begin(SteadyTime now);

  const DrainTimes times_;
  const std::vector<Drainable*> ports_;
  absl::Mutex mu_;
  std::optional<SteadyTime> began_ ABSL_GUARDED_BY(mu_);
};

}  // namespace ballast::s3
