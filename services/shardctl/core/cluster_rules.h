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

// How the methods of cluster_service.proto change the cluster record. Pure: hashes, new ids and the
// time are arguments. After an error the record may be partly changed, and is to be discarded.

namespace ballast::shardctl {

using ClusterRecord = v1::shardctl_log::ClusterRecord;

// The record must fit into one log entry.
inline constexpr int kPrincipalsMax = 1500;
inline constexpr int kUnlistedRevocationsMax =
    kPrincipalsMax / 2;  // leaves room for new credentials
inline constexpr int kNodesMax = 1000;
inline constexpr int kInvitationsMax = 500;
inline constexpr size_t kClusterRecordBytesMax = 1000 << 10;

inline constexpr uint64_t kMsPerDay = uint64_t{24} * 3600 * 1000;
inline constexpr uint64_t kCertificateLifetimeDefaultMs = kMsPerDay * 365 * 3;

// Drops the invitations that are useless, and one expired principal if there is no room for another.
// Principals stay that long because `now_ms` may be wrong, and one that is dropped can no longer be
// revoked. Applied before every change.
void PruneExpired(ClusterRecord& record, uint64_t now_ms);

// Requires: the record has an authority, unless the mode is to stay OPEN.
absl::Status AdvanceMode(ClusterRecord& record, const v1::SetSecurityModeRequest& request);

// Returns when it expires; 0: never.
absl::StatusOr<uint64_t> AddInvitation(ClusterRecord& record, const std::string& secret_sha256,
                                       uint64_t valid_ms, uint64_t now_ms);
// Null if there is none.
const ClusterRecord::Invitation* StandingInvitation(const ClusterRecord& record);

// Finds the principal with the request's public key, which is in canonical form, or adds one.
absl::StatusOr<ClusterRecord::Principal*> AddPrincipal(ClusterRecord& record,
                                                       const v1::IssueCertificateRequest& request,
                                                       const std::string& new_id);
ClusterRecord::Principal* FindPrincipal(ClusterRecord& record, const std::string& id);
// After a restore, two clusters of ballastd can have one id and one authority; neither serves a node that joined only
// the other. UNAVAILABLE, so that the caller goes on looking for its own.
absl::Status CheckNodeIsKnown(const ClusterRecord& record, const std::string& principal_id);
absl::Status RevokePrincipal(ClusterRecord& record, const std::string& id);
// Adds a revoked principal for an id that the record lacks, because it was issued after the backup that was restored.
// It stays as long as any certificate can be valid. FAILED_PRECONDITION if there is no room.
absl::Status RevokeUnlisted(ClusterRecord& record, const std::string& id, uint64_t now_ms);

struct EnrollContext {
  std::string secret_sha256;
  std::string new_principal_id;
  uint32_t node_id_min = 1;  // above the ids of all members of the replicated groups
  uint64_t now_ms = 0;
};
// The request's public key is in canonical form; its secret is not looked at.
absl::StatusOr<ClusterRecord::Node*> EnrollNode(ClusterRecord& record,
                                                const v1::EnrollRequest& request,
                                                const EnrollContext& context);

absl::StatusOr<ClusterRecord::Node*> UpdateNode(ClusterRecord& record,
                                                const v1::UpdateNodeRequest& request);
absl::Status SetNodeState(ClusterRecord& record, const v1::SetNodeStateRequest& request);

v1::Node ToWire(const ClusterRecord::Node& node);
v1::Principal ToWire(const ClusterRecord::Principal& principal);
// Without the controllers.
v1::GetTrustResponse TrustOf(const ClusterRecord& record);

// The rules for the layout of the master groups (GroupLayout in cluster_service.proto). Pure.
//
// The two Check functions are part of the state machine. Together they make it certain that a group
// which the layout has dropped owns no shard and never will, even if two supervisors overlap.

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
