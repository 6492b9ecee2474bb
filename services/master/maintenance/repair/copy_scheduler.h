// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <set>
#include <vector>

#include "absl/container/btree_set.h"
#include "absl/container/inlined_vector.h"
#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "common/base/steady_time.h"
#include "common/types/ids.h"
#include "services/master/maintenance/repair/copy_task.h"
#include "services/master/metadata/chunks/chunk_table.h"

namespace ballast::master {

// Divides a rate that holds for the whole cluster among copies that begin and end all the time.
//
// The rate is cut into equal *lanes*; a copy takes one lane and keeps to its rate, and the lane is
// free again when the copy's bytes must have gone, whatever else the copy waits for (fsync, report,
// log). So the copies under way never take more than the whole, and while there is work nothing of
// it is wasted: short copies, for which the time between one's end and the next one's begin would
// count, make it good. In every second at most the rate + 2 % and a short copy for each lane is
// begun. Without a limit there are lanes as well, but none is ever busy.
//
// Pure; time is an argument. Concurrency: none.
class CopyLanes {
 public:
  static constexpr uint32_t kLanesMax = 16;
  // A copy begins so much after it was ordered; of no account for short ones.
  static constexpr absl::Duration kMargin = absl::Milliseconds(2);
  static constexpr absl::Duration kShort = absl::Milliseconds(200);
  // A lane whose short copy began late is free as much earlier, up to this.
  static constexpr absl::Duration kCatchUp = absl::Milliseconds(20);

  // `bytes_per_second`: 0 = no limit. `lanes`: 1..kLanesMax; more copies than that may not be
  // possible. Copies under way keep to their share of the new rate, so their lanes are free sooner
  // or later than they would have been.
  void Set(uint64_t bytes_per_second, uint32_t lanes, SteadyTime now);

  // A copy of `bytes` begins now. Returns its share of the whole in millionths; none: all lanes are
  // busy.
  std::optional<uint32_t> TryBegin(uint64_t bytes, SteadyTime now);

  // When the next lane will be free; none if one is free now.
  std::optional<SteadyTime> NextFree(SteadyTime now) const;

  bool limited() const { return bytes_per_second_ > 0; }

 private:
  uint64_t bytes_per_second_ = 0;
  std::vector<SteadyTime> busy_until_ = std::vector<SteadyTime>(1);
};

struct CopyLimits {
  size_t waiting_max = 16384;                          // tasks not begun
  size_t under_way_max = 256;                          // tasks begun
  CopySlots slots;                                     // of one server in one budget
  size_t examined_max = 1024;                          // waiting tasks looked at in one step
  int orders_max = 16;                                 // Replicate sent for one task
  absl::Duration start_timeout = absl::Seconds(60);    // for servers that have not reported yet
  absl::Duration report_timeout = absl::Minutes(10);   // from the target's result to the log
  absl::Duration absence_timeout = absl::Seconds(10);  // see JudgeTarget; and two heartbeats
};

// What a step wants done. Verifies may repeat from step to step; whoever sends them knows what is
// under way.
struct CopyEffects {
  struct Replicate {
    CopyId copy = 0;
    CopyTask task;
    uint32_t length_bytes = 0;
    Crc32c crc32c;
    SourceList sources;      // the first one sends, and is the one that the copy is counted for
    uint32_t share_ppm = 0;  // of what its budget may use in the cluster; 0: all of it
    bool is_first = false;   // the bytes are to be promised to the target
    bool rebuilds = false;   // the sources hold other fragments, from which it is decoded
  };
  struct Verify {
    ServerIndex server;
    ChunkHandle handle;
  };
  // One log entry: `add` becomes a location and `drop`, if any, is none any more; `trim`, if any,
  // is trimmed with `keep`. Answer: OnLogged.
  struct Log {
    CopyId copy = 0;
    ChunkHandle handle;
    ServerIndex add;
    ServerIndex drop;
    ServerIndex trim;
    uint32_t keep = 0;
  };
  struct Finished {
    CopyId copy = 0;
    CopyTask task;
    CopyOutcome outcome;
  };
  std::vector<Replicate> replicates;
  std::vector<Verify> verifies;
  std::vector<Log> logs;
  std::vector<Finished> finished;
};

// All copies of a leader's term: tasks in, commands and log entries out, outcomes back
// (docs/design/repair.md#moving-a-replica-safely). It chooses the server that sends, counts what every server
// has under way, and keeps each budget within its rate for the whole cluster.
//
//   waiting ----> ordered ----> reporting ----> logging ----> finished, OK
//      |             |              |  ^___________|
//      +-------------+--------------+--------------------> finished, failed
//
//   waiting    not begun: limits, an earlier task of the same chunk, or servers that have not
//              reported yet. Whether target and trim_from will do is judged when it begins.
//   ordered    Replicate is to be under way at the target; sent whenever it is not
//   reporting  the target says that it is done. Waits until the target reports the replica live and
//              verified and, for a move, `keep` replicas beside the one to trim are firm
//   logging    the entry is proposed
//
// Guarantees
//   * A trim is asked for only while at least keep = min(wanted, replicas that counted or were
//     expected before the copy) other replicas are firm (ReplicaStatus).
//   * Tasks of one chunk run one after another, in the order of their offers; so never two copies
//     of a chunk go to one target, and each one sees what the one before has logged. The fragments of
//     a stripe are copied one at a time too, and never to a server that holds a sibling.
//   * Every task ends, if Step is called from time to time: each wait is for something that its
//     server reports, or for that server's death, or has a timeout.
//   * Deadlines end waits and never prove anything: a task that is given up leaves a replica that
//     counts once it is reported.
//   * The server that a copy is counted for is the one that sends it.
//
// Level-triggered: a step looks at every task under way anew, so events may be lost, doubled or
// late. Pure; time is an argument. Concurrency: none.
class CopyScheduler {
 public:
  enum class State { kWaiting, kOrdered, kReporting, kLogging };
  explicit CopyScheduler(CopyLimits limits = {}) : limits_(limits) {}

