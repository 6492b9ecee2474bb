// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <vector>

#include "absl/types/span.h"
#include "common/base/steady_time.h"
#include "services/master/fleet/placement.h"

namespace ballast::master {

class Leader;
struct DiskSpace;

// Makes the space of deleted objects as good as free: it knows how much each disk has, and reclaims the oldest
// shortly before writes need it (maintenance/reclaimable_space.h). SpaceReclaimer handles the writes that
// still do not fit.
//
// Concurrency: everything on the executor.
class HeadroomKeeper {
 public:
  explicit HeadroomKeeper(Leader& leader) : leader_(leader) {}

  // A write is to be placed on `width` of the candidates. False: it should wait for space that is being
  // reclaimed, rather than lose a copy. A shortage delays writes for at most 5 seconds, unless bundles lack
  // their working space.
  bool Admit(absl::Span<const PlacementCandidate> candidates, size_t width);

  // ServerStatus.deleted_bytes, with the disk's share of dead members.
  // It may lack the deletes of the last second, unless Refresh was just called.
  uint64_t DeletedBytes(ServerIndex server);
  // The same without dead members.
  uint64_t DoomedBytes(ServerIndex server);
  void Refresh();

 private:
  std::vector<DiskSpace> Survey(absl::Span<const PlacementCandidate> candidates);
  bool AdmitBesideBundles(absl::Span<const PlacementCandidate> candidates);

  Leader& leader_;
  std::map<ServerIndex, uint64_t> deleted_;
  uint64_t deleted_sum_ = 0;  // that the estimate was made for
  double dead_bytes_per_replica_ = 0;
  SteadyTime estimated_;
  SteadyTime next_refresh_;
  std::map<size_t, SteadyTime> exhausted_since_;  // by width
};

}  // namespace ballast::master
