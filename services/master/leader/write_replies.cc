// SPDX-License-Identifier: Apache-2.0
#include "services/master/leader/write_replies.h"

namespace ballast::master {

absl::StatusOr<std::vector<Placement>> PlaceFirstChunks(const MasterMachine& machine,
                                                        PlacementView& view,
                                                        const v1::BeginWriteRequest& request,
                                                        v1::master_log::Command& command) {
  v1::master_log::Command::BeginWrite& begin = *command.mutable_begin_write();
  // If the upload is not there, the log says so.
  if (const Draft* upload = machine.FindShard(ShardId(command.shard()))
                                ->drafts()
                                .Find(DraftId(request.upload_id()))) {
    begin.set_wanted_replicas(upload->wanted_replicas);
    begin.set_required_replicas(upload->required_replicas);
  }
  if (request.no_placement()) return std::vector<Placement>(request.chunk_count());
  return view.PlaceChunks(ToPlacement(request, begin.wanted_replicas(), begin.required_replicas()));
}

void FillBegun(ShardId shard, const v1::master_log::Result& result, uint32_t expiry_ms,
               std::vector<Placement> placements, v1::BeginWriteResponse& response) {
  response.set_draft_id(result.draft_id());
  response.set_wanted_replicas(result.wanted_replicas());
  response.set_required_replicas(result.required_replicas());
  response.set_expiry_ms(expiry_ms);
  AddPlacements(shard, result.allocated(), std::move(placements), response);
}

void FillCommitted(const v1::master_log::Result& result, v1::CommitObjectResponse& response) {
  response.set_generation(result.generation());
  response.set_size_bytes(result.size_bytes());
  response.set_crc32c(result.crc32c());
  response.set_version_id(result.version_id());
}

void FillStored(const v1::master_log::Result& result, v1::PutInlineResponse& response) {
  response.set_generation(result.generation());
  response.set_version_id(result.version_id());
}

void FillDeleted(const v1::master_log::Result& result, v1::DeleteObjectResponse& response) {
  response.set_generation(result.generation());
  response.set_delete_marker(result.delete_marker());
  response.set_version_id(result.version_id());
}

}  // namespace ballast::master
