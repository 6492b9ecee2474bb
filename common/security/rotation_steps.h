// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "common/security/security_directory.h"
#include "protos/cluster_service.pb.h"

// What a rotation changes in one server's security directory. Each
// step can be repeated, and changes nothing if it fails. No I/O.

namespace ballast::security {

// The key of the rotation in progress if the server has made one, and otherwise its present one.
const std::string& NewestKey(const StoredSecurity& stored);

// Only the holder of the private key of `public_key` can unwrap the result.
absl::StatusOr<std::string> WrapSealingKey(const std::string& sealing_key,
                                           const std::string& wrapping_key,
                                           const std::string& public_key);
// With the server's newest private key. DATA_LOSS: it was wrapped for another key.
absl::StatusOr<std::string> UnwrapSealingKey(const std::string& wrapped,
                                             const std::string& wrapping_public_key,
                                             const StoredSecurity& stored);

// Takes certificates that are for the present private key or for the next one, which then replaces it.
absl::Status AdoptCertificates(const v1::Certificates& certificates, StoredSecurity& stored);

// Whether the server has to renew its certificate before it can follow the order.
bool NeedsNewCertificate(const v1::RotationOrder& order, const StoredSecurity& stored);

// The order's part for the private key and the authorities. FAILED_PRECONDITION if that would leave the server
// without a certificate of an authority that it trusts.
absl::Status AdoptAuthorities(const v1::RotationOrder& order, StoredSecurity& stored);

// Its part for the sealing key. Requires: the process enforces the result of AdoptAuthorities, because
// controllers give the keys that they have stored to every caller with a node's certificate.
absl::Status AdoptSealingKey(const v1::RotationOrder& order, StoredSecurity& stored);

// Stores a first sealing key that is offered, and makes it current once the authority's key is encrypted with it.
void AdoptFirstSealingKey(const v1::GetTrustResponse& trust, StoredSecurity& stored);

}  // namespace ballast::security
