// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "client/master/metadata_client.h"
#include "protos/master_service.pb.h"

namespace ballast::client {

// What the groups of masters do by themselves with chunks and servers, and an operator's words in
// it (protos/maintenance.proto, docs/design/repair.md).
//
// Concurrency: thread-safe; calls block. Ownership: `metadata` outlives it. Failure: as
// MetadataClient; with several groups, the first one that fails.
class MaintenanceClient {
 public:
  explicit MaintenanceClient(MetadataClient& metadata) : metadata_(metadata) {}

  struct OfGroup {
    uint32_t group = 0;
    v1::GetMaintenanceResponse maintenance;
  };
  absl::StatusOr<std::vector<OfGroup>> State(uint32_t moves_shown, const CallControl& control);

  // One answer a group.
  absl::StatusOr<std::vector<v1::RebalanceState>> Plan(uint32_t moves_shown,
                                                       const CallControl& control);
  absl::StatusOr<std::vector<v1::RebalanceState>> Start(const CallControl& control);
  absl::StatusOr<std::vector<v1::RebalanceState>> Stop(const CallControl& control);
  // Repair everything, although many servers are silent.
  absl::Status RepairAll(const CallControl& control);

  // Copies and moves under way, and of each group the latest `ended_max` (up to 1000) that ended.
  absl::StatusOr<v1::ListCopiesResponse> Copies(uint32_t ended_max, const CallControl& control);

  // Shards on their way between groups, by number, each as both of its groups see it. Groups that
  // gave no answer within `patience` are named with the reason: shards may be missing then. Fails
  // if none answered.
  struct ShardMigrations {
    v1::ListMigrationsResponse shards;
    std::map<GroupId, absl::Status> silent;
  };
  absl::StatusOr<ShardMigrations> Migrations(absl::Duration patience, Cancellation* cancel);

  // Asks the group that knows: of the key, of the handle's shard, of the shard, any for a server.
  absl::StatusOr<v1::ExplainResponse> Explain(const v1::ExplainRequest& request,
                                              const CallControl& control);

  // Looks through all chunks of all groups; `found` gets each page. Returns how many were looked
  // at. Deep: every replica is read from its disk meanwhile. Chunks of shards that move between groups
  // meanwhile may be looked at twice, or not at all.
  enum class FsckDepth { kMetadata, kDeep };
  absl::StatusOr<uint64_t> Fsck(FsckDepth depth,
                                const std::function<void(const v1::FsckResponse&)>& found,
                                CallControl control);
  // Ends the grace period of everything deleted or replaced so far.
  absl::StatusOr<v1::FreeDoomedResponse> FreeDoomed(const CallControl& control);
  // What taking a server out would cost, all groups together.
  absl::StatusOr<v1::CheckRemovalResponse> CheckRemoval(const std::string& server_id,
                                                        const CallControl& control);
  absl::Status PurgeQuarantined(uint64_t handle, const std::string& server_id,
                                const CallControl& control);

 private:
  MetadataClient& metadata_;
};

}  // namespace ballast::client
