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
      [response](const mlog::Result& result) {
        FillStored(result, *response);
        return absl::OkStatus();
      });
}

Reactor* MasterService::DeleteObject(Context* context, const v1::DeleteObjectRequest* request,
                                     v1::DeleteObjectResponse* response) {
  return MutateKey(context, *request, CheckMayDelete(*context, *request),
                   [response](const mlog::Result& result) {
                     FillDeleted(result, *response);
                     return absl::OkStatus();
                   });
}

Reactor* MasterService::BeginWrite(Context* context, const v1::BeginWriteRequest* request,
                                   v1::BeginWriteResponse* response) {
  absl::Status checked = Check(*request, machine_.shard_count());
  checked.Update(CheckSettingsKnown());
  checked.Update(CheckMayChange(*context, request->key()));
  mlog::Command command;
  if (checked.ok()) {
    const ReplicaCounts replicas = ReplicasOf(request->wanted_replicas(), settings());
    command = ToCommand(machine_.ShardOf(request->key()), *request, replicas.wanted,
                        replicas.required, ContextNow());
  }
  return AsLeader(
      context, checked,
      [this, request, response, command = std::move(command)](UnaryAnswer answer) mutable {
        const ShardId shard(command.shard());
        if (const auto serving = machine_.Serving(shard); !serving.ok()) {
          answer.Finish(serving.status());
          return;
        }
        // Servers first: a write that cannot succeed now leaves no draft behind.
        StripePlacements stripes;
        auto placements = PlaceFirstChunks(machine_, view_, *request, command, stripes);
        if (!placements.ok()) {
          answer.Finish(placements.status());
          return;
        }
        const auto expiry_ms = static_cast<uint32_t>(command.begin_write().expiry_ms());
        auto fill = [this, request, response, shard, expiry_ms, stripes = std::move(stripes),
                     placements = *std::move(placements)](const mlog::Result& result) mutable {
          if (request->no_placement()) view_.LeaveToCaller(DraftId(result.draft_id()));
          FillBegun(shard, result, expiry_ms, std::move(placements), *response);
          response->set_compress(ShouldCompress(machine_, view_, request->key()));
          response->set_may_link(view_.MayLink());
          AddStripes(shard, result.fragments(), std::move(stripes), *response->mutable_chunks());
          return absl::OkStatus();
        };
        if (const auto begun = leader().spares.TryBegin(*request, command)) {
          response->set_spare(true);
          answer.Finish(fill(*begun));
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
      [](const mlog::Result&) { return absl::OkStatus(); });
}

Reactor* MasterService::CommitObject(Context* context, const v1::CommitObjectRequest* request,
                                     v1::CommitObjectResponse* response) {
  return MutateKey(context, *request, CheckMayChange(*context, request->key()),
                   [response](const mlog::Result& result) {
                     FillCommitted(result, *response);
                     return absl::OkStatus();
                   });
}

Reactor* MasterService::AbortWrite(Context* context, const v1::AbortWriteRequest* request,
                                   v1::AbortWriteResponse*) {
  return Mutate(
      context, Check(*request), [&] { return ToCommand(ShardOfId(request->draft_id()), *request); },
      [](const mlog::Result&) { return absl::OkStatus(); });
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
      [](const mlog::Result&) { return absl::OkStatus(); });
}

// Objects that are written part by part.

Reactor* MasterService::BeginUpload(Context* context, const v1::BeginUploadRequest* request,
                                    v1::BeginUploadResponse* response) {
  absl::Status checked = Check(*request, machine_.shard_count());
  checked.Update(CheckSettingsKnown());
  checked.Update(CheckMayChange(*context, request->key()));
  return Mutate(
      context, checked,
      [&] {
        const ReplicaCounts replicas = ReplicasOf(request->wanted_replicas(), settings());
        return ToCommand(machine_.ShardOf(request->key()), *request, replicas.wanted,
                         replicas.required, ContextNow());
      },
      [response](const mlog::Result& result) {
        response->set_upload_id(result.draft_id());
        return absl::OkStatus();
      });
}

Reactor* MasterService::FinishPart(Context* context, const v1::FinishPartRequest* request,
                                   v1::FinishPartResponse*) {
  return Mutate(
      context, Check(*request),
      [&] { return ToCommand(ShardOfId(request->draft_id()), *request, ContextNow()); },
      [](const mlog::Result&) { return absl::OkStatus(); });
}

Reactor* MasterService::ListParts(Context* context, const v1::ListPartsRequest* request,
                                  v1::ListPartsResponse* response) {
  absl::Status checked = Check(*request);
  checked.Update(CheckMayRead(*context, request->key()));
  return ReadAsLeader(context, checked, [this, request, response] {
    return ReadParts(machine_, *request, *response);
  });
}

Reactor* MasterService::ListUploads(Context* context, const v1::ListUploadsRequest* request,
                                    v1::ListUploadsResponse* response) {
  absl::Status checked = Check(*request);
  checked.Update(CheckMayRead(*context, request->prefix()));
  return ReadAsLeader(context, checked, [this, request, response] {
    ReadUploads(machine_, *request, *response);
    return absl::OkStatus();
  });
}

}  // namespace ballast::master
