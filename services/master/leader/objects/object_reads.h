// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "protos/master_service.pb.h"
#include "services/master/leader/objects/placement_view.h"
#include "services/master/metadata/history/as_of_reads.h"
#include "services/master/metadata/master_machine.h"
#include "services/master/metadata/objects/version_commands.h"

// Answers to reads, from the machine's state as it is: the caller has made sure that it is recent
// enough (ReplicatedLog::ReadBarrier). Statuses as master_service.proto says for each call.

namespace ballast::master {

absl::Status ReadInfo(const MasterMachine& machine, const PlacementView& view,
                      const v1::StatObjectRequest& request, v1::StatObjectResponse& response);

absl::Status ReadObject(const MasterMachine& machine, const PlacementView& view,
                        const v1::GetObjectRequest& request, v1::GetObjectResponse& response);

absl::Status ReadChunks(const MasterMachine& machine, const PlacementView& view,
                        const v1::GetChunksRequest& request, v1::GetChunksResponse& response);

absl::Status ReadParts(const MasterMachine& machine, const v1::ListPartsRequest& request,
                       v1::ListPartsResponse& response);

// The pages of these two end early where more would not fit a message.
void ReadUploads(const MasterMachine& machine, const v1::ListUploadsRequest& request,
                 v1::ListUploadsResponse& response);
// Entries that begin with `hidden`, if it is not empty, are left out.
void ReadList(const MasterMachine& machine, const v1::ListObjectsRequest& request,
              v1::ListObjectsResponse& response, absl::string_view hidden = {});
// Work that has the result of ReadList as of now, and may run on any thread. Null if the objects are in
// memory. The arguments but the first outlive it.
absl::AnyInvocable<absl::Status()> PlanList(const MasterMachine& machine,
                                            const v1::ListObjectsRequest& request,
                                            v1::ListObjectsResponse& response,
                                            absl::string_view hidden);
// Likewise for ReadVersions.
absl::AnyInvocable<absl::Status()> PlanList(const MasterMachine& machine,
                                            const v1::ListVersionsRequest& request,
                                            v1::ListVersionsResponse& response,
                                            absl::string_view hidden);
void ReadVersions(const MasterMachine& machine, const v1::ListVersionsRequest& request,
                  v1::ListVersionsResponse& response, absl::string_view hidden = {});

void ReadUsage(const MasterMachine& machine, const v1::GetUsageRequest& request,
               v1::GetUsageResponse& response);

// The served shards, in the form of ListObjectsResponse.shards.
std::string ListedShards(const MasterMachine& machine);

// PlanList for a prefix within a fork; null for any other. It runs as PlanListAsOf's result does.
absl::AnyInvocable<absl::Status()> PlanListOfFork(const MasterMachine& machine,
                                                  ForkListings& listings,
                                                  const v1::ListObjectsRequest& request,
                                                  v1::ListObjectsResponse& response);

// PlanList for a request with as_of. It is never null, and runs as PlanPagesAsOf's reader does.
absl::AnyInvocable<absl::Status()> PlanListAsOf(const MasterMachine& machine,
                                                const v1::ListObjectsRequest& request,
                                                v1::ListObjectsResponse& response);

// Where each kind of reader is sent for a chunk (docs/design/erasure.md#reading). Pure.

// As in GetObjectRequest.
struct ReaderAbilities {
  bool with_stripes = false;
  bool with_content = false;
};

// Fills all of `info` but the position and offset. For one reader, a chunk always has the same handle.
// Requires: `table` has the chunk.
void LocateChunk(const ChunkTable& table, ChunkHandle chunk, const PlacementView& view,
                 ReaderAbilities reader, v1::ChunkInfo& info);

// ChunkServerControl.FindStripe.
absl::StatusOr<v1::Stripe> DescribeForAssembler(const ChunkTable& table, ChunkHandle chunk,
                                                bool for_view, const PlacementView& view);

// Adds to `plan` the loading of the records that an operation will need (MasterMachine::PlanPrefetch).

inline void PlanPrefetch(const MasterMachine& machine, const mlog::Command& command,
                         std::vector<Prefetch>& plan) {
  const std::string& key = ChangedKey(command);
  if (key.empty()) return;
  machine.PlanPrefetch(key, command.version().version_id(), plan);
  machine.PlanPendingPrefetch(key, plan);
}

// For a GetObjectRequest or a StatObjectRequest.
template <typename Request>
void PlanReadPrefetch(const MasterMachine& machine, const Request& request,
                      std::vector<Prefetch>& plan) {
  if (request.has_as_of()) return PlanPrefetchAsOf(machine, request.key(), request.as_of(), plan);
  machine.PlanPrefetch(request.key(), request.version_id(), plan);
  PlanInheritedPrefetch(machine, request.key(), plan);
}

// Only of its reads.
inline void PlanPrefetch(const MasterMachine& machine, const v1::BatchRequest& request,
                         std::vector<Prefetch>& plan) {
  for (const v1::BatchRequest::Operation& one : request.operations()) {
    if (one.has_get_object()) {
      PlanReadPrefetch(machine, one.get_object(), plan);
    } else if (one.has_stat_object()) {
      PlanReadPrefetch(machine, one.stat_object(), plan);
    }
  }
}

}  // namespace ballast::master
