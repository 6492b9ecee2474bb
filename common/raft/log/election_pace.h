// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <map>

#include "absl/time/time.h"
#include "common/base/delay_estimator.h"
#include "common/types/ids.h"

namespace ballast {

// The election timeout of one member, which is also the period of a leader's quorum check: the
// configured one, lengthened by the delays that the member observes. Members need not agree on it.
//
// Pure. Not thread-safe.
class ElectionPace {
 public:
  ElectionPace(absl::Duration configured, absl::Duration heartbeat_interval)
      : configured_(configured), heartbeat_interval_(heartbeat_interval) {}

  // A message of the kind that is due once per heartbeat interval while `term` lasts.
  void OnHeartbeat(NodeId from, uint64_t term, absl::Duration now);
  void OnVoteRequested(NodeId to, absl::Duration now);
  void OnVoteResponse(NodeId from, absl::Duration now);
  // The peer's connection has ended, so its silence is no delay.
  void OnDisconnected(NodeId peer);
  // The member's own timer ran so late.
  void OnTimer(absl::Duration late, absl::Duration now);

  // `process_delay`: what other threads of the process have observed.
  absl::Duration Timeout(absl::Duration process_delay, absl::Duration now) const;

 private:
  struct Peer {
    uint64_t term = 0;  // of the last heartbeat; 0: none is due
    absl::Duration heard_at;
    absl::Duration asked_at = absl::InfiniteDuration();  // for a vote that has not come
    DelayEstimator delays;
  };

  const absl::Duration configured_;
  const absl::Duration heartbeat_interval_;
  std::map<NodeId, Peer> peers_;
  DelayEstimator stalls_;
  // Even a single stall counts until the messages that it held up have had time to arrive.
  absl::Duration last_stall_;
  absl::Duration last_stall_until_;
};

}  // namespace ballast
