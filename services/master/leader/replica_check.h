// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "absl/status/status.h"
#include "services/master/leader/placement_view.h"
#include "services/master/metadata/master_machine.h"

namespace ballast::master {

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
