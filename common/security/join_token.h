// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "protos/cluster_service.pb.h"

namespace ballast::security {

inline constexpr size_t kInvitationSecretBytes = 16;

// One word that needs no quoting in a shell, with a checksum against truncation and typing errors.
std::string EncodeJoinToken(const v1::JoinToken& token);
// INVALID_ARGUMENT, without quoting the text.
absl::StatusOr<v1::JoinToken> DecodeJoinToken(absl::string_view text);

// GetAuthorityResponse.proof.
std::string AuthorityProof(absl::string_view secret_sha256, absl::string_view nonce,
                           absl::string_view authority);

}  // namespace ballast::security
