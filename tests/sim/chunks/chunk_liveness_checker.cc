// SPDX-License-Identifier: Apache-2.0
// The part of I6 that is about declaring servers dead.
#include <algorithm>

#include "absl/strings/str_cat.h"
#include "tests/sim/chunks/chunk_checkers.h"

namespace ballast::testing {

void ChunkChecker::OnHeartbeat(const std::string& master, ServerIndex server,
                               absl::Duration running) {
  judges_[master].heard[server] = running;
}

void ChunkChecker::CheckLiveness(const std::string& master, master::Member& member,
                                 absl::Duration running) {
  master::Leader* const leader = member.leader();
  if (leader == nullptr) {
    return;
  }
  Judge& judge = judges_[master];
  if (judge.term != leader->term()) {
    judge = Judge{leader->term(), running, {}, {}};
  }
  for (const v1::RegisteredServer& server : member.directory().registry().servers()) {
    const ServerIndex index(server.server_index());
    if (server.state() == v1::SERVER_STATE_REMOVED ||
        leader->fleet.liveness.state(index) != master::LivenessState::kDead) {
      judge.dead.erase(index);
      continue;
    }
    if (!judge.dead.insert(index).second) {
      continue;
    }
    const master::ServerReport* const report = leader->fleet.FindReport(index);
    if (report != nullptr && report->health == v1::SERVER_HEALTH_FAILED) {
      continue;  // it says so itself
    }
    ++counts_.deaths;
    const auto heard = judge.heard.find(index);
    const absl::Duration since =
        running - std::max(judge.term_began,
                           heard == judge.heard.end() ? absl::ZeroDuration() : heard->second);
    if (since < leader->fleet.liveness.limits().window()) {
      Violate(absl::StrCat("I6: ", master, " declares server ", index.value(), " dead after ",
                           absl::FormatDuration(since), " of silence"));
    }
  }
}

}  // namespace ballast::testing
