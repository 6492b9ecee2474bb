// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "common/types/ids.h"
#include "protos/internal/master_log.pb.h"
#include "protos/master_service.pb.h"
#include "services/master/leader/objects/placement_view.h"
#include "services/master/leader/objects/spare_drafts.h"
#include "services/master/leader/proposer.h"
#include "services/master/metadata/master_machine.h"

// What a large write is told when it begins or goes on: its handles, and where to write them.
// Shared by the unary calls and the batch. On the executor.

namespace ballast::master {

template <typename Request>
PlacementRequest ToPlacement(const Request& request, const ReplicaRule& rule, uint32_t required) {
  PlacementRequest placement;
  placement.chunk_count = request.chunk_count();
  placement.wanted_replicas = rule.wanted;
  placement.storage_class = rule.storage_class;
  placement.required_replicas = required;
  placement.chunk_bytes = request.chunk_bytes();
  placement.avoid_server_ids.assign(request.avoid_server_ids().begin(),
                                    request.avoid_server_ids().end());
  placement.preferred.assign(request.preferred().begin(), request.preferred().end());
  if constexpr (requires { request.remembered_server_ids(); }) {
    placement.draft = DraftId(request.draft_id());
    const std::set<absl::string_view> remembered(request.remembered_server_ids().begin(),
                                                 request.remembered_server_ids().end());
    for (const std::string& id : request.avoid_server_ids()) {
      if (!remembered.contains(id)) placement.failed_ids.push_back(id);
    }
  }
  return placement;
}

// Servers for the fragments of the first chunks of a request, which may be fewer than all.
struct StripePlacements {
  ErasureProfile profile;
  std::vector<Placement> stripes;

  uint32_t fragment_count() const {
    return static_cast<uint32_t>(stripes.size()) * profile.fragments();
  }
};

// A write whose servers are chosen, until its command has been executed.
struct PlacedWrite {
  ShardId shard;
  uint32_t expiry_ms = 0;
  std::vector<Placement> chains = {};
  StripePlacements stripes = {};
};

// Chains for the first chunks of a write that is about to begin as `command` says; empty ones if
// the request wants no placement. A part gets the replicas of its upload in `command`. Its shard is
// served. Fails like PlacementView::PlaceChunks.
// Also stripes, if the request and the policy allow them. `command` then asks for their handles.
absl::StatusOr<PlacedWrite> PlaceFirstChunks(const MasterMachine& machine, PlacementView& view,
                                             const v1::BeginWriteRequest& request,
                                             mlog::Command& command);

// Stripes for further chunks of a draft.
StripePlacements PlaceNextStripes(const MasterMachine& machine, PlacementView& view,
                                  const v1::AllocateChunksRequest& request);

// Gives a new object that names no storage class the one of its bucket. Gives a BeginWrite, BeginUpload or binding
// the class in which it is stored. If that follows default_replicas, it gets the replicas of its bucket or class
// instead, if they have their own protection. A second call changes nothing.
void FollowBucket(const Shard& shard, const ProtectionPolicy& policy,
                  v1::master_log::Command& command);

// Pairs the handles of `fragments` with their servers. A retry may have fewer handles than servers.
void AddStripes(ShardId shard, const v1::master_log::Run& fragments, StripePlacements stripes,
                google::protobuf::RepeatedPtrField<v1::ChunkPlacement>& chunks);

// Pairs the handles of shard `shard` with their chains.
template <typename Response>
void AddPlacements(ShardId shard, const v1::master_log::Run& allocated,
                   std::vector<Placement> placements, Response& response) {
  const uint64_t count = std::min<uint64_t>(allocated.count(), placements.size());
  for (uint64_t i = 0; i < count; ++i) {
    v1::ChunkPlacement& chunk = *response.add_chunks();
    chunk.set_handle(ChunkHandle(shard, allocated.first_sequence() + i).value());
    for (v1::ReplicaLocation& server : placements[i]) *chunk.add_servers() = std::move(server);
  }
}

// The answer to a BeginWrite that was executed.
void FillBegun(const MasterMachine& machine, PlacementView& view,
               const v1::BeginWriteRequest& request, const mlog::Result& result, PlacedWrite placed,
               v1::BeginWriteResponse& response);

// The answer to a CommitObject that was executed.
void FillCommitted(const v1::master_log::Result& result, v1::CommitObjectResponse& response);
void FillStored(const v1::master_log::Result& result, v1::PutInlineResponse& response);
void FillDeleted(const v1::master_log::Result& result, v1::DeleteObjectResponse& response);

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
