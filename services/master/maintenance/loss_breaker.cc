// SPDX-License-Identifier: Apache-2.0
#include "services/master/maintenance/loss_breaker.h"

#include <algorithm>
#include <map>
#include <utility>

#include "absl/strings/string_view.h"

namespace ballast::master {

void LossBreaker::OnDead(ServerIndex server, double capacity_share, SteadyTime silent_since,
                         SteadyTime now, std::string machine) {
  Forget(server);
  const auto after =
      std::upper_bound(silent_.begin(), silent_.end(), silent_since,
                       [](SteadyTime time, const Silent& other) { return time < other.since; });
  silent_.insert(after, {server, capacity_share, silent_since, std::move(machine)});
  if (ShouldOpen()) {
    open_until_ = now + limits_.hold;
  }
}

void LossBreaker::OnBack(ServerIndex server, SteadyTime now) {
  Forget(server);
  if (silent_.empty()) {
    open_until_.reset();
  } else if (open() && !ShouldOpen()) {
    open_until_ = std::min(*open_until_, now + limits_.follow);
  }
}

void LossBreaker::Forget(ServerIndex server) {
  std::erase_if(silent_, [server](const Silent& silent) { return silent.server == server; });
}

void LossBreaker::Tick(SteadyTime now) {
  if (open() && now >= *open_until_) {
    Release();
  }
}

void LossBreaker::Release() {
  open_until_.reset();
  silent_.clear();
}

// Some window of `within` has enough of them.
bool LossBreaker::ShouldOpen() const {
  auto first = silent_.begin();
  double share = 0;
  std::map<absl::string_view, size_t> disks;  // in the window, by machine
  size_t servers = 0;
  for (auto last = silent_.begin(); last != silent_.end(); ++last) {
    share += last->share;
    servers += last->machine.empty() || ++disks[last->machine] == 1 ? 1 : 0;
    for (; last->since - first->since > limits_.within; ++first) {
      share -= first->share;
      servers -= first->machine.empty() || --disks[first->machine] == 0 ? 1 : 0;
    }
    // What was taken off again may leave a hair.
    if (servers >= limits_.servers_min && share >= limits_.capacity_share - 1e-9) {
      return true;
    }
  }
  return false;
}

}  // namespace ballast::master
