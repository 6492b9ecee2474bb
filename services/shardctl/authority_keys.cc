// SPDX-License-Identifier: Apache-2.0
#include "services/shardctl/authority_keys.h"

#include <algorithm>
#include <vector>

#include "absl/time/time.h"
#include "common/base/status_macros.h"
#include "common/security/certificates.h"
#include "common/security/crypto.h"
#include "common/types/cluster/role.h"
#include "common/types/error.h"

namespace ballast::shardctl {
namespace {

absl::Time TimeOfMs(uint64_t ms) { return absl::FromUnixMillis(static_cast<int64_t>(ms)); }

absl::Status NoSealingKey() {
  return NotReadyError("the leading controller has no sealing key", absl::Milliseconds(200));
}

absl::Status GenerateAuthority(const std::string& sealing_key, const std::string& cluster_id,
                               uint64_t now_ms, std::string& certificate, std::string& sealed_key) {
  const std::string key = security::GenerateKey();
  ASSIGN_OR_RETURN(certificate, security::MakeAuthority(key, cluster_id, TimeOfMs(now_ms)));
  sealed_key = security::Seal(sealing_key, kAuthorityKeyContext, key);
  return absl::OkStatus();
}

// The new sealing key of a rotation is only in the record until the old authority is retired.
absl::StatusOr<std::string> OpenAuthorityKey(const ClusterRecord& record, const std::string& sealed,
                                             const security::StoredSecurity& stored) {
  // A first sealing key becomes current only with this controller's next poll.
  if (stored.sealing_key.empty() && record.mode() != v1::SECURITY_MODE_ENROLLING) {
    return NoSealingKey();
  }
  std::vector<std::string> keys = stored.OtherSealingKeys();
  keys.push_back(stored.sealing_key);
  const auto own = security::ReadCertificate(stored.credentials.certificate);
  const auto* const server = own.ok() ? FindRotatingServer(record, own->holder.id) : nullptr;
  if (server != nullptr && !server->wrapped_sealing_key().empty()) {
    keys.push_back(security::UnwrapSealingKey(server->wrapped_sealing_key(),
                                              record.rotation().wrapping_public_key(), stored)
                       .value_or(""));
  }
  for (const std::string& key : keys) {
    if (auto opened = security::Unseal(key, kAuthorityKeyContext, sealed); opened.ok()) {
      return opened;
    }
  }
  if (stored.sealing_key.empty()) return NoSealingKey();
  return absl::FailedPreconditionError(
      "the leading controller's security/sealing.key is not this cluster's");
}

}  // namespace

absl::Status AddFirstAuthority(ClusterRecord& record, const security::StoredSecurity& stored,
                               const std::string& cluster_id, uint64_t now_ms) {
  return GenerateAuthority(stored.sealing_key, cluster_id, now_ms, *record.mutable_authority(),
                           *record.mutable_sealed_authority_key());
}

absl::Status AddNextKeys(ClusterRecord& record, const security::StoredSecurity& stored,
                         const std::string& cluster_id, uint64_t now_ms) {
  if (stored.sealing_key.empty()) return NoSealingKey();
  const std::string sealing_key = security::RandomBytes(security::kSealingKeyBytes);
  const std::string wrapping_key = security::GenerateKey();
  ClusterRecord::Rotation& rotation = *record.mutable_rotation();
  rotation.set_previous_sealing_key_id(security::SealingKeyId(stored.sealing_key));
  rotation.set_next_sealing_key_id(security::SealingKeyId(sealing_key));
  ASSIGN_OR_RETURN(*rotation.mutable_wrapping_public_key(), security::PublicKeyOf(wrapping_key));
  for (ClusterRecord::Rotation::Server& server : *rotation.mutable_servers()) {
    if (!server.keeps_sealing_key()) continue;
    ASSIGN_OR_RETURN(*server.mutable_wrapped_sealing_key(),
                     security::WrapSealingKey(sealing_key, wrapping_key, server.next_public_key()));
  }
  return GenerateAuthority(sealing_key, cluster_id, now_ms, *rotation.mutable_next_authority(),
                           *rotation.mutable_sealed_next_authority_key());
}

absl::StatusOr<v1::Certificates> Certify(ClusterRecord& record, ClusterRecord::Principal& principal,
                                         const security::StoredSecurity& stored, uint64_t valid_ms,
                                         uint64_t now_ms) {
  const CertificatePlan plan = PlanCertificate(record, principal);
  ASSIGN_OR_RETURN(const std::string key,
                   OpenAuthorityKey(record, plan.sealed_authority_key, stored));
  const uint64_t expires_ms =
      static_cast<uint64_t>(absl::ToUnixMillis(security::LifetimeStart(TimeOfMs(now_ms)))) +
      (valid_ms == 0 ? record.certificate_lifetime_ms() : valid_ms);
  principal.set_expires_unix_ms(std::max(principal.expires_unix_ms(), expires_ms));
  const auto issue = [&](Role role) {
    return security::IssueCertificate(plan.authority, key, plan.public_key,
                                      {.holder = {.role = role, .id = principal.id()},
                                       .issued = TimeOfMs(now_ms),
                                       .expires = TimeOfMs(expires_ms)});
  };
  v1::Certificates certificates;
  certificates.set_authority(TrustedAuthorities(record));
  ASSIGN_OR_RETURN(*certificates.mutable_own(),
                   issue(ParseRole(principal.role()).value_or(Role::kNone)));
  if (principal.with_administrator()) {
    ASSIGN_OR_RETURN(*certificates.mutable_administrator(), issue(Role::kAdministrator));
  }
  return certificates;
}

}  // namespace ballast::shardctl
