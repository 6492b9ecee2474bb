// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "client/master/metadata_client.h"
#include "client/master/retry_loop.h"
#include "common/types/error.h"
#include "protos/master_service.pb.h"
#include "protos/shardctl_service.pb.h"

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

// Changes of who owns which shards, as an operator makes them: begun when the shards can move, and
// over when they have arrived. The shard controller knows when that is; masters tell how far they
// are.

// Calls `change` of the shard controller, again for as long as a shard that it would move is still
// on its way. Any other outcome is final: the controller's client has done its own retrying.
template <typename Change>
auto ChangeWhenPossible(RetryEnvironment& env, const RetryLimits& limits,
                        const Cancellation* cancel, const Change& change) -> decltype(change()) {
  RetryLoop loop(env, limits, cancel);
  while (true) {
    auto result = change();
    if (ReasonOf(result.status()) != v1::REASON_SHARDS_MOVING || !loop.Again(result.status())) {
      return result;
    }
  }
}

struct ArrivalProgress {
  size_t shards = 0;   // waited for, in all
  size_t arrived = 0;  // of these
  // What masters say of the others; some may be missing.
  std::vector<v1::MigrationInfo> under_way;
};

struct ArrivalWait {
  // Asks the shard controller for the current configuration.
  std::function<absl::StatusOr<v1::QueryResponse>()> query;
  // Whether this shard is waited for.
  std::function<bool(const v1::MovingShard&)> concerns;
  // Called each time after looking, if it is there; only then masters are asked.
  std::function<void(const ArrivalProgress&)> on_progress;
  absl::Duration timeout = absl::InfiniteDuration();
};

// Blocks until no shard that is waited for is on its way; returns the controller's last answer. A
// controller that is silent is waited for, too. Whatever the outcome, the shards go on by
// themselves.
//   DEADLINE_EXCEEDED   `timeout` is over
//   CANCELLED
//   the controller's definite errors
absl::StatusOr<v1::QueryResponse> AwaitArrival(MetadataClient& metadata, const ArrivalWait& wait,
                                               Cancellation* cancel);

}  // namespace ballast::client
