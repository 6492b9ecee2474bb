// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <map>

#include "common/base/steady_time.h"
#include "services/master/fleet/fleet.h"
#include "services/master/fleet/protection_policy.h"

namespace ballast::master {

// Keeps a leader's ProtectionPolicy up to date with the settings and the disks.
//
// A disk counts while it is registered and not draining. A dead one counts for kOutageWindows times the
// period that declared it dead (an hour by default), so that an outage changes no profile. After that,
// stripes that have nowhere to rebuild its fragments are converted to a shorter profile.
//
// Not thread-safe.
class PolicyTracker {
 public:
  static constexpr int kOutageWindows = 240;

  // True if the policy has changed.
  bool Update(Fleet& fleet, SteadyTime now);

  const ProtectionPolicy& policy() const { return policy_; }
  // The capacity of a disk that counts is unknown, so the policy may still change.
  bool provisional() const { return provisional_; }

 private:
  struct Disk {
    uint64_t capacity_bytes = 0;  // the last reported; a failed disk reports none
    SteadyTime last_seen;         // when it was last not dead
  };

  // The disks that count.
  struct Topology {
    FailureDomains domains;
    size_t machines = 0;

    friend bool operator==(const Topology&, const Topology&) = default;
  };

  Topology Survey(Fleet& fleet, SteadyTime now);

  std::map<ServerIndex, Disk> disks_;
  Topology topology_;
  uint64_t registry_version_ = 0;
  ProtectionPolicy policy_;
  bool provisional_ = false;
};

}  // namespace ballast::master