  // Hold at once, for tasks under way as well.
  void SetLimits(const CopyLimits& limits) { limits_ = limits; }
  const CopyLimits& limits() const { return limits_; }
  // What a budget may use in the whole cluster, 0: no limit; `receivers`: servers that may take
  // replicas.
  void SetRate(CopyBudget budget, uint64_t bytes_per_second, size_t receivers, SteadyTime now);

  // A task that waits until it can begin. RESOURCE_EXHAUSTED / OVERLOADED if too many wait.
  absl::StatusOr<CopyId> Offer(const CopyTask& task, SteadyTime now);
  // A task that begins with the next step, as part of its budget, which it takes up at once.
  //   RESOURCE_EXHAUSTED / OVERLOADED   a server is at its limit, or the budget's rate is used up
  //                                     (until NextFree): nothing was done
  //   others                            there is nothing to copy
  absl::StatusOr<CopyId> OfferNow(const CopyTask& task, const CopyView& view, SteadyTime now);
  // None if the rate lets a copy begin now.
  std::optional<SteadyTime> NextFree(CopyBudget budget, SteadyTime now) const {
    return budgets_[static_cast<size_t>(budget)].lanes.NextFree(now);
  }

  // The Replicate that the last step asked for was sent as `command_id`.
  void OnOrdered(CopyId copy, uint64_t command_id);
  // A command's result; those of other commands are ignored.
  void OnResult(ServerIndex server, uint64_t command_id, const absl::Status& status,
                uint64_t bytes);
  // OK: applied. OVERLOADED: it will be proposed again. Otherwise the task fails with it.
  void OnLogged(CopyId copy, const absl::Status& status);

  // Looks at every task under way, then begins what may begin.
  void Step(const CopyView& view, SteadyTime now, CopyEffects& effects);

  bool empty() const { return copies_.empty(); }
  // Some task of this chunk has not ended.
  bool HasChunk(ChunkHandle handle) const { return by_chunk_.contains(handle); }
  // True once its first Replicate was asked for.
  bool HasBegun(CopyId copy) const { return under_way_.contains(copy); }
  size_t under_way_count() const { return under_way_.size(); }
  // What the budget has under way on each server, tasks that OfferNow took included.
  const CopyLoads& loads(CopyBudget budget) const {
    return budgets_[static_cast<size_t>(budget)].loads;
  }
  // fn(const CopyTask&, State, SteadyTime since, ServerIndex source) for every task that has not
  // ended, in the order of their offers. `since`: in this state; `source`: sends, 0 if not chosen.
  template <typename Fn>
  void ForEach(Fn&& fn) const {
    for (const auto& [id, copy] : copies_) {
      fn(copy.task, copy.state, copy.since, copy.source);
    }
  }
  // Copies that ended lately.
  const CopyHistory& history() const { return history_; }

