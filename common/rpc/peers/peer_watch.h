// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <functional>
#include <string>

#include "absl/time/time.h"
#include "absl/types/span.h"

namespace ballast {

// Ends a wait for servers soon after one of them has fallen silent, without limiting how long a slow
// one may take. For callers that have another server to turn to.
//
// Once a watch is 100 ms old, its servers are probed with gRPC's health check, on connections that
// the whole process shares; PeerSilence judges the results. A shorter one costs no traffic.
//
// The same probes show whether a chunk server's disk has stalled (kDiskHealth).
//
// Concurrency: at most one callback runs, once, on the process's probing thread, and must not block.
// The destructor waits for it, unless it is called from there.
// Lifetime: `addresses` must outlive the watch.
class PeerWatch {
 public:
  static constexpr absl::Duration kProbeInterval = absl::Milliseconds(250);

  // `on_silent` gets the position of the silent server in `addresses`.
  PeerWatch(absl::Span<const std::string> addresses, std::function<void(size_t)> on_silent,
            absl::Duration probe_interval = kProbeInterval);
  // Either callback may be null.
  PeerWatch(absl::Span<const std::string> addresses, std::function<void(size_t)> on_silent,
            std::function<void(size_t)> on_disk_stalled,
            absl::Duration probe_interval = kProbeInterval);
  ~PeerWatch();
  PeerWatch(const PeerWatch&) = delete;
  PeerWatch& operator=(const PeerWatch&) = delete;

 private:
  class Prober;

  const absl::Span<const std::string> addresses_;
  const absl::Duration probe_interval_;
  // The rest is guarded by the prober's mutex.
  std::function<void(size_t)> on_silent_;
  std::function<void(size_t)> on_disk_stalled_;
  absl::Duration since_ = absl::InfiniteDuration();  // when the prober first saw it
};

}  // namespace ballast
