// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "common/types/cluster/shard_config.h"
#include "protos/cluster_service.pb.h"
#include "protos/internal/shardctl_log.pb.h"
#include "services/shardctl/core/config_table.h"

// The rules for the layout of the master groups (GroupLayout in cluster_service.proto). Pure.
//
// The two Check functions are part of the state machine. Together they make it certain that a group
// which the layout has dropped owns no shard and never will, even if two supervisors overlap.

namespace ballast::shardctl {

// Errors: as the method of that name.
absl::Status SetGroupLayout(v1::shardctl_log::ClusterRecord& record, const v1::GroupLayout& layout,
                            const ConfigTable& configs);

// UNSAFE_CHANGE if `after` lacks a group of `before` that is in the configuration. `config` is the
// current one; null: there is none.
absl::Status CheckDroppedGroups(const v1::shardctl_log::GroupLayout& before,
                                const v1::shardctl_log::GroupLayout& after,
                                const ShardConfig* config);

// UNSAFE_CHANGE if the group is not in the configuration, and the layout has used its id otherwise
// than for a group that is forming.
absl::Status CheckMayJoin(const v1::shardctl_log::GroupLayout& layout, uint32_t group_id,
                          const ShardConfig* config);

// For a controller's image that may be out of date: skips the ids that groups may have got since.
// The image of a cluster that is too small for a second group stays as it is. DATA_LOSS: unreadable.
absl::StatusOr<std::string> WithSkippedGroupIds(std::string image);

v1::GroupLayout ToWire(const v1::shardctl_log::GroupLayout& layout);

}  // namespace ballast::shardctl
