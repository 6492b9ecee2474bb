// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "absl/container/flat_hash_set.h"
#include "common/types/ids.h"
#include "services/master/fleet/cluster_view.h"
#include "services/master/fleet/replica_status.h"

namespace ballast::master {

// A server this many points of utilisation away from the mean is out of balance.
inline constexpr double kBalanceThresholdPoints = 20;

// The servers whose utilisation counts: those that live (alive or suspect), are active and have a
// capacity. Not those that nothing is placed on, whose bytes are none of this cluster's; draining
// ones are on their way out.
inline bool TakesPart(const ServerView& server) {
  return server.live && server.managed && !server.draining && server.capacity_bytes > 0;
}

// How evenly servers are filled: the one rule, for the trigger of rebalancing, status and
// explanations. Example: 90, 50, 10 %: mean 50, the first is overloaded, the last underloaded.
struct Utilisation {
  double mean_pct = 0;
  std::array<double, kTiers> tier_mean_pct = {};
  size_t servers = 0;               // that take part
  std::vector<size_t> overloaded;   // positions in the view, fullest first
  std::vector<size_t> underloaded;  // emptiest first
};
// Each server is compared with the mean of its tier. Equally full ones stay in the view's order. Pure.
Utilisation MeasureUtilisation(const ClusterView& view,
                               double threshold_points = kBalanceThresholdPoints);

struct BalanceLimits {
  double threshold_points =
      kBalanceThresholdPoints;      // a server further from the mean than this triggers an episode
  double settle_points = 5;         // planned until all are within this of the target
  uint64_t chunk_bytes = 64 << 20;  // usual length of a chunk: bytes go in such portions
  bool only_overfull = false;       // level nothing: only what is above a server's capacity goes
};

// What one server is to give or to get. Never both.
struct ServerGoal {
  ServerIndex server;
  int position = 0;         // in the cluster view
  uint64_t shed_bytes = 0;  // to give away
  uint64_t gain_bytes = 0;  // to get
};

// How bytes should go between servers.
struct BalanceGoal {
  bool triggered = false;  // some server is beyond the threshold, or overfull
  double mean_pct = 0;     // of the servers' utilisation: what the threshold is measured from
  double target_pct = 0;   // sum of used / sum of capacity: where all should end
  std::vector<ServerGoal> servers;  // those that shed or gain, by position
  uint64_t shed_bytes = 0;  // of all; what cannot be matched for want of whole portions is left
  uint64_t gain_bytes = 0;
  uint64_t chunk_bytes = 1;  // the portion that they are multiples of

  // To be moved in all.
  uint64_t bytes() const { return std::min(shed_bytes, gain_bytes); }
};

// Decides how many bytes each server gives or gets so that all end within settle_points of the
// target, moving as little as possible.
//
// Takes part: live, managed servers that are not draining and have a capacity. With
// lo = target - settle and hi = target + settle, those above hi must shed what they have above it,
// and those below lo must gain what they lack, each rounded up to whole chunks; no plan can do with
// less than the larger of the two sums. The smaller sum is filled up to it: by the emptiest below
// the target, or from the fullest above it.
// Example: four servers of 100 GiB at 78, 15, 57 and 50 %: mean and target 50, band 45..55. The
// second must gain 30 GiB, the first and third must shed 23 + 2; the 5 that are missing come from
// both, down to 52.5 %.
//
// Data moves only within a tier, so the goal is that of one: the first that is triggered, or else has anything to move.
//
// With copysets, each server outside the band is matched with the servers of its sets instead.
//
// Nobody is filled above its capacity, and an overfull server sheds at least what is above it.
// Only a server that accepts replicas gains. Pure; O(n log n), however many chunks are to move.
BalanceGoal PlanBalanceGoal(const ClusterView& view, const BalanceLimits& limits);

// What of a goal is one group's to carry out when several groups plan for the same servers at once,
// none knowing of the others: of what a server sheds, the part that this group's bytes are of the
// bytes used there; of what a server gains, the part that the group sheds of all that is shed. So
// the parts of all groups together are the goal, but for half a portion a group and server.
// `own_bytes`: the group's, by position in the view, where servers shed. Pure.
BalanceGoal OwnPart(const BalanceGoal& goal, const ClusterView& view,
                    const std::vector<uint64_t>& own_bytes);

struct PlannedMove {
  ChunkHandle handle;
  ServerIndex from;
  ServerIndex to;
  uint32_t length_bytes = 0;
  uint8_t heat = 0;  // code, services/master/metadata/chunks/chunk_table.h
  friend bool operator==(const PlannedMove&, const PlannedMove&) = default;
};

// Why a server's bytes could not all be planned.
struct BlockedBytes {
  ServerIndex server;
  uint64_t bytes = 0;      // that it should have shed
  bool no_chunks = false;  // it holds too few of our chunks; otherwise: no server may take those it
                           // has, by the rules of placement
};

// Chooses which chunks carry out a BalanceGoal, coldest first.
//
// How. A *survey* of all chunks counts, for each server that sheds, its bytes by heat; that gives
// a heat below which its chunks must go. Then *passes* over all chunks choose: a chunk goes from a
// shedding server that it is not too hot for to the server with most left to gain that may take it.
// Later passes let hotter chunks go where rules of placement kept colder ones.
//
// Rules: a chunk is moved at most once; only replicas that count are moved, and only of chunks with
// at least their wanted number staying; never to a server that has the chunk in any standing; never
// into fewer zones than before, or out of its copyset;
// nobody sheds or gains a whole chunk more than its goal says.
//
// The walk is the caller's, in slices of any size and between changes of the chunks: what was
// chosen is checked again when it is carried out. Deterministic. Concurrency: none.
class MoveChooser {
 public:
  static constexpr int kPassesMax = 4;

