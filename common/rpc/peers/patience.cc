// SPDX-License-Identifier: Apache-2.0
#include "common/rpc/peers/patience.h"

#include <algorithm>
#include <atomic>
#include <cstdint>

#include "common/types/cluster/server_place.h"

namespace ballast {
namespace {

// An S3 request has 10 s, also for the next server.
constexpr double kPatienceFactorMax = 5;

std::atomic<double> patience_factor = 1;
std::atomic<int64_t> process_delay_ms = 0;
std::atomic<int64_t> peer_delay_ms = 0;

double FactorFor(absl::Duration quiet, absl::Duration delay) {
  return absl::FDivDuration(TimeoutFor(quiet, delay, quiet * kPatienceFactorMax), quiet);
}

constexpr absl::Duration kProbeAgainAfterFailure = absl::Milliseconds(100);
constexpr absl::Duration kPeerMemory = absl::Seconds(10);

}  // namespace

void AdaptPatience(absl::Duration election_timeout) {
  patience_factor = std::clamp(absl::FDivDuration(election_timeout, PeerSilence::kPatience), 1.0,
                               kPatienceFactorMax);
}

void SetObservedDelays(absl::Duration process, absl::Duration peers) {
  process_delay_ms = absl::ToInt64Milliseconds(process);
  peer_delay_ms = absl::ToInt64Milliseconds(peers);
}

absl::Duration ProcessDelay() { return absl::Milliseconds(process_delay_ms.load()); }

double PatienceFactor() {
  return std::max(patience_factor.load(), FactorFor(PeerSilence::kPatience, ProcessDelay()));
}

absl::Duration AdaptedTimeout(absl::Duration quiet) {
  const absl::Duration delay = std::max(ProcessDelay(), absl::Milliseconds(peer_delay_ms.load()));
  return quiet * FactorFor(absl::Seconds(1), delay);
}

// A ping gets a third of it.
absl::Duration ControlSilenceMax() {
  return std::max(3 * PeerSilence::kPatienceMax,
                  PeerSilence::kPatienceMax * patience_factor.load());
}

bool PeerSilence::BeginProbe(const std::string& address, absl::Duration interval,
                             absl::Duration now) {
  Peer& peer = peers_[address];
  const bool failing = peer.unanswered_since.has_value();
  if (peer.probing || now - peer.probed_at < (failing ? kProbeAgainAfterFailure : interval)) {
    return false;
  }
  peer.probing = true;
  peer.probed_at = now;
  peer.unanswered_since = peer.unanswered_since.value_or(now);
  return true;
}

void PeerSilence::OnProbeEnded(const std::string& address, bool responded, absl::Duration now) {
  Peer& peer = peers_[address];
  peer.probing = false;
  if (!responded) {
    return;
  }
  peer.responded_at = now;
  peer.unanswered_since.reset();
  peer.round_trips.Record(now - peer.probed_at, now);
}

bool PeerSilence::IsUnanswered(const Peer& peer, absl::Duration patience, absl::Duration now) {
  const absl::Duration silence = now - peer.unanswered_since.value_or(now);
  return silence >= patience &&
         silence >= TimeoutFor(patience, peer.round_trips.Get(now), kPatienceMax);
}

absl::Duration PeerSilence::SlowestRoundTrip(absl::Duration now) const {
  absl::Duration slowest;
  for (const auto& [address, peer] : peers_) slowest = std::max(slowest, peer.round_trips.Get(now));
  return slowest;
}

// Another server there is silent, and none has responded since it fell silent.
bool PeerSilence::IsHostSilent(const std::string& address, absl::Duration now) const {
  absl::Duration responded_at = -absl::InfiniteDuration();
  absl::Duration silent_since = -absl::InfiniteDuration();
  for (const auto& [other, peer] : peers_) {
    if (!OnSameHost(address, other)) {
      continue;
    }
    responded_at = std::max(responded_at, peer.responded_at);
    if (other != address && IsUnanswered(peer, kPatience, now)) {
      silent_since = std::max(silent_since, *peer.unanswered_since);
    }
  }
  return silent_since > responded_at;
}

bool PeerSilence::IsSilent(const std::string& address, absl::Duration now) const {
  const auto peer = peers_.find(address);
  if (peer == peers_.end() || !IsUnanswered(peer->second, kPatienceOnSilentHost, now)) return false;
  // A first probe also has to connect, over a network that may be as slow as that to the others.
  const bool is_new = peer->second.responded_at == -absl::InfiniteDuration();
  const absl::Duration delay = is_new ? SlowestRoundTrip(now) : absl::ZeroDuration();
  const auto exceeds = [&](absl::Duration patience) {
    return IsUnanswered(peer->second, TimeoutFor(patience, delay, kPatienceMax), now);
  };
  return exceeds(kPatience) || (exceeds(kPatienceOnSilentHost) && IsHostSilent(address, now));
}

void PeerSilence::Expire(absl::Duration now) {
  std::erase_if(peers_, [now](const auto& entry) {
    return !entry.second.probing && now - entry.second.probed_at > kPeerMemory;
  });
}

}  // namespace ballast
