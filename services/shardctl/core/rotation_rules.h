// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "common/types/cluster/role.h"
#include "protos/cluster_service.pb.h"
#include "services/shardctl/core/cluster_rules.h"

// How a rotation of the authority and the sealing key changes the cluster record. Pure, as cluster_rules.h.
//
// It assumes that others know the old authority's key and the old sealing key. A phase ends only
// when every unrevoked server has reported it, so two servers are at most one phase apart.
//
// No secret is lost: the new sealing key is logged, encrypted for each controller, before anything
// depends on it. All controllers have it before any makes it current, and earlier keys are kept.
//
// The new keys stay secret: no principal is added, a second new key for one server blocks the
// rotation, and a controller stores the new sealing key only after it has stopped trusting the old
// authority. One intruder cannot be detected: one who has a server's private key, while no report
// of that server reaches a leader until SWITCHING ends.

namespace ballast::shardctl {

// The associated data of ClusterRecord.sealed_authority_key.
using ::ballast::kAuthorityKeyContext;

// The latest report of each server, by principal id. Only the leader's memory has them: servers repeat
// their reports with every poll. The keys in them are logged.
using RotationReports = std::map<std::string, v1::RotationReport>;
using KeyClaim = v1::shardctl_log::Command::ClaimKey;

// Returns the report's claim if the record lacks it. The report then counts only once that is logged.
// Requires: the report is from a holder of the server's key, and its new key is in canonical form.
std::optional<KeyClaim> AddReport(const ClusterRecord& record, RotationReports& reports,
                                  const std::string& principal_id,
                                  const v1::RotationReport& report);

// Registers a server's first new key in PREPARING, and notes a conflict for another one in any phase.
// A change increments the version, so a record that was derived without the claim is refused.
void ApplyClaim(ClusterRecord& record, const KeyClaim& claim);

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

// Makes all join tokens invalid. FAILED_PRECONDITION: the cluster is not secured, or the record has no
// room for the servers' new keys.
absl::Status BeginRotation(ClusterRecord& record, const std::string& id);

// Ends the phase. Requires: IsRotating, nobody is waited for, and after PREPARING the record has the new keys.
// Servers that were revoked in PREPARING lose their entries.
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