 private:
  struct Copy {
    CopyTask task;
    State state = State::kWaiting;
    SteadyTime since;  // of the state
    uint32_t keep = 0;
    bool replaces_damaged = false;
    ServerIndex source;                        // that it is counted for; 0: not counted yet
    uint32_t length_bytes = 0;                 // likewise
    uint32_t share_ppm = 0;                    // CopyEffects::Replicate
    std::optional<Liveness::Holder> holder;    // of the target, when it began
    absl::InlinedVector<uint64_t, 2> ordered;  // command ids
    std::optional<absl::Status> result;        // of Replicate, or of the log; to be looked at
    uint64_t bytes = 0;
    uint64_t heartbeat_count = 0;  // of the target when it began to report
  };
  struct Budget {
    CopyLoads loads;
    CopyLanes lanes;
  };
  // What the start of one step has given away already.
  using Granted = std::map<ServerIndex, uint64_t>;

  Budget& BudgetFor(const Copy& copy) {
    return budgets_[static_cast<size_t>(BudgetOf(copy.task.purpose))];
  }
  // Counts the copy for `source` from now on; 0: for nobody.
  void CountFor(Copy& copy, ServerIndex source, uint32_t length_bytes);
  SourceList SourcesOf(const Copy& copy, const ChunkStatus& chunk);
  // OK if the target and the first source can take the copy now, else OVERLOADED.
  absl::Status CheckSlots(const Copy& copy, const ChunkStatus& chunk, const SourceList& sources);

  // These three return how the task has ended, if it has.
  using Ending = std::optional<absl::Status>;
  Ending Examine(CopyId id, Copy& copy, const CopyView& view, SteadyTime now, CopyEffects& effects);
  Ending ExamineOrdered(CopyId id, Copy& copy, const CopyView& view, SteadyTime now,
                        CopyEffects& effects);
  Ending ExamineReporting(CopyId id, Copy& copy, const CopyView& view, SteadyTime now,
                          CopyEffects& effects);
  // What is between a reporting copy and its log entry: OK if nothing, UNAVAILABLE / NOT_READY if
  // it must be waited for, otherwise why the task fails.
  absl::Status JudgeTarget(const Copy& copy, const ChunkStatus& chunk, const CopyView& view,
                           SteadyTime now, CopyEffects& effects) const;
  absl::Status JudgeTrim(const Copy& copy, const ChunkStatus& chunk, const CopyView& view,
                         CopyEffects& effects) const;
  bool IsSiblingUnderWay(const StripeStatus& stripe) const;
  void BeginSome(const CopyView& view, SteadyTime now, CopyEffects& effects);
  // OK if it may begin now, NOT_READY if it must wait, otherwise why it fails.
  absl::Status JudgeStart(const Copy& copy, const CopyView& view, const Granted& granted) const;
  void TryBegin(CopyId id, Copy& copy, const CopyView& view, SteadyTime now, Granted& granted,
                CopyEffects& effects);
  void Finish(CopyId id, absl::Status status, SteadyTime now, CopyEffects& effects);

