// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <set>

#include "absl/container/btree_set.h"
#include "absl/functional/function_ref.h"
#include "common/types/ids.h"
#include "services/master/maintenance/repair/copy_task.h"
#include "services/master/metadata/chunks/chunk_catalog.h"

namespace ballast::master {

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
