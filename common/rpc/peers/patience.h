// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <optional>
#include <string>

#include "absl/time/time.h"
#include "common/base/delay_estimator.h"

namespace ballast {

// How soon this process leaves a silent server for another. Thread-safe.
//
// A long election timeout says that pauses of that length are usual. Leaving sooner would then open
// connections to all other members of a group just when the machines are busiest.

// From now on a server may be silent for this long, within 600 ms and 3 s.
void AdaptPatience(absl::Duration election_timeout);

// Publishes the recurring delays (common/base/delay_estimator.h) of this process's own scheduling,
// and of the responses of its slowest peer.
void SetObservedDelays(absl::Duration process, absl::Duration peers);
absl::Duration ProcessDelay();

// The factor, 1 to 5, by which the election timeout or the process's delay lengthens the waits for
// silent servers.
double PatienceFactor();

// The deadline for a call that gets `quiet` in a quiet cluster: up to 5 times as long while this
// process or its peers are slow.
absl::Duration AdaptedTimeout(absl::Duration quiet);

// The keepalive limit of connections for consensus and heartbeats. It is fixed when they are made,
// so it allows for the longest patience.
absl::Duration ControlSilenceMax();

// Decides from probes which servers are silent. A server with a slow disk responds to probes; a
// stopped process or a machine without power or network does not.
//
// A server is silent when its probes have had no response for `kPatience`. It gets longer if it has
// lately responded slowly twice, and less if its whole host seems to be silent.
//
// Pure. `now` is time that the caller has observed, without its own pauses. Not thread-safe.
class PeerSilence {
 public:
  // As long as a group takes to replace its leader.
  static constexpr absl::Duration kPatience = absl::Milliseconds(600);
  static constexpr absl::Duration kPatienceOnSilentHost = absl::Milliseconds(200);
  static constexpr absl::Duration kPatienceMax = absl::Seconds(3);

  // True if the caller is to send a probe now, and to call OnProbeEnded for it.
  bool BeginProbe(const std::string& address, absl::Duration interval, absl::Duration now);
  void OnProbeEnded(const std::string& address, bool responded, absl::Duration now);
  bool IsSilent(const std::string& address, absl::Duration now) const;
  // The recurring round trip of the slowest server.
  absl::Duration SlowestRoundTrip(absl::Duration now) const;

  // Forgets servers that have not been probed lately.
  void Expire(absl::Duration now);
  bool Knows(const std::string& address) const { return peers_.contains(address); }
  bool empty() const { return peers_.empty(); }

 private:
  struct Peer {
    bool probing = false;
    absl::Duration probed_at = -absl::InfiniteDuration();
    absl::Duration responded_at = -absl::InfiniteDuration();
    std::optional<absl::Duration> unanswered_since;
    DelayEstimator round_trips;
  };
  static bool IsUnanswered(const Peer& peer, absl::Duration patience, absl::Duration now);
  bool IsHostSilent(const std::string& address, absl::Duration now) const;

  std::map<std::string, Peer> peers_;
};

}  // namespace ballast
