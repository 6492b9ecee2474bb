// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <memory>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "client/master/master_api.h"
#include "common/env/file_system.h"
#include "common/rpc/shardctl_client.h"
#include "common/types/ids.h"
#include "gateway/json/cluster_backend.h"
#include "gateway/json/embedded/config_history.h"
#include "gateway/json/embedded/group_controller.h"
#include "services/master/server.h"

namespace ballast::gateway {

struct ConfigGroupOptions {
  std::string folder;  // is made; its parent exists
  std::string node;    // names the group among those of one port
  // Gateways of one machine that have the same port here move shards to each other; 0: with nobody.
  uint32_t port = 0;
};

// The replica group behind set_config and config_update: a real master of one voter. Its configurations
// come from a GroupController: from its own or, with a port, from the one of whichever gateway began first.
//
// Guarantees: OK and `applied` mean that the group has applied the configuration; a shard that comes from
// another group is fetched afterwards. Concurrency: one thread at a time; calls block. Ownership: `fs`
// outlives it.
class ConfigGroup {
 public:
  static absl::StatusOr<std::unique_ptr<ConfigGroup>> Start(FileSystem& fs,
                                                            const ConfigGroupOptions& options);

  // As ClusterBackend says. INVALID_ARGUMENT: a shard beyond kShardsMax. UNAVAILABLE: the group has
  // not applied it in time, or a shard was on its way for too long; a second call does no harm.
  absl::Status Set(const GroupConfiguration& config);
  absl::StatusOr<UpdateOutcome> Update(const GroupConfiguration& config);

  // Where the group's master answers, and the cluster that its calls name.
  const std::string& master_address() const { return master_->address(); }
  const std::string& cluster_id() const { return master_->identity().cluster_id; }
  absl::StatusOr<v1::GetGroupStatusResponse> Status();

 private:
  ConfigGroup() = default;
  absl::Status Apply(ConfigHistory::Verdict verdict, const GroupConfiguration& config);
  absl::Status WaitApplied();

  ConfigHistory history_;
  ConfigVersion wanted_;                         // the group's, of the last configuration
  std::unique_ptr<GroupController> controller_;  // null: another gateway has it
  std::unique_ptr<ShardctlClient> control_;
  std::unique_ptr<client::MasterApi> api_;
  std::unique_ptr<master::Server> master_;  // calls controller_: ends first
};

}  // namespace ballast::gateway