  // `moves_max`: chosen by this object in all. `shared`: other groups carry out the rest of the
  // goal; how much is this group's shows in the survey. `view` must outlive it.
  MoveChooser(const ClusterView& view, const BalanceGoal& goal, size_t moves_max,
              bool shared = false);

  // True if there is nothing to choose (any more).
  bool done() const { return to_shed_ == 0 || by_left_.empty() || moves_left_ == 0; }

  void Survey(const ChunkStatus& chunk, uint8_t heat);
  void EndSurvey();

  // At most one move. Requires EndSurvey.
  std::optional<PlannedMove> Choose(const ChunkStatus& chunk, uint8_t heat);
  // No chunk hotter than this is chosen in this pass.
  int heat_max() const { return heat_max_; }
  // What Choose has cost so far: targets looked at. For callers that bound their turns.
  uint64_t targets_tried() const { return targets_tried_; }
  // False: another pass would find nothing more. True: walk over all chunks again, leaving out
  // those that were chosen (the caller knows them).
  bool EndPass();

  std::vector<BlockedBytes> Blocked() const;

  // A quick test whether Survey and Choose could have any interest in a chunk on these servers.
  bool Sheds(ServerIndex server) const {
    const int position = view_.PositionOf(server);
    return position >= 0 && source_of_[static_cast<size_t>(position)] >= 0;
  }

 private:
  static constexpr int kHeats = 256;
  struct Source {
    ServerIndex server;
    uint64_t shed_bytes = 0;  // the goal
    int64_t left = 0;         // bytes still to shed
    std::array<uint64_t, kHeats> bytes_by_heat{};
    int heat_max = -1;        // chunks up to this heat may go
    int64_t left_at_max = 0;  // bytes that may go at exactly heat_max
    bool chose = false;       // in this pass
  };
  struct Target {
    int position = 0;
    int64_t left = 0;
  };

  bool MayMove(const ChunkStatus& chunk, const ReplicaStatus& replica) const;
  std::optional<size_t> TargetFor(const ChunkStatus& chunk, const ReplicaStatus& from);
  // What is to be shed and gained, and none of it is yet.
  void SetGoal(const BalanceGoal& goal);
  static void SetHeatMax(Source& source, uint64_t wanted_bytes);
  void SeeHeatMax();

  const ClusterView& view_;
  size_t moves_left_;
  BalanceGoal whole_;                // if it is shared
  std::vector<uint64_t> own_bytes_;  // likewise, by position: of the chunks surveyed
  int passes_ = 0;
  std::vector<int> source_of_;  // by position in the view: index into sources_, or -1
  std::vector<Source> sources_;
  std::vector<Target> targets_;
  std::set<std::pair<int64_t, size_t>> by_left_;  // targets with something left: (-left, index)
  size_t to_shed_ = 0;                            // sources with bytes left
  int heat_max_ = -1;                             // the highest of the sources with bytes left
  uint64_t targets_tried_ = 0;
};

// False if the server at `position` of `view` has the chunk, or if moving `from` there would leave
// the chunk in fewer zones or outside its home, or a fragment too close to its siblings.
bool MayMoveTo(const ClusterView& view, const ChunkStatus& chunk, const ReplicaStatus& from,
               int position);

// A set of chunks that grows without ever pausing to move all of itself: it lies in many small
// parts, and neighbouring chunks, which are added together, in the same.
class ChosenChunks {
 public:
  bool Contains(ChunkHandle handle) const { return parts_[PartOf(handle)].contains(handle); }
  void Add(ChunkHandle handle) { parts_[PartOf(handle)].insert(handle); }

