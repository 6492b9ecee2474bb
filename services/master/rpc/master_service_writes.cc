// SPDX-License-Identifier: Apache-2.0
#include <algorithm>

#include "common/base/status_macros.h"
#include "services/master/fleet/write_safety.h"
#include "services/master/leader/objects/object_reads.h"
#include "services/master/leader/objects/write_replies.h"
#include "services/master/metadata/requests.h"
#include "services/master/rpc/master_service_calls.h"
#include "services/master/rpc/reserved_access.h"

namespace ballast::master {

// Mutations: small values, deletion, and the steps of a large write.

Reactor* MasterService::PutInline(Context* context, const v1::PutInlineRequest* request,
                                  v1::PutInlineResponse* response) {
  absl::Status checked = CheckSettingsKnown();
  if (checked.ok()) checked = Check(*request, machine_.shard_count(), settings());
  checked.Update(CheckMayChange(*context, request->key()));
  return Mutate(
      context, checked,
      [&] { return ToCommand(machine_.ShardOf(request->key()), *request, ContextNow()); },
      [response](const mlog::Result& result) { FillStored(result, *response); });
}

Reactor* MasterService::DeleteObject(Context* context, const v1::DeleteObjectRequest* request,
                                     v1::DeleteObjectResponse* response) {
  return MutateKey(context, *request, CheckMayDelete(*context, *request),
                   [response](const mlog::Result& result) { FillDeleted(result, *response); });
}

Reactor* MasterService::BeginWrite(Context* context, const v1::BeginWriteRequest* request,
                                   v1::BeginWriteResponse* response) {
  const absl::Status checked =
      FirstError({Check(*request, machine_.shard_count()), CheckSettingsKnown(),
                  CheckMayChange(*context, request->key())});
  mlog::Command command;
  if (checked.ok()) {
    const ReplicaCounts replicas = ReplicasOf(request->wanted_replicas(), settings());
    command = ToCommand(machine_.ShardOf(request->key()), *request, replicas.wanted,
                        replicas.required, ContextNow());
  }
  return AsLeader(
      context, checked,
      [this, request, response, command = std::move(command)](UnaryAnswer answer) mutable {
        if (const auto serving = machine_.Serving(ShardId(command.shard())); !serving.ok()) {
          answer.Finish(serving.status());
          return;
        }
        // Servers first: a write that cannot succeed now leaves no draft behind.
        auto placed = PlaceFirstChunks(machine_, view_, *request, command);
        if (!placed.ok()) {
          answer.Finish(placed.status());
          return;
        }
        auto fill = [this, request, response,
                     write = *std::move(placed)](const mlog::Result& result) mutable {
          FillBegun(machine_, view_, *request, result, std::move(write), *response);
        };
        if (const auto begun = leader().spares.TryBegin(*request, command)) {
          response->set_spare(true);
          answer.Finish(StatusOfStep(fill, *begun));
          return;
        }
        Propose(std::move(command), std::move(answer), std::move(fill));
      });
}

Reactor* MasterService::AllocateChunks(Context* context, const v1::AllocateChunksRequest* request,
                                       v1::AllocateChunksResponse* response) {
  const ShardId shard = ShardOfId(request->draft_id());
  return AsLeader(context, Check(*request), [this, request, response, shard](UnaryAnswer answer) {
    mlog::Command command = ToCommand(shard, *request);
    StripePlacements stripes = PlaceNextStripes(machine_, view_, *request);
    if (request->with_stripes() && view_.policy().enabled()) {
      command.mutable_allocate_chunks()->set_fragment_count(stripes.fragment_count());
    }
    // The draft's replica counts come with the result, so servers are chosen after it. If there are
    // none, the handles stay unused; a retry gets the same ones and another choice.
    Propose(std::move(command), std::move(answer),
            [this, request, response, shard,
             stripes = std::move(stripes)](const mlog::Result& result) mutable -> absl::Status {
              if (result.allocated().count() == 0) return absl::OkStatus();
              PlacementRequest placement =
                  ToPlacement(*request, {{}, result.wanted_replicas()}, result.required_replicas());
              const Shard* const held = machine_.FindShard(shard);
              if (const Draft* draft = held ? held->drafts().Find(placement.draft) : nullptr) {
                placement.storage_class = draft->storage_class;
                placement.wanted_replicas =
                    std::max(placement.required_replicas,
                             ReplicasOfNextChunk(held->drafts(), *draft, view_.policy()).wanted);
              }
              placement.is_fallback = !stripes.stripes.empty();
              ASSIGN_OR_RETURN(auto placements, view_.PlaceChunks(placement));
              AddPlacements(shard, result.allocated(), std::move(placements), *response);
              AddStripes(shard, result.fragments(), std::move(stripes),
                         *response->mutable_chunks());
              return absl::OkStatus();
            });
  });
}

Reactor* MasterService::SealChunks(Context* context, const v1::SealChunksRequest* request,
                                   v1::SealChunksResponse*) {
  absl::Status checked = Check(*request);
  if (request->has_binding()) checked.Update(CheckSettingsKnown());
  checked.Update(CheckMayChange(*context, request->binding().key()));
  return Mutate(
      context, checked,
      [&] { return ToCommand(ShardOfId(request->draft_id()), *request, settings()); },
      [](const mlog::Result&) {});
}

Reactor* MasterService::CommitObject(Context* context, const v1::CommitObjectRequest* request,
                                     v1::CommitObjectResponse* response) {
  return MutateKey(context, *request, CheckMayChange(*context, request->key()),
                   [response](const mlog::Result& result) { FillCommitted(result, *response); });
}

Reactor* MasterService::AbortWrite(Context* context, const v1::AbortWriteRequest* request,
                                   v1::AbortWriteResponse*) {
  return Mutate(
      context, Check(*request), [&] { return ToCommand(ShardOfId(request->draft_id()), *request); },
      [](const mlog::Result&) {});
}

Reactor* MasterService::SetReplication(Context* context, const v1::SetReplicationRequest* request,
                                       v1::SetReplicationResponse*) {
  absl::Status checked = Check(*request, machine_.shard_count());
  if (request->follow_default()) checked.Update(CheckSettingsKnown());
  checked.Update(CheckMayChange(*context, request->key()));
  return Mutate(
      context, checked,
      [&] {
        mlog::Command command = ToCommand(machine_.ShardOf(request->key()), *request, settings());
        command.set_wall_unix_ms(ContextNow().wall_unix_ms);
        return command;
      },
      [](const mlog::Result&) {});
}

// Objects that are written part by part.

Reactor* MasterService::BeginUpload(Context* context, const v1::BeginUploadRequest* request,
                                    v1::BeginUploadResponse* response) {
  const absl::Status checked =
      FirstError({Check(*request, machine_.shard_count()), CheckSettingsKnown(),
                  CheckMayChange(*context, request->key())});
  return Mutate(
      context, checked,
      [&] {
        const ReplicaCounts replicas = ReplicasOf(request->wanted_replicas(), settings());
        return ToCommand(machine_.ShardOf(request->key()), *request, replicas.wanted,
                         replicas.required, ContextNow());
      },
      [response](const mlog::Result& result) { response->set_upload_id(result.draft_id()); });
}

Reactor* MasterService::FinishPart(Context* context, const v1::FinishPartRequest* request,
                                   v1::FinishPartResponse*) {
  return Mutate(
      context, Check(*request),
      [&] { return ToCommand(ShardOfId(request->draft_id()), *request, ContextNow()); },
      [](const mlog::Result&) {});
}

Reactor* MasterService::ListParts(Context* context, const v1::ListPartsRequest* request,
                                  v1::ListPartsResponse* response) {
  const absl::Status checked =
      FirstError({Check(*request), CheckMayRead(*context, request->key())});
  return ReadAsLeader(context, checked, [this, request, response] {
    return ReadParts(machine_, *request, *response);
  });
}

Reactor* MasterService::ListUploads(Context* context, const v1::ListUploadsRequest* request,
                                    v1::ListUploadsResponse* response) {
  const absl::Status checked =
      FirstError({Check(*request), CheckMayRead(*context, request->prefix())});
  return ReadAsLeader(context, checked,
                      [this, request, response] { ReadUploads(machine_, *request, *response); });
}

}  // namespace ballast::master
