// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "protos/cluster_service.pb.h"
#include "services/shardctl/core/cluster_rules.h"

// How a rotation of the authority and the sealing key changes the cluster record
// (docs/internals/protocols/key_rotation.md). Pure, as cluster_rules.h.

namespace ballast::shardctl {

// The associated data of ClusterRecord.sealed_authority_key.
inline constexpr char kAuthorityKeyContext[] = "authority key";

// What was reported with one server's key in the latest phase.
struct ServerReport {
  v1::RotationReport first;
  bool conflict = false;  // a later report had another new key, so the server's key has two holders
};
// By principal id. Only the leader's memory has them: servers repeat their reports with every poll.
using RotationReports = std::map<std::string, ServerReport>;

// Requires: the report is of the current phase, and from a holder of the server's key.
void AddReport(ServerReport& known, const v1::RotationReport& report);

v1::RotationPhase PhaseOf(const ClusterRecord& record);
bool IsRotating(const ClusterRecord& record);

// Whether a caller that has proved to hold `public_key` is this server. A certificate alone proves nothing,
// because the old authority's key may be known.
bool IsRegisteredServer(const ClusterRecord& record, const std::string& principal_id,
                        const std::string& public_key);

// Null unless the server has registered a new key.
const ClusterRecord::Rotation::Server* FindRotatingServer(const ClusterRecord& record,
                                                          const std::string& principal_id);

// The authorities that servers trust, the newest last.
std::string TrustedAuthorities(const ClusterRecord& record);

// Requires: IsRotating.
v1::RotationOrder OrderFor(const ClusterRecord& record, const std::string& principal_id);

// Those who keep the phase from ending. With `force`, only servers do.
std::vector<v1::GetRotationResponse::Waiting> FindWaiting(const ClusterRecord& record,
                                                          const RotationReports& reports,
                                                          bool force, uint64_t now_ms);

// Makes all join tokens invalid. FAILED_PRECONDITION: the cluster is not secured.
absl::Status BeginRotation(ClusterRecord& record, const std::string& id);

// Ends the phase. Requires: IsRotating, nobody is waited for, and after PREPARING the record has the new keys.
void EndPhase(ClusterRecord& record, uint64_t now_ms);

// For a restore, whose servers cannot continue a rotation. The authority is that of the record's phase.
// If the backup names several sealing keys, all stay in use until a rotation ends.
void AbandonRotation(ClusterRecord& record, const std::vector<std::string>& sealing_key_ids);

// GetRotationResponse.sealing_key_ids. `current_id` is that of the leader's current key, or empty.
std::vector<std::string> SealingKeysInUse(const ClusterRecord& record,
                                          const std::string& current_id);

// Whether the order would give a controller a certificate that its own `record` does not know. It must
// wait, because after a recovery that record would be the cluster's.
bool IsAheadOfRecord(const v1::RotationOrder& order, const ClusterRecord& record);

// What a principal's next certificate is made of.
struct CertificatePlan {
  std::string authority;
  std::string sealed_authority_key;
  std::string public_key;
};
// Also notes that a client or administrator has moved to the new authority.
CertificatePlan PlanCertificate(ClusterRecord& record, const ClusterRecord::Principal& principal);

}  // namespace ballast::shardctl
