// SPDX-License-Identifier: Apache-2.0
#include "common/types/chunks/profile_choice.h"

#include <algorithm>
#include <numeric>
#include <vector>

#include "common/types/cluster/nodes.h"

namespace ballast {
namespace {

constexpr double kAlternativeMustGain = 1.1;

struct ProfileChoice {
  ErasureProfile profile;
  double usable_bytes = 0;
};

std::vector<uint32_t> DisksByDomain(const FailureDomains& domains) {
  std::vector<uint32_t> counts;
  for (const auto& disks : domains) counts.push_back(static_cast<uint32_t>(disks.size()));
  return counts;
}

ProfileChoice ChooseSurviving(const FailureDomains& domains, uint32_t disk_losses,
                              size_t domain_losses) {
  if (disk_losses == 0 || disk_losses > kParityFragmentsMax || domains.empty()) return {};
  const std::vector<uint32_t> counts = DisksByDomain(domains);
  const uint32_t disks = std::accumulate(counts.begin(), counts.end(), 0U);
  domain_losses = std::min<size_t>({domain_losses, disk_losses, counts.size() - 1});
  ProfileChoice best;
  // A repair reads k bytes for each byte lost, so little parity gets a short stripe.
  for (uint32_t data = disk_losses <= 2 ? 4 : kDataFragmentsMax; data >= 1; --data) {
    const ErasureProfile profile{data, disk_losses};  // 1+m stands for replicas
    const uint32_t per_domain = SpreadLimit(counts, profile.fragments());
    if (data > 1 && (!profile.valid() || profile.fragments() > disks ||
                     disk_losses / per_domain < domain_losses)) {
      continue;
    }
    const double bytes = UsableBytes(domains, profile, per_domain);
    if (bytes > best.usable_bytes * kAlternativeMustGain) {
      best = {data == 1 ? ErasureProfile() : profile, bytes};
    }
  }
  return best;
}

}  // namespace

ErasureProfile ChooseProfile(const FailureDomains& domains, uint32_t failures) {
  return ChooseSurviving(domains, failures, failures).profile;
}

ErasureProfile ChooseCompactProfile(const FailureDomains& domains, size_t machines,
                                    uint32_t failures) {
  // Of two machines, either can continue alone after a recovery.
  const size_t domain_losses = std::max<size_t>(VotersFor(machines) / 2, 1);
  // Three machines with one disk each stop without any two disks, and so survive one by default.
  if (failures == 2 && machines == 3 && DisksByDomain(domains) == std::vector<uint32_t>{1, 1, 1}) {
    const ErasureProfile single = ChooseSurviving(domains, 1, domain_losses).profile;
    if (single.coded()) return single;
  }
  return ChooseSurviving(domains, failures, domain_losses).profile;
}

double DiskBytesPerByte(ErasureProfile profile, uint32_t replicas) {
  return profile.coded() ? 1.0 * profile.fragments() / profile.data : replicas;
}

}  // namespace ballast
