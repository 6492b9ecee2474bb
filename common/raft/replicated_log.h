// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "common/types/feature_level.h"
#include "common/types/ids.h"

namespace ballast {

struct Membership;

// What a service knows of consensus. One log = one group; nothing here depends on how many members
// it has.
//
// Relations: 0 <= applied <= committed <= last; a term has at most one leader, which does not lead it again
// after a restart: fences and ids are made of terms.
//
// Concurrency: all methods are called on the log's executor, and all callbacks run there, never
// inside the call that received them.
// Lifetime: callbacks that have not run when the log is destroyed are destroyed unrun.
class ReplicatedLog {
 public:
  struct Applied {
    RaftIndex index;
    std::string result;  // what StateMachine::Apply returned
  };
  // OK: the command is committed (durable on a majority) and applied here.
  // UNAVAILABLE / NOT_LEADER: refused before it was written; certainly not applied, ever.
  // UNAVAILABLE / OUTCOME_UNKNOWN: leadership was lost meanwhile; it may still be applied.
  // INVALID_ARGUMENT: longer than kLogEntryBytesMax, or not understood by the machine; not written.
  // FAILED_PRECONDITION / NOT_SUPPORTED_YET: it requires a higher feature level; not written.
  // RESOURCE_EXHAUSTED / OVERLOADED: too many proposals wait; not written.
  // RESOURCE_EXHAUSTED / METADATA_FULL: the disk has no room for anything; not written.
  using ProposeCallback = absl::AnyInvocable<void(absl::StatusOr<Applied>)>;
  // OK: everything acknowledged before the call is applied here, and this node led at some moment
  // since the call. Otherwise UNAVAILABLE / NOT_LEADER.
  using ReadCallback = absl::AnyInvocable<void(absl::Status)>;

  enum class Role { kFollower, kCandidate, kLeader };

  struct State {
    Role role = Role::kFollower;
    RaftTerm term;
    std::optional<NodeId> leader;  // as far as this node knows
    RaftIndex committed;
    RaftIndex applied;
    RaftIndex last;
    RaftIndex durable;  // up to here the log is on this member's own disk
    // False: its folder is new, and it does not hold yet what the group relies on its having. As long
    // as that is so, another disk that is lost may be one too many.
    bool whole = true;
    uint64_t wal_syncs = 0;  // fdatasync calls since start, for "fsyncs per put"
    // The group's level as applied here, and the level once a raise that this leader has proposed
    // is applied: feature_level <= feature_level_proposed.
    FeatureLevel feature_level = 0;
    FeatureLevel feature_level_proposed = 0;
  };

  // What the disk of this member allows, as of about a second ago.
  struct Room {
    // OK: everything can be proposed. Else callers refuse with this what makes the state grow, and
    // go on proposing the rest:
    //   RESOURCE_EXHAUSTED / METADATA_FULL   until there is room again
    //   RESOURCE_EXHAUSTED / OVERLOADED      for a moment: a snapshot is making room
    absl::Status growth;
    uint64_t free_bytes = 0;
  };

  // Told on the executor whenever role, term or known leader change. A leader that is told so has applied
  // everything committed in earlier terms, and its log has at least kFeatureLevelBase (it may serve at once).
  using RoleObserver = absl::AnyInvocable<void(const State&)>;

  virtual ~ReplicatedLog() = default;

  // Commands proposed in one turn of the executor share one log write and one fsync.
  virtual void Propose(std::string command, ProposeCallback done) = 0;

  // Linearizable read without a disk write (read index). Calls that wait share one round.
  virtual void ReadBarrier(ReadCallback done) = 0;

  virtual State state() const = 0;
  virtual Room room() const { return {}; }
  // The current members, valid during this turn of the executor. Null: the log does not keep them.
  virtual const Membership* membership() const { return nullptr; }

  // One observer; called once soon after it is set, then at every change.
  virtual void SetRoleObserver(RoleObserver observer) = 0;

  // Starts a snapshot now unless one is under way (it also happens by itself by log size). `done`
  // when its manifest is durable.
  virtual void TakeSnapshot(absl::AnyInvocable<void(absl::Status)> done) = 0;
};

// A member that hears nothing of its leader for one to two of these stands for election. Above the
// stalls of a busy machine and of its disk, and short enough that the death of a leader is over
// within a second.
inline constexpr absl::Duration kElectionTimeoutDefault = absl::Milliseconds(300);

}  // namespace ballast
