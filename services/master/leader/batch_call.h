// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <functional>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "protos/master_service.pb.h"
#include "services/master/leader/placement_view.h"
#include "services/master/leader/proposer.h"
#include "services/master/leader/spare_drafts.h"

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

}  // namespace ballast::master