  CopyLimits limits_;
  std::array<Budget, kCopyBudgets> budgets_;
  CopyHistory history_;
  CopyId last_id_ = 0;
  std::map<CopyId, Copy> copies_;
  std::set<CopyId> under_way_;
  std::set<CopyId> first_waiting_;  // waiting, and the first task of its chunk
  CopyId next_waiting_ = 0;         // where the next step looks on in first_waiting_
  std::map<ChunkHandle, std::deque<CopyId>> by_chunk_;  // in the order of their offers
  std::map<uint64_t, CopyId> by_command_;
};

// What a trim needs now.
struct TrimStep {
  enum class Kind {
    kDelete,  // order the trimmed replica's delete
    kVerify,  // order the check of another replica, so that it can be relied on
    kKeep,    // order `server` to forget deletes of the chunk; its answer: OnKept
    kRevoke,  // log RevokeTrim
    kFinish,  // log FinishTrim
  };
  Kind kind = Kind::kDelete;
  ChunkHandle handle;
  ServerIndex server;         // who gets the order, or whose trim it is
  uint32_t length_bytes = 0;  // kDelete: what the server holds
  bool urgent = false;        // kVerify: another check of the trim expires while this one waits
};

// Drives logged trims to their end (docs/design/repair.md#moving-a-replica-safely):
//
//   the server's replica   other replicas                              step
//   listed                 >= keep checked                             Delete
//   listed                 < keep checked, a Delete is on its way      Keep; when answered, Revoke
//   listed                 < keep checked, more count or are expected  Verify them, or wait
//   listed, server heard   < keep, and no more to come                 Keep; when answered, Revoke
//   absent from its list   any                                         Finish
//   server removed         any                                         Finish
//   server dead, not heard, its list not complete                      wait
//
// The Delete of a bundle's member also waits for all pieces, and becomes a Keep if the member wants
// its replicas back. A wait for the server or the pieces can last days, so new checks follow it.
// Checks that expire while the trim waits for other checks are repeated once those have succeeded.
//
// A replica is *checked* for a trim if its server read it whole from its disk, and found it sound,
// for a Verify that was given after this leader had seen the trim in its log; if nothing was heard
// since that speaks against it (it vanished, is damaged, its server's session ended); and while its
// server is alive. What was known before the trim, however good, deletes nothing.
//
// Guarantees: a Delete is asked for only while at least the trim's keep other replicas were checked
// within kCheckAgeMax, and again only after they were checked anew; never while a Keep is under way
// at that server, nor after the server has answered one in this term: from then on the trim is only
// revoked. "No more to come" is said only of a settled shard. Steps repeat until what they are for
// is seen; whoever carries them out knows what is under way.
//
// Derives everything anew from the log, the reports and the checks of its term: a new leader goes
// on where the last one was, with checks of its own. It remembers which shards have trims, so that
// a step costs what trims there are, not chunks.
//
// Concurrency: none. Ownership: nothing. Never fails.
class TrimPlanner {
 public:
  // Trims of this chunk have begun or ended: it is looked at first.
  void Note(ChunkHandle handle);
  // The shard has arrived or left. Another group may end and begin its trims, so what is known of them is void.
  void NoteShard(ShardId shard);
  // The server has answered Keep: it will not delete the replica.
  void OnKept(ServerIndex server, ChunkHandle handle) { progress_[{handle, server}].kept = true; }
  // The server has read its replica for this Verify, and it is sound.
  void OnChecked(ServerIndex server, ChunkHandle handle, uint64_t command_id);
  // The server's replica is gone or damaged, or could not be read: earlier checks are void.
  void OnUnsound(ServerIndex server, ChunkHandle handle) { checks_.erase({handle, server}); }
  // The server has carried out the Delete; its list will say so, too.
  void OnDeleted(ServerIndex server, ChunkHandle handle);
  // What the server said is history.
  void OnSessionEnded(ServerIndex server);

  // Carries a step out. Returns the id of the command that was given; 0: none.
  using Emit = absl::FunctionRef<uint64_t(const TrimStep&)>;
  // Looks at the chunks that were noted and at up to `examine_max` further trims, round and round.
  void Step(const CopyView& view, const ChunkCatalog& catalog, size_t examine_max, Emit emit);

  // There may be trims.
  bool active() const { return !shards_.empty() || !noted_.empty(); }

 private:
  using Key = std::pair<ChunkHandle, ServerIndex>;

  // What this leader knows of a trim. Ids of commands tell what came after what.
  struct Progress {
    uint64_t seen = 0;     // the last command before this leader saw the trim logged
    uint64_t deleted = 0;  // the last Delete for it; 0: none
    bool done = false;     // and the server has carried it out
    bool kept = false;     // the server has answered Keep
    uint64_t waited = 0;   // the last command while it waited for its server or its bundle

    // Checks up to this command justify no further Delete.
    uint64_t stale() const { return std::max({seen, deleted, waited}); }
  };
  struct Others {
    uint32_t checked = 0;   // since the trim was seen
    uint32_t read = 0;      // and since its last Delete or wait
    uint32_t fresh = 0;     // and not expired
    uint32_t possible = 0;  // count or are expected
  };

  void Examine(const CopyView& view, Key key, uint32_t keep, Emit emit);
  Others Judge(const ChunkStatus& chunk, Key key, const Progress& progress) const;
  // Those that have no check after the command `since`.
  void VerifyOthers(const ChunkStatus& chunk, Key key, uint64_t since, bool urgent,
                    Emit emit) const;
  // Its checks may expire before the walk returns to it, since there is a backlog or a failing server.
  bool IsOverdue(const Progress& progress) const { return progress.seen < last_old_command_; }
  // Id of the Verify that this replica was last found sound for; 0: none that still holds.
  uint64_t CheckOf(ChunkHandle handle, ServerIndex server) const;
  void ExamineNoted(const CopyView& view, const ChunkCatalog& catalog, size_t examine_max,
                    Emit emit);
  // Drops what is known of trims of this chunk that are over.
  void Tidy(ChunkHandle handle, const TrimSet* trims);

  std::set<ShardId> shards_;  // with trims; those without any more are dropped by a step
  absl::btree_set<ChunkHandle> noted_;
  std::map<Key, Progress> progress_;  // of trims that were looked at
  std::map<Key, uint64_t> checks_;    // of other replicas of their chunks
  Key next_;                          // where the walk goes on
  uint64_t last_old_command_ = 0;     // as of the last step; checks up to it have expired
};

}  // namespace ballast::master
