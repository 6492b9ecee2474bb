// SPDX-License-Identifier: Apache-2.0
#include <algorithm>
#include <string>

#include "tests/sim/raft/raft_cluster.h"

// What RaftCluster does to its members.

namespace ballast::testing {

// A leader writes entries that nobody gets, is replaced, comes back while its disk may still be
// busy with them, and dies soon after it was corrected.
void RaftCluster::DeposeLeaderAndCrashIt(size_t leader) {
  if (!Running(leader)) {
    return;
  }
  Isolate(leader);
  members_[leader].disk->SetLatency(absl::Milliseconds(rng().Between(1, 900)));
  for (uint64_t n = 1 + rng().Below(8); n > 0; --n) {
    Propose(leader);
  }
  const absl::Duration healed = absl::Milliseconds(rng().Between(100, 600));
  sim_.At(healed, [this] { HealNetwork(); });
  sim_.At(healed + absl::Milliseconds(rng().Below(80)), [this, leader] {
    if (faults_ && Running(leader)) {
      Crash(leader);
    }
  });
}

// The voter's machine loses power when its vote has just gone out. The candidate gets it and is cut off, so
// that others, who have not heard of its term, ask the voter for the same one.
void RaftCluster::CrashAfterItsVote(size_t voter, size_t candidate, const std::string& vote) {
  Isolate(candidate);
  sim_.At(absl::ZeroDuration(), [this, voter, candidate, vote] {
    if (Running(candidate)) Arrive(voter, candidate, vote);
    if (Running(voter)) {
      Crash(voter);
    }
  });
  sim_.At(absl::Milliseconds(rng().Between(1, 20)), [this, voter] {
    if (faults_ && !Running(voter)) {
      Start(voter);
    }
  });
  sim_.At(absl::Milliseconds(rng().Between(200, 900)), [this] { HealNetwork(); });
}

void RaftCluster::OneFault(bool harsh) {
  const size_t some = rng().Below(members_.size());
  const size_t victim = rng().OneIn(2) ? Leader().value_or(some) : some;
  switch (rng().Below(harsh ? 14 : 9)) {
    case 0:
    case 1:
      if (Running(victim)) {
        Crash(victim);
      }
      break;
    case 2:
      if (Running(victim)) {
        CrashSoon(victim);
      }
      break;
    case 3:
      Isolate(victim);
      break;
    case 4:
      Cut(victim, some);
      break;
    case 5:
      HealNetwork();
      break;
    case 6:
      if (Running(some)) {
        members_[some].log->TakeSnapshot([](absl::Status) {});
      }
      break;
    case 7:
      if (Running(victim)) {
        members_[victim].log->TransferLeadership();
      }
      break;
    case 8:
      FillDisk(victim, rng().Below(4000));
      sim_.At(absl::Milliseconds(rng().Between(1, 1500)), [this, victim] { FreeDisk(victim); });
      break;
    case 9:
    case 10:
      DeposeLeaderAndCrashIt(victim);
      break;
    case 13:
      if (profile_.spares > 0) {
        LoseDiskOfDynamicGroup(victim);
      } else if (members_.size() > 1) {
        ReplaceDisk(victim);
      }
      break;
    case 11:
      profile_.loss_per_mille = static_cast<uint32_t>(rng().Below(200));
      profile_.duplicate_per_mille = static_cast<uint32_t>(rng().Below(200));
      profile_.delay_max = absl::Milliseconds(rng().Between(1, 30));
      break;
    default:
      profile_.disk_jitter =
          absl::Milliseconds(rng().OneIn(3) ? rng().Between(50, 400) : rng().Between(1, 10));
      break;
  }
  // The dead come back, sooner or later.
  for (size_t i = 0; i < members_.size(); ++i) {
    if (!Running(i) && rng().OneIn(2)) {
      Start(i);
    }
  }
}

void RaftCluster::RunFaults(absl::Duration span, bool harsh) {
  faults_ = true;
  ClientTick();
  const absl::Duration end = sim_.SteadyNow().SinceOrigin() + span;
  while (sim_.SteadyNow().SinceOrigin() < end && violation_.empty()) {
    sim_.RunFor(absl::Milliseconds(rng().Between(10, harsh ? 150 : 400)));
    if (profile_.spares > 0 && rng().OneIn(2)) {
      MembershipFault();
    } else {
      OneFault(harsh);
    }
  }
  faults_ = false;
}

}  // namespace ballast::testing
