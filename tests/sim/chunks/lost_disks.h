// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <utility>
#include <vector>

#include "common/raft/replicated_log.h"

namespace ballast::testing {

// Which voters of a group may lose their disks: no system survives the loss of a majority's. A disk
// counts as lost until the one in its place holds what it held.
class LostDisks {
 public:
  // None: the member does not run.
  using StateOf = std::function<std::optional<ReplicatedLog::State>(size_t member)>;

  LostDisks(size_t members, StateOf state_of) : owed_(members), state_of_(std::move(state_of)) {}

  // Notes that the member's disk is lost now, when the log is committed up to `committed`. False,
  // and it must not be: it would be one too many.
  bool Lose(size_t member, uint64_t committed) {
    size_t lost = 1;
    uint64_t most = std::max<uint64_t>(committed, 1);
    for (size_t other = 0; other < owed_.size(); ++other) {
      const std::optional<ReplicatedLog::State> state = state_of_(other);
      if (state.has_value()) {
        most = std::max(most, state->last.value());
        owed_[other] = state->whole && state->durable.value() >= owed_[other] ? 0 : owed_[other];
      }
      lost += other != member && owed_[other] > 0 ? 1 : 0;
    }
    if (2 * lost >= owed_.size()) {
      return false;
    }
    owed_[member] = most;
    return true;
  }

 private:
  std::vector<uint64_t> owed_;  // up to here the lost disk may have held what the new one lacks
  const StateOf state_of_;
};

}  // namespace ballast::testing
