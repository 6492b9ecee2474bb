// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <functional>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "protos/master_service.pb.h"
#include "services/master/leader/objects/placement_view.h"
#include "services/master/leader/objects/spare_drafts.h"
#include "services/master/leader/proposer.h"
#include "services/master/metadata/master_machine.h"

namespace ballast::master {

// What a batch works on. All outlive it.
struct BatchTools {
  const MasterMachine* machine = nullptr;
  PlacementView* view = nullptr;
  Proposer* proposer = nullptr;
  // Those of the current term, or null; a batch may outlast its leader.
  std::function<SpareDrafts*()> spares = [] { return nullptr; };
};

// Runs the operations of a checked request and fills `response` with an outcome for each.
//
// Operations on one key take effect in list order. They run in rounds: a round ends before the
// first operation that reads a key the round has written, or writes one that it has read. In a
// round all reads come first, behind one read barrier, and all mutations are proposed in one turn.
// Servers for a begin_write are chosen before its round's mutations are proposed; one that finds
// none has that outcome and is not proposed. A batch without such conflicts, the usual one, is a
// single round with at most one log entry.
//
// `commands` has the command of each mutation at its place. `done` runs when all operations have an
// outcome. What the log did not execute, or cannot say it did (NOT_LEADER, OUTCOME_UNKNOWN,
// OVERLOADED), is told of each operation by itself, never of the batch: others may have happened.
// After a round with such an operation, or without a read barrier, the later ones are not tried:
// their operations are told as not executed.
//
// Concurrency: on the executor. Lifetime: request and response live until `done` runs or is
// destroyed; it is destroyed unrun if the log drops what it waits for.
void RunBatch(const BatchTools& tools, const v1::BatchRequest& request,
              std::vector<mlog::Command> commands, v1::BatchResponse& response,
              absl::AnyInvocable<void()> done);

// Before a leader proposes a step of a large write: are the replicas that it speaks of still there?
// Not asked where the caller placed the chunks itself (PlacementView::LeaveToCaller).
// The log cannot know, so the leader says what it has heard of their servers. Every proposal of a
// client's command goes through here; commands that name no replicas are left as they are.
//
// SealChunks: servers that are gone are taken out of chunks that are not sealed yet. The machine
// refuses a chunk that is left with too few, and that is the kept answer to the request, so that a
// retry cannot be told otherwise; the client writes the chunk again. A chunk that is not safe enough
// (WriteSafety) is refused in the same way.
// CommitObject, FinishPart: every chunk must have the required replicas now. Nothing is logged otherwise, and
// the draft lives: repair or the return of a server may mend it.
//
//   OK                              propose it
//   UNAVAILABLE / NOT_READY         it depends on servers that this leader has not heard of yet
//   UNAVAILABLE / CHUNK_UNAVAILABLE CommitObject: a chunk has fewer replicas now than required
//   INVALID_ARGUMENT                SealChunks: fewer servers are named than required
// Concurrency: on the executor of a leader.
absl::Status CheckReplicas(const MasterMachine& machine, const PlacementView& view,
                           mlog::Command& command);

}  // namespace ballast::master
