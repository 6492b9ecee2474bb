// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <set>
#include <utility>

#include "common/base/steady_time.h"
#include "common/types/ids.h"

namespace ballast::master {

// Separates the dead chunk servers that repair no longer waits for ("lost") from recent deaths, which
// may yet be part of a mass loss (LossBreaker). A leader logs the lost ones: its successor could not
// tell them from servers that failed together with the leader.
//
// Pure; not thread-safe.
class LostServers {
 public:
  explicit LostServers(std::set<ServerIndex> logged) : lost_(std::move(logged)) {}

  void OnDead(ServerIndex server, SteadyTime now) { recent_[server] = now; }

  // The server is alive again, or was removed.
  void OnBack(ServerIndex server) {
    recent_.erase(server);
    lost_.erase(server);
  }

  void GiveUp(ServerIndex server) { lost_.insert(server); }

  // Gives up all that were declared dead at or before `time`.
  void GiveUpUntil(SteadyTime time) {
    for (auto it = recent_.begin(); it != recent_.end();) {
      if (it->second <= time) {
        lost_.insert(it->first);
        it = recent_.erase(it);
      } else {
        ++it;
      }
    }
  }

  const std::set<ServerIndex>& lost() const { return lost_; }

 private:
  std::map<ServerIndex, SteadyTime> recent_;
  std::set<ServerIndex> lost_;
};

}  // namespace ballast::master
