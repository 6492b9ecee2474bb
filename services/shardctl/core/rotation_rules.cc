// SPDX-License-Identifier: Apache-2.0
#include "services/shardctl/core/rotation_rules.h"

#include <algorithm>
#include <cstddef>
#include <utility>

#include "absl/algorithm/container.h"

namespace ballast::shardctl {
namespace {

// An entry of Rotation.servers, rounded up.
constexpr size_t kRotatingServerBytes = 300;

bool IsServer(const ClusterRecord::Principal& principal) {
  return principal.role() == RoleName(Role::kNode);
}

bool HasTwoAuthorities(const ClusterRecord& record) {
  return PhaseOf(record) == v1::ROTATION_PHASE_TRUSTING ||
         PhaseOf(record) == v1::ROTATION_PHASE_SWITCHING;
}

bool HasRenewed(const ClusterRecord& record, const ClusterRecord::Principal& principal) {
  return absl::c_linear_search(record.rotation().renewed(), principal.id());
}

bool IsOfCurrentPhase(const ClusterRecord& record, const v1::RotationReport& report) {
  return report.rotation_id() == record.rotation().id() && report.phase() == PhaseOf(record);
}

bool HasReported(const ClusterRecord& record, const RotationReports& reports,
                 const std::string& principal_id) {
  if (PhaseOf(record) == v1::ROTATION_PHASE_PREPARING) {
    return FindRotatingServer(record, principal_id) != nullptr;
  }
  const auto found = reports.find(principal_id);
  return found != reports.end() && IsOfCurrentPhase(record, found->second);
}

bool IsNewClaim(const ClusterRecord& record, const KeyClaim& claim) {
  if (!IsRotating(record) || claim.rotation_id() != record.rotation().id()) return false;
  const auto* const server = FindRotatingServer(record, claim.principal_id());
  if (server == nullptr) return PhaseOf(record) == v1::ROTATION_PHASE_PREPARING;
  return !server->conflict() && server->next_public_key() != claim.next_public_key();
}

void DropRevokedServers(ClusterRecord& record) {
  const auto is_revoked = [&record](const ClusterRecord::Rotation::Server& server) {
    const ClusterRecord::Principal* const principal = FindPrincipal(record, server.principal_id());
    return principal == nullptr || principal->revoked();
  };
  auto& servers = *record.mutable_rotation()->mutable_servers();
  servers.erase(std::remove_if(servers.begin(), servers.end(), is_revoked), servers.end());
}

// Their logs and private keys yield the new sealing key, and with it the new authority's key. After a
// conflict the registered key may be an intruder's, who can ask a controller for the sealing key.
std::vector<std::string> RemovedKeyHolders(const ClusterRecord& record) {
  std::vector<std::string> names;
  for (const ClusterRecord::Principal& principal : record.principals()) {
    const auto* const server =
        principal.revoked() ? FindRotatingServer(record, principal.id()) : nullptr;
    if (server != nullptr && (!server->wrapped_sealing_key().empty() || server->conflict())) {
      names.push_back(principal.name());
    }
  }
  return names;
}

void RetireAuthority(ClusterRecord& record, uint64_t now_ms) {
  ClusterRecord::Rotation& rotation = *record.mutable_rotation();
  record.set_authority(rotation.next_authority());
  record.set_sealed_authority_key(rotation.sealed_next_authority_key());
  rotation.clear_next_authority();
  rotation.clear_sealed_next_authority_key();
  for (ClusterRecord::Principal& principal : *record.mutable_principals()) {
    // A revoked server keeps the key by which it is recognized when it asks to join again.
    if (principal.revoked()) continue;
    if (const auto* const server = FindRotatingServer(record, principal.id())) {
      principal.set_public_key(server->next_public_key());
    } else if (!HasRenewed(record, principal)) {
      principal.set_expires_unix_ms(std::min(principal.expires_unix_ms(), now_ms));
    }
  }
}

}  // namespace

std::optional<KeyClaim> AddReport(const ClusterRecord& record, RotationReports& reports,
                                  const std::string& principal_id,
                                  const v1::RotationReport& report) {
  const bool current = IsOfCurrentPhase(record, report);
  // Only in PREPARING does a server make a new key. Any other report may name its old one.
  if (!current && PhaseOf(record) == v1::ROTATION_PHASE_PREPARING) return std::nullopt;
  KeyClaim claim;
  claim.set_rotation_id(report.rotation_id());
  claim.set_principal_id(principal_id);
  claim.set_next_public_key(report.next_public_key());
  claim.set_keeps_sealing_key(report.keeps_sealing_key());
  if (IsNewClaim(record, claim)) return claim;
  if (current) reports[principal_id] = report;
  return std::nullopt;
}

void ApplyClaim(ClusterRecord& record, const KeyClaim& claim) {
  if (!IsNewClaim(record, claim)) return;
  record.set_version(record.version() + 1);
  for (ClusterRecord::Rotation::Server& known : *record.mutable_rotation()->mutable_servers()) {
    if (known.principal_id() != claim.principal_id()) continue;
    known.set_conflict(true);
    return;
  }
  ClusterRecord::Rotation::Server& server = *record.mutable_rotation()->add_servers();
  server.set_principal_id(claim.principal_id());
  server.set_next_public_key(claim.next_public_key());
  server.set_keeps_sealing_key(claim.keeps_sealing_key());
}

v1::RotationPhase PhaseOf(const ClusterRecord& record) {
  return static_cast<v1::RotationPhase>(record.rotation().phase());
}

bool IsRotating(const ClusterRecord& record) {
  return PhaseOf(record) != v1::ROTATION_PHASE_UNSPECIFIED;
}

const ClusterRecord::Rotation::Server* FindRotatingServer(const ClusterRecord& record,
                                                          const std::string& principal_id) {
  for (const ClusterRecord::Rotation::Server& server : record.rotation().servers()) {
    if (server.principal_id() == principal_id) return &server;
  }
  return nullptr;
}

bool IsRegisteredServer(const ClusterRecord& record, const std::string& principal_id,
                        const std::string& public_key) {
  const auto* const next = FindRotatingServer(record, principal_id);
  return absl::c_any_of(record.principals(), [&](const ClusterRecord::Principal& principal) {
    return principal.id() == principal_id && IsServer(principal) && !principal.revoked() &&
           (principal.public_key() == public_key ||
            (next != nullptr && next->next_public_key() == public_key));
  });
}

std::string TrustedAuthorities(const ClusterRecord& record) {
  return HasTwoAuthorities(record) ? record.authority() + record.rotation().next_authority()
                                   : record.authority();
}

v1::RotationOrder OrderFor(const ClusterRecord& record, const std::string& principal_id) {
  v1::RotationOrder order;
  order.set_rotation_id(record.rotation().id());
  order.set_phase(PhaseOf(record));
  if (order.phase() >= v1::ROTATION_PHASE_TRUSTING) {
    order.set_authorities(TrustedAuthorities(record));
  }
  const auto* const server = FindRotatingServer(record, principal_id);
  if (order.phase() >= v1::ROTATION_PHASE_RETIRING && server != nullptr) {
    order.set_wrapped_sealing_key(server->wrapped_sealing_key());
    order.set_wrapping_public_key(record.rotation().wrapping_public_key());
  }
  return order;
}

std::vector<v1::GetRotationResponse::Waiting> FindWaiting(const ClusterRecord& record,
                                                          const RotationReports& reports,
                                                          bool force, uint64_t now_ms) {
  std::vector<v1::GetRotationResponse::Waiting> all;
  if (!IsRotating(record)) return all;
  std::map<std::string, const ClusterRecord::Node*> nodes;
  for (const ClusterRecord::Node& node : record.nodes()) nodes[node.principal_id()] = &node;
  for (const ClusterRecord::Principal& principal : record.principals()) {
    if (principal.revoked()) continue;
    const ClusterRecord::Node* const node = nodes[principal.id()];
    const bool leaving = node != nullptr && node->state() != v1::NODE_STATE_ACTIVE;
    const auto* const server = FindRotatingServer(record, principal.id());
    const bool conflict = server != nullptr && server->conflict();
    const bool waits = IsServer(principal)
                           ? !HasReported(record, reports, principal.id()) || conflict ||
                                 (leaving && PhaseOf(record) == v1::ROTATION_PHASE_PREPARING)
                           : PhaseOf(record) == v1::ROTATION_PHASE_TRUSTING && !force &&
                                 principal.expires_unix_ms() > now_ms &&
                                 !HasRenewed(record, principal);
    if (!waits) continue;
    v1::GetRotationResponse::Waiting& waiting = all.emplace_back();
    *waiting.mutable_principal() = ToWire(principal);
    if (node != nullptr) waiting.set_node(node->name());
    waiting.set_leaving(leaving);
    waiting.set_conflict(conflict);
  }
  return all;
}

absl::Status BeginRotation(ClusterRecord& record, const std::string& id) {
  if (record.mode() != v1::SECURITY_MODE_ENFORCED) {
    return absl::FailedPreconditionError("the cluster is not secured; run 'ballast secure' first");
  }
  // Claims are not refused, and an overfull record would take no further change.
  size_t bytes = record.ByteSizeLong();
  for (const ClusterRecord::Principal& principal : record.principals()) {
    if (IsServer(principal) && !principal.revoked()) bytes += kRotatingServerBytes;
  }
  if (bytes > kClusterRecordBytesMax) {
    return absl::FailedPreconditionError(
        "the record of machines and credentials has no room for the servers' new keys");
  }
  // Tokens name the old authority. The standing invitation names none.
  auto& invitations = *record.mutable_invitations();
  invitations.erase(std::remove_if(invitations.begin(), invitations.end(),
                                   [](const auto& one) { return one.expires_unix_ms() != 0; }),
                    invitations.end());
  ClusterRecord::Rotation rotation;
  rotation.set_id(id);
  rotation.set_phase(v1::ROTATION_PHASE_PREPARING);
  *rotation.mutable_restored_sealing_key_ids() = record.rotation().restored_sealing_key_ids();
  *record.mutable_rotation() = std::move(rotation);
  return absl::OkStatus();
}

void EndPhase(ClusterRecord& record, uint64_t now_ms) {
  ClusterRecord::Rotation& rotation = *record.mutable_rotation();
  if (PhaseOf(record) == v1::ROTATION_PHASE_PREPARING) DropRevokedServers(record);
  if (PhaseOf(record) == v1::ROTATION_PHASE_SWITCHING) RetireAuthority(record, now_ms);
  if (PhaseOf(record) != v1::ROTATION_PHASE_SEALING) {
    rotation.set_phase(rotation.phase() + 1);
    return;
  }
  ClusterRecord::Rotation finished;
  finished.set_previous_sealing_key_id(rotation.previous_sealing_key_id());
  finished.set_next_sealing_key_id(rotation.next_sealing_key_id());
  finished.set_finished_unix_ms(now_ms);
  for (const std::string& name : RemovedKeyHolders(record)) finished.add_removed_key_holders(name);
  rotation = std::move(finished);
}

void AbandonRotation(ClusterRecord& record, const std::vector<std::string>& sealing_key_ids) {
  if (IsRotating(record)) record.clear_rotation();
  if (sealing_key_ids.size() < 2) return;
  record.mutable_rotation()->mutable_restored_sealing_key_ids()->Assign(sealing_key_ids.begin(),
                                                                        sealing_key_ids.end());
}

std::vector<std::string> SealingKeysInUse(const ClusterRecord& record,
                                          const std::string& current_id) {
  const ClusterRecord::Rotation& rotation = record.rotation();
  std::vector<std::string> ids;
  const auto add = [&ids](const std::string& id) {
    std::erase(ids, id);
    if (!id.empty()) ids.push_back(id);
  };
  for (const std::string& id : rotation.restored_sealing_key_ids()) add(id);
  if (IsRotating(record)) add(rotation.previous_sealing_key_id());
  add(PhaseOf(record) >= v1::ROTATION_PHASE_RETIRING ? rotation.next_sealing_key_id() : current_id);
  return ids;
}

bool IsAheadOfRecord(const v1::RotationOrder& order, const ClusterRecord& record) {
  return order.phase() >= v1::ROTATION_PHASE_SWITCHING &&
         (record.rotation().id() != order.rotation_id() ||
          PhaseOf(record) < v1::ROTATION_PHASE_TRUSTING);
}

CertificatePlan PlanCertificate(ClusterRecord& record, const ClusterRecord::Principal& principal) {
  CertificatePlan plan = {.authority = record.authority(),
                          .sealed_authority_key = record.sealed_authority_key(),
                          .public_key = principal.public_key()};
  if (!HasTwoAuthorities(record)) return plan;
  if (IsServer(principal)) {
    // The new authority never certifies a server's old key, which is on its old disks.
    const auto* const server = FindRotatingServer(record, principal.id());
    if (PhaseOf(record) == v1::ROTATION_PHASE_TRUSTING || server == nullptr) return plan;
    plan.public_key = server->next_public_key();
  } else if (!HasRenewed(record, principal)) {
    record.mutable_rotation()->add_renewed(principal.id());
  }
  plan.authority = record.rotation().next_authority();
  plan.sealed_authority_key = record.rotation().sealed_next_authority_key();
  return plan;
}

}  // namespace ballast::shardctl
