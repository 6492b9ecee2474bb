// SPDX-License-Identifier: Apache-2.0
#include "services/master/fleet/copysets.h"

#include <algorithm>
#include <string>
#include <utility>

#include "absl/container/flat_hash_map.h"
#include "absl/container/flat_hash_set.h"
#include "absl/strings/string_view.h"
#include "common/base/rng.h"
#include "services/master/fleet/fleet.h"

namespace ballast::master {
namespace {

// A set splits at an expected size in this range. Each has its own, so that few split at once.
constexpr uint64_t kSplitDisksMin = 48;
constexpr uint64_t kSplitDisksMax = 60;

// Where a disk is mounted: the index of its domain's first server, and a number within the domain. A
// replacement has the same bay (InSamePlace), and removed servers keep theirs, so no other bay shifts.
using DiskBay = std::pair<uint32_t, uint32_t>;
using NamePair = std::pair<absl::string_view, absl::string_view>;

std::vector<DiskBay> NumberBays(const v1::Registry& registry) {
  struct Domain {
    uint32_t first_server = 0;
    absl::flat_hash_map<NamePair, uint32_t> bays;
  };
  absl::flat_hash_map<std::string, Domain> domains;
  std::vector<DiskBay> bays;
  bays.reserve(registry.servers_size());
  for (const v1::RegisteredServer& server : registry.servers()) {
    Domain& domain = domains[DomainOf(server)];
    if (domain.bays.empty()) domain.first_server = server.server_index();
    const NamePair place(HostOfAddress(server.address()),
                         server.name().empty() ? server.address() : server.name());
    bays.emplace_back(domain.first_server,
                      domain.bays.try_emplace(place, domain.bays.size()).first->second);
  }
  return bays;
}

// Descends the layer's binary tree of splits. Each split pairs up the bays of a domain, and a hash
// decides which of the two goes left.
Copysets::Id SetOfBay(DiskBay bay, uint32_t layer, uint64_t disk_count) {
  uint32_t node = 1;
  for (uint32_t depth = 0;; ++depth) {
    const Copysets::Id set = node * Copysets::kLayers + layer;
    if (disk_count < Rng(set).Between(kSplitDisksMin << depth, kSplitDisksMax << depth)) return set;
    const uint32_t rank = bay.second >> depth;
    const uint64_t hash =
        Rng((uint64_t{set} << 40) | (uint64_t{bay.first} << 20) | (rank / 2)).Next();
    node = 2 * node + static_cast<uint32_t>((rank ^ hash) & 1);
  }
}

}  // namespace

std::shared_ptr<const Copysets> Copysets::Of(const v1::Registry& registry) {
  const std::vector<DiskBay> bays = NumberBays(registry);
  absl::flat_hash_set<DiskBay> active;
  for (int i = 0; i < registry.servers_size(); ++i) {
    if (MayTakeReplicas(registry.servers(i))) active.insert(bays[i]);
  }
  if (active.size() < kDisksMin) return nullptr;

  auto sets = std::make_shared<Copysets>();
  absl::flat_hash_map<NamePair, uint32_t> machines;
  for (int i = 0; i < registry.servers_size(); ++i) {
    const v1::RegisteredServer& server = registry.servers(i);
    sets->disks_.resize(std::max<size_t>(sets->disks_.size(), server.server_index() + 1));
    Entry& disk = sets->disks_[server.server_index()];
    const NamePair machine(server.zone(), HostOfAddress(server.address()));
    disk.machine = machines.try_emplace(machine, machines.size()).first->second;
    for (uint32_t layer = 0; layer < kLayers; ++layer) {
      const Id set = disk.sets[layer] = SetOfBay(bays[i], layer, active.size());
      sets->members_.resize(std::max<size_t>(sets->members_.size(), set + 1));
      if (MayTakeReplicas(server)) sets->members_[set].emplace_back(server.server_index());
    }
  }
  return sets;
}

}  // namespace ballast::master
