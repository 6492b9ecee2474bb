// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <optional>
#include <string>

#include "absl/strings/string_view.h"

namespace ballast {

// What a certificate entitles its holder to (docs/operations/security.md).
enum class Role { kNone, kClient, kNode, kAdministrator };

inline std::string RoleName(Role role) {
  constexpr const char* kNames[] = {"none", "client", "node", "administrator"};
  return kNames[static_cast<int>(role)];
}

// Empty for any other text, "none" included.
inline std::optional<Role> ParseRole(absl::string_view name) {
  for (const Role role : {Role::kClient, Role::kNode, Role::kAdministrator}) {
    if (name == RoleName(role)) return role;
  }
  return std::nullopt;
}

// The associated data of the authority's sealed private key.
inline constexpr char kAuthorityKeyContext[] = "authority key";

}  // namespace ballast
