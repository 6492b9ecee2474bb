// SPDX-License-Identifier: Apache-2.0
#include "common/security/rotation_steps.h"

#include <utility>

#include "common/base/status_macros.h"
#include "common/security/certificates.h"
#include "common/security/crypto.h"
#include "common/types/cluster/role.h"

namespace ballast::security {
namespace {

constexpr char kWrappedKeyContext[] = "next sealing key";

}  // namespace

const std::string& NewestKey(const StoredSecurity& stored) {
  return stored.next_key.empty() ? stored.credentials.key : stored.next_key;
}

absl::StatusOr<std::string> WrapSealingKey(const std::string& sealing_key,
                                           const std::string& wrapping_key,
                                           const std::string& public_key) {
  ASSIGN_OR_RETURN(const std::string shared, AgreeOnKey(wrapping_key, public_key));
  return Seal(shared, kWrappedKeyContext, sealing_key);
}

absl::StatusOr<std::string> UnwrapSealingKey(const std::string& wrapped,
                                             const std::string& wrapping_public_key,
                                             const StoredSecurity& stored) {
  ASSIGN_OR_RETURN(const std::string shared, AgreeOnKey(NewestKey(stored), wrapping_public_key));
  absl::StatusOr<std::string> key = Unseal(shared, kWrappedKeyContext, wrapped);
  if (key.ok() && key->size() == kSealingKeyBytes) return key;
  return absl::DataLossError("the new sealing key was not encrypted for this server's key");
}

absl::Status AdoptCertificates(const v1::Certificates& certificates, StoredSecurity& stored) {
  Credentials credentials = {.authority = certificates.authority(),
                             .certificate = certificates.own(),
                             .key = stored.next_key};
  if (!stored.next_key.empty() && CheckCredentials(credentials).ok()) {
    stored.next_key.clear();
  } else {
    credentials.key = stored.credentials.key;
    RETURN_IF_ERROR(CheckCredentials(credentials));
  }
  stored.credentials = std::move(credentials);
  stored.administrator = certificates.administrator();
  return absl::OkStatus();
}

bool NeedsNewCertificate(const v1::RotationOrder& order, const StoredSecurity& stored) {
  if (order.phase() < v1::ROTATION_PHASE_SWITCHING) return false;
  const auto authorities = ReadAuthorities(order.authorities());
  const auto own = ReadCertificate(stored.credentials.certificate);
  return authorities.ok() && own.ok() && own->authority_id != authorities->back().id;
}

absl::Status AdoptAuthorities(const v1::RotationOrder& order, StoredSecurity& stored) {
  if (order.phase() == v1::ROTATION_PHASE_PREPARING) {
    if (stored.next_key.empty()) stored.next_key = GenerateKey();
    if (!stored.sealing_key.empty()) stored.named_sealing_keys.insert(stored.sealing_key);
    return absl::OkStatus();
  }
  Credentials credentials = stored.credentials;
  credentials.authority = order.authorities();
  if (!CheckCredentials(credentials).ok() || NeedsNewCertificate(order, stored)) {
    return absl::FailedPreconditionError(
        "this server's certificate is not from the authority that the cluster expects");
  }
  stored.credentials = std::move(credentials);
  return absl::OkStatus();
}

absl::Status AdoptSealingKey(const v1::RotationOrder& order, StoredSecurity& stored) {
  if (order.phase() < v1::ROTATION_PHASE_RETIRING || order.wrapped_sealing_key().empty()) {
    return absl::OkStatus();
  }
  ASSIGN_OR_RETURN(const std::string key, UnwrapSealingKey(order.wrapped_sealing_key(),
                                                           order.wrapping_public_key(), stored));
  stored.named_sealing_keys.insert(key);
  if (order.phase() == v1::ROTATION_PHASE_SEALING) stored.sealing_key = key;
  return absl::OkStatus();
}

void AdoptFirstSealingKey(const v1::GetTrustResponse& trust, StoredSecurity& stored) {
  if (trust.offered_sealing_key().size() == kSealingKeyBytes) {
    stored.named_sealing_keys.insert(trust.offered_sealing_key());
  }
  for (const std::string& key : stored.named_sealing_keys) {
    if (Unseal(key, kAuthorityKeyContext, trust.sealed_authority_key()).ok())
      stored.sealing_key = key;
  }
}

}  // namespace ballast::security