 private:
  static constexpr size_t kParts = 256;
  static size_t PartOf(ChunkHandle handle) {
    return ((handle.sequence() >> 12) + handle.shard().value() * 37) % kParts;
  }
  std::vector<absl::flat_hash_set<ChunkHandle>> parts_{kParts};
};

// One episode of rebalancing: from the moment at which a server is beyond the threshold until all
// are within the settling distance, or nothing more can be done.
//
//   surveying --> choosing --(passes)--> moving --> settled
//                                          ^  |        |
//                                          +--+        v
//                                       moves end    ended
//
// The plan of an episode is made once, from one view, in slices that cost about the same each,
// however many moves there are; its moves are then handed out
// coldest first. A chunk is moved at most once in an episode, whatever becomes of the move. When
// all have ended the caller looks at the servers anew: what failed, or what writers did meanwhile,
// is another plan of the same episode (Replan), at most kPlansMax of them.
//
// Concurrency: none. Deterministic. It decides; whoever carries a move out checks it again.
class RebalanceEpisode {
 public:
  static constexpr int kPlansMax = 4;

  enum class Phase { kSurveying, kChoosing, kMoving, kEnded };

  // `goal` was made from `view`. `moves_max`: of one plan. `shared`: other groups plan for the same
  // servers, so that only this group's part of the goal is planned (OwnPart).
  RebalanceEpisode(ClusterView view, BalanceGoal goal, size_t moves_max, bool shared = false);

  Phase phase() const { return phase_; }

  // Goes on with the plan, looking at up to `visits_max` chunks; false if there is nothing to plan
  // in this phase. `world.view` is the caller's present one; the plan stays with the episode's.
  bool Step(const ChunkWorld& world, size_t visits_max);

  // The next move to be begun; none while planning or when all were handed out.
  std::optional<PlannedMove> NextMove();
  // Gives one back: it could not be begun yet, and is the next again.
  void PutBack(const PlannedMove& move) {
    waiting_[move.heat].push_front(move);
    ++waiting_count_;
    --progress_.under_way;
  }
  // The same, but it follows the other moves of its heat.
  void Defer(const PlannedMove& move) {
    waiting_[move.heat].push_back(move);
    ++waiting_count_;
    --progress_.under_way;
  }
  // Before the first step: no plan of this episode moves the chunk.
  void Exclude(ChunkHandle handle) { chosen_.Add(handle); }
  // A move that was handed out has ended.
  void OnMoveEnded(bool moved, uint64_t bytes);

  // All moves have ended, and the servers look like this now. True: another plan begins.
  bool Replan(ClusterView view, BalanceGoal goal);
  void End() { phase_ = Phase::kEnded; }

  // What people ask for.
  struct Progress {
    uint64_t moves_planned = 0;
    uint64_t bytes_planned = 0;
    uint64_t moves_done = 0;
    uint64_t moves_failed = 0;
    uint64_t bytes_moved = 0;
    uint64_t under_way = 0;
    int plans = 1;
  };
  const Progress& progress() const { return progress_; }
  const BalanceGoal& goal() const { return goal_; }
  const ClusterView& view() const { return *view_; }
  const std::vector<BlockedBytes>& blocked() const { return blocked_; }
  size_t waiting_count() const { return phase_ == Phase::kMoving ? waiting_count_ : 0; }
  // The next moves that wait, at most `moves_max`, in their order.
  std::vector<PlannedMove> FirstWaiting(size_t moves_max) const;
  bool idle() const {
    return phase_ == Phase::kMoving && waiting_count_ == 0 && progress_.under_way == 0;
  }

 private:
  static constexpr uint64_t kTargetsAVisit = 8;  // to look at so many costs what a visit costs

  void BeginPlan(ClusterView view, BalanceGoal goal);
  // Returns how many visits more it has cost.
  size_t Choose(const ChunkStatus& chunk, uint8_t heat);
  void EndPlan();

  size_t moves_max_;
  bool shared_;
  Phase phase_ = Phase::kSurveying;
  std::unique_ptr<const ClusterView> view_;
  BalanceGoal goal_;
  std::unique_ptr<MoveChooser> chooser_;  // while planning
  ChunkWalk walk_;
  ChosenChunks chosen_;
  // By heat, in the order in which they were chosen; handed out once the plan is made.
  std::map<uint8_t, std::deque<PlannedMove>> waiting_;
  size_t waiting_count_ = 0;
  uint64_t waiting_bytes_ = 0;  // of the plan being made
  std::vector<BlockedBytes> blocked_;
  Progress progress_;
};

}  // namespace ballast::master
