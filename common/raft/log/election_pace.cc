// SPDX-License-Identifier: Apache-2.0
#include "common/raft/log/election_pace.h"

#include <algorithm>
#include <utility>

namespace ballast {
namespace {

constexpr absl::Duration kPacedTimeoutMax = absl::Seconds(3);
constexpr int kPaceFactorMax = 10;

}  // namespace

void ElectionPace::OnHeartbeat(NodeId from, uint64_t term, absl::Duration now) {
  Peer& peer = peers_[from];
  if (peer.term == term) peer.delays.Record(now - peer.heard_at - heartbeat_interval_, now);
  peer.term = term;
  peer.heard_at = now;
}

void ElectionPace::OnVoteRequested(NodeId to, absl::Duration now) { peers_[to].asked_at = now; }

void ElectionPace::OnVoteResponse(NodeId from, absl::Duration now) {
  Peer& peer = peers_[from];
  peer.delays.Record(now - std::exchange(peer.asked_at, absl::InfiniteDuration()), now);
}

void ElectionPace::OnDisconnected(NodeId peer) {
  if (const auto known = peers_.find(peer); known != peers_.end()) known->second.term = 0;
}

void ElectionPace::OnTimer(absl::Duration late, absl::Duration now) {
  stalls_.Record(late, now);
  if (late > heartbeat_interval_ && (late > last_stall_ || now >= last_stall_until_)) {
    last_stall_ = late;
    last_stall_until_ = now + 2 * configured_;
  }
}

absl::Duration ElectionPace::Timeout(absl::Duration process_delay, absl::Duration now) const {
  absl::Duration delay = std::max(process_delay, stalls_.Get(now));
  if (now < last_stall_until_) delay = std::max(delay, last_stall_);
  for (const auto& [node, peer] : peers_) delay = std::max(delay, peer.delays.Get(now));
  return TimeoutFor(configured_, delay, std::min(kPaceFactorMax * configured_, kPacedTimeoutMax));
}

}  // namespace ballast
