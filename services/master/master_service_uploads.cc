// SPDX-License-Identifier: Apache-2.0
#include "services/master/leader/object_reads.h"
#include "services/master/master_service_calls.h"
#include "services/master/metadata/requests.h"
#include "services/master/reserved_access.h"

// Objects that are written part by part.

namespace ballast::master {

grpc::ServerUnaryReactor* MasterService::BeginUpload(Context* context,
                                                     const v1::BeginUploadRequest* request,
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

grpc::ServerUnaryReactor* MasterService::FinishPart(Context* context,
                                                    const v1::FinishPartRequest* request,
                                                    v1::FinishPartResponse*) {
  return Mutate(
      context, Check(*request),
      [&] { return ToCommand(ShardOfId(request->draft_id()), *request, ContextNow()); },
      [](const mlog::Result&) { return absl::OkStatus(); });
}

grpc::ServerUnaryReactor* MasterService::ListParts(Context* context,
                                                   const v1::ListPartsRequest* request,
                                                   v1::ListPartsResponse* response) {
  absl::Status checked = Check(*request);
  checked.Update(CheckMayRead(*context, request->key()));
  return ReadAsLeader(context, checked, [this, request, response] {
    return ReadParts(machine_, *request, *response);
  });
}

grpc::ServerUnaryReactor* MasterService::ListUploads(Context* context,
                                                     const v1::ListUploadsRequest* request,
                                                     v1::ListUploadsResponse* response) {
  absl::Status checked = Check(*request);
  checked.Update(CheckMayRead(*context, request->prefix()));
  return ReadAsLeader(context, checked, [this, request, response] {
    ReadUploads(machine_, *request, *response);
    return absl::OkStatus();
  });
}

}  // namespace ballast::master
