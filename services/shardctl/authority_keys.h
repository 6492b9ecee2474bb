// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "common/security/security_directory.h"
#include "protos/cluster_service.pb.h"
#include "services/shardctl/core/cluster_rules.h"
#include "services/shardctl/core/rotation_rules.h"

// The leader's work with the secret keys of the cluster record. `stored` is its own security directory.

namespace ballast::shardctl {

// Requires: stored.sealing_key is set.
absl::Status AddFirstAuthority(ClusterRecord& record, const security::StoredSecurity& stored,
                               const std::string& cluster_id, uint64_t now_ms);

// Generates the authority and the sealing key of a rotation. The authority's key is encrypted with the new
// sealing key, and that with the new public key of each controller. Requires: all servers have reported PREPARING,
// and EndPhase, which drops the revoked ones, follows before the record is logged.
absl::Status AddNextKeys(ClusterRecord& record, const security::StoredSecurity& stored,
                         const std::string& cluster_id, uint64_t now_ms);

// Extends the principal's expiry. `valid_ms` 0: the cluster's certificate lifetime.
//   NOT_READY; FAILED_PRECONDITION   this controller has no sealing key, or not the right one
absl::StatusOr<v1::Certificates> Certify(ClusterRecord& record, ClusterRecord::Principal& principal,
                                         const security::StoredSecurity& stored, uint64_t valid_ms,
                                         uint64_t now_ms);

}  // namespace ballast::shardctl
