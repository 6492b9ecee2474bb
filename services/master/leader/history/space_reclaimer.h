// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "absl/time/time.h"
#include "absl/types/span.h"
#include "common/base/steady_time.h"
#include "common/env/executor.h"
#include "services/master/fleet/placement.h"

namespace ballast::master {

class Leader;
struct ChunkStatus;

// Ends the grace period of deleted objects when writes need their space, and knows whether space
// is still being freed. Expiry and garbage collection do the deleting. A bucket's own undo window is kept.
//
// While deleted objects can be restored, it takes those that are due first, in steps. A shortage that
// lasts takes all of them, early enough for the writers that wait.
//
// Concurrency: everything on the executor.
class SpaceReclaimer {
 public:
  explicit SpaceReclaimer(Leader& leader) : leader_(leader) {}

  // For a writer that waits and retries. Starts if there are deleted objects, and takes at least `bytes` of them.
  void Reclaim(uint64_t bytes = 0);
  // Takes `bytes` of the oldest before any writer waits, unless the last step was within `pause`.
  void ReclaimAhead(uint64_t bytes, absl::Duration pause);
  // A writer has asked for it, perhaps because of another group. Entries that can be restored give way only if some
  // server is nearly full.
  void OnRequest();
  // A repair lacks space. Starts if a full disk holds deleted objects, but not within an hour after it took all.
  void OnRepairBlocked(uint64_t chunk_bytes = 0);
  // The same, unless the chunk protects only deleted objects, whose undo matters more than their redundancy.
  void OnCopyBlocked(const ChunkStatus& chunk);
  // Starts if lack of space would cost this write a replica. Once that has taken all, further placements start
  // nothing until such a write would fit, or for an hour: a disk may be full of data that is not deleted.
  void OnPlacement(absl::Span<const PlacementCandidate> candidates, const ChunksToPlace& write);
  // A write was refused. If only space promised to earlier placements was in its way, it is worth
  // retrying: a promise ends with the next report, or expires if its chunk is never written.
  void OnRefusal(absl::Span<const PlacementCandidate> candidates, const ChunksToPlace& write);
  // A garbage replica is being deleted.
  void OnProgress();

  // True from the start until heartbeats have had time to report the last deletion, and
  // shortly after a refusal that is worth retrying.
  bool InProgress() const;
  // Whether OnProgress was called within two minutes. Work that is held up for longer is not waited for.
  bool HasFreedLately() const;
  // Whether the disk has garbage and is short enough of space to compact it now.
  bool IsCompacting(ServerIndex server) const;

 private:
  // A placement that started a reclaim and would still not fit, or a repair.
  struct Shortage {
    size_t servers = 0;
    uint64_t chunk_bytes = 0;
    SteadyTime since;
    bool took_all = false;
  };

  // One step for a shortage that began at `since`. Returns whether it has started and takes all.
  bool Step(SteadyTime since, uint64_t bytes);
  // Logs a step; the result is as above.
  bool EndGraces(uint64_t bytes, bool takes_all);
  // Whether space may return although nothing reports it.
  bool HasUnfinishedWork() const;
  // Whether deleted objects take space on a disk that lacks room for such a chunk beside its headroom.
  bool HasDeletedOnFullDisk(uint64_t chunk_bytes);
  uint64_t FreeBytes(const PlacementCandidate& candidate) const;
  absl::Duration ReportDelay() const;

  Leader& leader_;
  bool logging_ = false;  // ShortenGrace is running
  std::optional<SteadyTime> last_progress_;
  std::optional<SteadyTime> last_freed_;  // or when the first writer of this term waited
  std::optional<SteadyTime> blocked_by_promises_;
  std::optional<Shortage> shortage_;
  std::optional<SteadyTime> repair_checked_;
  std::optional<SteadyTime> searched_until_;  // OnCopyBlocked searches again from then on
  std::optional<Shortage> repair_shortage_;
  std::optional<SteadyTime> last_step_;
  std::optional<SteadyTime> last_waiter_;  // when a writer last asked
  SteadyTime waiting_since_;               // and since when they have, without a pause
  Lifetime life_;
};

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
