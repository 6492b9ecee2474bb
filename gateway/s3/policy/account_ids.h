// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <string>

#include "absl/functional/function_ref.h"
#include "absl/strings/string_view.h"

// Tells a user from removed users of the same name. Stored owners and grants hold an account id, and
// requests and responses a name. Pure.

namespace ballast::s3::iam {

// Followed by the name, in ACLs and policies. No user's name has a space.
inline constexpr absl::string_view kRemovedUserPrefix = "removed user ";

// The name for its first user, and "NAME INCARNATION" for later ones.
std::string AccountId(absl::string_view name, uint32_t incarnation);
// An id with this name that no user ever has.
std::string NobodysId(absl::string_view name);
absl::string_view NameOfAccount(absl::string_view id);
uint32_t IncarnationOfAccount(absl::string_view id);

// A bucket's policy in which these users are no longer the Principal of an Allow, or exempt from a Deny.
// The same text if it gives them nothing, or cannot be parsed.
std::string RevokePrincipals(const std::string& policy,
                             absl::FunctionRef<bool(const std::string& name)> is_removed);

}  // namespace ballast::s3::iam
