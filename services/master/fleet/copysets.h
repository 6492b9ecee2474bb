// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <vector>

#include "common/types/ids.h"

namespace ballast::v1 {
class Registry;
}  // namespace ballast::v1

namespace ballast::master {

// The disk sets of a large cluster, one of which should hold all replicas or fragments of a chunk.
// Each *layer* partitions all disks into sets, and divides every failure domain evenly among them.
// Growth only adds disks to sets and splits sets in two. More layers would give a rebuild more
// partners, but also raise the number of disk combinations whose loss destroys data.
//
// They depend on the registry alone, so all leaders agree. Changing the function in a release would
// move most stored data. Immutable.
class Copysets {
 public:
  static constexpr uint32_t kLayers = 6;
  static constexpr size_t kDisksMin = 120;
  using Id = uint32_t;  // id % kLayers is the layer

  // Null with fewer than kDisksMin active disks.
  static std::shared_ptr<const Copysets> Of(const v1::Registry& registry);

  // The active disks by id, ascending as in the registry. Unused ids have none.
  const std::vector<std::vector<ServerIndex>>& members() const { return members_; }

  // These require a server of the registry.
  const std::array<Id, kLayers>& SetsOf(ServerIndex server) const {
    return disks_[server.value()].sets;
  }
  bool Contains(Id set, ServerIndex server) const { return SetsOf(server)[set % kLayers] == set; }
  // Equal for the servers of one host and zone.
  uint32_t MachineOf(ServerIndex server) const { return disks_[server.value()].machine; }

 private:
  struct Entry {
    std::array<Id, kLayers> sets{};
    uint32_t machine = 0;
  };

  std::vector<Entry> disks_;  // by server index
  std::vector<std::vector<ServerIndex>> members_;
};

}  // namespace ballast::master
