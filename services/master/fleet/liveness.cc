// SPDX-License-Identifier: Apache-2.0
#include "services/master/fleet/liveness.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "common/base/check.h"
#include "common/types/error.h"

namespace ballast::master {

Liveness::Liveness(LivenessLimits limits, SteadyTime now) : limits_(limits), last_tick_(now) {}

void Liveness::SetLimits(LivenessLimits limits) {
  const bool shorter = limits.window() < limits_.window();
  limits_ = limits;
  for (auto& [index, server] : servers_) {
    if (shorter && server.state != LivenessState::kDead) {
      server.silent_since = observed_;
      server.overdue = false;
    }
  }
}

absl::Duration Liveness::ObservedAt(SteadyTime now) const {
  return observed_ + std::clamp(now - last_tick_, absl::ZeroDuration(), limits_.tick_gap_max());
}

void Liveness::Change(ServerIndex index, Server& server, LivenessState to) {
  if (server.state != to) {
    transitions_.push_back({index, server.state, to});
    ++transition_count_;
    server.state = to;
  }
}

void Liveness::OnRegistered(ServerIndex index, uint64_t boot_epoch, SteadyTime now) {
  const auto [it, is_new] = servers_.try_emplace(index);
  it->second.registered_epoch = std::max(it->second.registered_epoch, boot_epoch);
  if (is_new) {
    it->second.silent_since = ObservedAt(now);
  }
}

bool Liveness::OnRemoved(ServerIndex index) {
  std::erase(away_, index);
  return servers_.erase(index) > 0;
}

void Liveness::Leave(Server& server, SteadyTime now) {
  if (!std::exchange(server.left, true)) {
    server.left_at = ObservedAt(now);
  }
}

absl::Status Liveness::CheckHolder(Server& server, Holder sender, SteadyTime now) const {
  const uint64_t known_epoch =
      server.holder.has_value() ? server.holder->boot_epoch : server.registered_epoch;
  if (sender.boot_epoch < known_epoch) {
    return MakeError(v1::REASON_STALE_BOOT,
                     absl::StrCat("boot epoch ", sender.boot_epoch,
                                  " of this server is stale: ", known_epoch, " has been seen"));
  }
  if (!server.holder.has_value() || sender.incarnation == server.holder->incarnation) {
    return absl::OkStatus();
  }
  if (sender.boot_epoch == server.holder->boot_epoch) {
    return server.state == LivenessState::kDead && !server.failed
               ? absl::OkStatus()
               : MakeError(v1::REASON_DUPLICATE_SERVER,
                           "another live process holds this server id with the same boot epoch: "
                           "this directory is a copy");
  }
  if (server.state != LivenessState::kAlive) {
    return absl::OkStatus();
  }
  if (server.rival != sender) {
    server.rival = sender;
    server.rival_since = now;
  }
  if (server.heartbeat_at >= server.rival_since + limits_.interval) {
    return MakeError(v1::REASON_DUPLICATE_SERVER, "another live process holds this server id");
  }
  return NotReadyError("another process recently held this server id; waiting for it to time out",
                       limits_.interval / 10);
}

absl::Status Liveness::OnHeartbeat(ServerIndex index, const Beat& beat, SteadyTime now) {
  const auto it = servers_.find(index);
  CHECK(it != servers_.end()) << " server " << index;
  CHECK_GE(beat.age, absl::ZeroDuration());
  Server& server = it->second;
  if (absl::Status status = CheckHolder(server, beat.sender, now); !status.ok()) {
    return status;
  }
  const bool is_first = !server.holder.has_value();
  if (server.holder != beat.sender) {
    server.rival.reset();
  }
  server.holder = beat.sender;
  server.stream = beat.stream;
  server.heartbeat_count += beat.tells_chunks ? 1 : 0;
  const SteadyTime spoken_at = now - beat.age;
  if (!is_first && spoken_at < server.heartbeat_at) {
    return absl::OkStatus();
  }
  server.heartbeat_at = spoken_at;
  const absl::Duration observed = ObservedAt(now);
  server.silent_since = std::max(server.silent_since, observed - beat.age);
  const absl::Duration silence = observed - server.silent_since;
  if (silence >= limits_.window()) {
    return absl::OkStatus();  // as if it had not been heard: a dead server stays so, ticks see the
                              // rest
  }
  server.overdue = false;
  // Stopping the server of a failed disk does not make its copies count again.
  server.failed = beat.failed || (beat.stopping && server.failed);
  if (beat.stopping) {
    Leave(server, now);
  } else if (std::exchange(server.left, false)) {
    transition_count_ += std::erase(away_, index);
  }
  const bool late = silence >= limits_.late_after();
  Change(index, server,
         server.failed           ? LivenessState::kDead
         : beat.stopping || late ? LivenessState::kSuspect
                                 : LivenessState::kAlive);
  return absl::OkStatus();
}

absl::Status Liveness::OnNoBeat(ServerIndex index, Holder sender, uint64_t stream) {
  const auto it = servers_.find(index);
  CHECK(it != servers_.end()) << " server " << index;
  if (it->second.holder != sender) {
    return MakeError(v1::REASON_NOT_HOLDER,
                     "this process has not sent a valid heartbeat; send one first");
  }
  it->second.stream = stream;
  return absl::OkStatus();
}

void Liveness::OnStreamBroken(ServerIndex index, uint64_t stream, bool by_server, SteadyTime now) {
  const auto it = servers_.find(index);
  if (it == servers_.end() || stream == 0 || it->second.stream != stream) {
    return;
  }
  it->second.stream = 0;
  if (it->second.state == LivenessState::kAlive) {
    Change(index, it->second, LivenessState::kSuspect);
    if (by_server) {
      Leave(it->second, now);
    }
  }
}

void Liveness::Tick(SteadyTime now) {
  const absl::Duration gap = now - last_tick_;
  observed_ = ObservedAt(now);
  last_tick_ = std::max(last_tick_, now);
  const bool paused = gap > limits_.tick_gap_max();
  const bool full_window_for_all = gap >= limits_.pause();
  const absl::Duration window = limits_.window();
  const absl::Duration first_window = limits_.first_window();
  const absl::Duration late_after = limits_.late_after();
  bool any_left = false;
  for (auto& [index, server] : servers_) {
    any_left |= server.left;
    if (server.state == LivenessState::kDead && !server.failed) {
      continue;
    }
    if (full_window_for_all) {
      server.silent_since = observed_;
      if (server.left) {
        server.left_at = observed_;
      }
    }
    const absl::Duration silence = observed_ - server.silent_since;
    const bool was_heard = server.holder.has_value();
    if (server.failed) {
      server.failed = silence < window;
    } else if (silence < (was_heard ? window : first_window)) {
      server.overdue = false;
      if (server.state == LivenessState::kAlive && silence >= late_after) {
        Change(index, server, LivenessState::kSuspect);
      }
    } else if (server.overdue && !paused) {
      Change(index, server, LivenessState::kDead);
    } else {
      server.overdue = true;
      if (server.state == LivenessState::kAlive) {
        Change(index, server, LivenessState::kSuspect);
      }
    }
  }
  if (any_left || !away_.empty()) {
    JudgeLeft();
  }
}

void Liveness::JudgeLeft() {
  size_t connected = 0;
  size_t left = 0;
  for (const auto& [index, server] : servers_) {
    const bool lately =
        server.left_at.has_value() && observed_ - *server.left_at < limits_.window();
    left += lately ? 1 : 0;
    const bool is_connected = server.stream != 0 && server.state != LivenessState::kDead;
    connected += lately || is_connected ? 1 : 0;
  }
  const bool too_many = left * limits_.connected_per_left > connected;
  std::vector<ServerIndex> away;
  for (auto& [index, server] : servers_) {
    server.left = server.left && !too_many;
    if (server.left && server.state == LivenessState::kSuspect &&
        observed_ - *server.left_at >= limits_.away_after) {
      away.push_back(index);
    }
  }
  if (away != away_) {
    away_ = std::move(away);
    ++transition_count_;
  }
}

bool Liveness::IsAway(ServerIndex index) const {
  return std::binary_search(away_.begin(), away_.end(), index);
}

std::vector<Liveness::Transition> Liveness::TakeTransitions() {
  return std::exchange(transitions_, {});
}

LivenessState Liveness::state(ServerIndex index) const {
  const auto it = servers_.find(index);
  return it == servers_.end() ? LivenessState::kDead : it->second.state;
}

std::optional<Liveness::Holder> Liveness::holder(ServerIndex index) const {
  const auto it = servers_.find(index);
  return it == servers_.end() ? std::nullopt : it->second.holder;
}

std::optional<absl::Duration> Liveness::SinceHeartbeat(ServerIndex index, SteadyTime now) const {
  const auto it = servers_.find(index);
  if (it == servers_.end() || !it->second.holder.has_value()) {
    return std::nullopt;
  }
  return std::max(now - it->second.heartbeat_at, absl::ZeroDuration());
}

uint64_t Liveness::heartbeat_count(ServerIndex index) const {
  const auto it = servers_.find(index);
  return it == servers_.end() ? 0 : it->second.heartbeat_count;
}

absl::string_view LivenessName(LivenessState state) {
  switch (state) {
    case LivenessState::kUnknown:
      return "unknown";
    case LivenessState::kAlive:
      return "alive";
    case LivenessState::kSuspect:
      return "suspect";
    case LivenessState::kDead:
      return "dead";
  }
  return "?";
}

}  // namespace ballast::master
