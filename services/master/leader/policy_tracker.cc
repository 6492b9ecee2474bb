// SPDX-License-Identifier: Apache-2.0
#include "services/master/leader/policy_tracker.h"

#include <algorithm>
#include <set>
#include <utility>

#include "absl/algorithm/container.h"
#include "common/types/server_place.h"

namespace ballast::master {

PolicyTracker::Topology PolicyTracker::Survey(Fleet& fleet, SteadyTime now) {
  const ClusterView& view = fleet.Servers();
  const absl::Duration outage_max = fleet.liveness.limits().window() * kOutageWindows;
  FailureDomains domains(view.size());
  std::set<std::pair<uint32_t, absl::string_view>> machines;  // domain, host
  const bool drains =
      absl::c_any_of(view.servers(), [](const ServerView& s) { return s.draining; });
  double capacity_sum = 0;
  double reported = 0;
  for (size_t i = 0; i < view.size(); ++i) {
    const ServerView& server = view.at(i);
    const ServerDirectory& directory = fleet.directory();
    if (!server.managed ||
        (!server.live && WasReplaced(directory.registry(), *directory.Find(server.server)))) {
      continue;
    }
    Disk& disk = disks_.try_emplace(server.server, Disk{0, now}).first->second;
    const bool dead = fleet.liveness.state(server.server) == LivenessState::kDead;
    if (!dead) disk.last_seen = now;
    if (server.live && server.capacity_bytes > 0) disk.capacity_bytes = server.capacity_bytes;
    if (server.draining || now - disk.last_seen > outage_max) continue;
    domains[view.DomainAt(i)].push_back(disk.capacity_bytes);
    machines.emplace(view.DomainAt(i), HostOfAddress(directory.Find(server.server)->address()));
    capacity_sum += static_cast<double>(disk.capacity_bytes);
    reported += disk.capacity_bytes > 0 ? 1 : 0;
    // A drain may need a shorter profile, and does not wait for a dead disk.
    provisional_ |= disk.capacity_bytes == 0 && !(dead && drains);
  }
  std::erase_if(domains, [](const auto& disks) { return disks.empty(); });
  const uint64_t mean = reported == 0 ? 1 : static_cast<uint64_t>(capacity_sum / reported);
  for (auto& disks : domains) std::replace(disks.begin(), disks.end(), uint64_t{0}, mean);
  return {std::move(domains), machines.size()};
}

bool PolicyTracker::Update(Fleet& fleet, SteadyTime now) {
  const ServerDirectory& directory = fleet.directory();
  if (!policy_.enabled()) policy_ = ProtectionPolicy(directory.settings().default_replicas());
  if (directory.settings().protections().empty()) return false;
  provisional_ = false;
  Topology topology = Survey(fleet, now);
  if (topology == topology_ && directory.registry().version() == registry_version_) return false;
  topology_ = std::move(topology);
  registry_version_ = directory.registry().version();
  const ProtectionPolicy before =
      std::exchange(policy_, {directory.settings(), topology_.domains, topology_.machines});
  return policy_ != before;
}

}  // namespace ballast::master
