// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <optional>
#include <string>

#include "absl/strings/string_view.h"

// The ARNs of accounts and sessions. Pure.

namespace ballast::s3::iam {

// The value of aws:PrincipalArn.
std::string ArnOfAccount(absl::string_view account);
std::string ArnOfSession(absl::string_view account, absl::string_view session_id);

// The account that a policy's principal names. "*", roles and sessions keep their text. Absent if it is invalid.
std::optional<std::string> AccountOfPrincipal(const std::string& principal);

// Rewrites a value for aws:PrincipalArn, which may have wildcards, into the form of ArnOfAccount.
std::string NormalizedPrincipalArn(const std::string& arn);

}  // namespace ballast::s3::iam
