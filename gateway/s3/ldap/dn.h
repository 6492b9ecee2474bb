// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"

// Distinguished names (RFC 4514). Pure.

namespace ballast::s3::ldap {

// The form for people and policies: types in lower case, no optional spaces, UTF-8, and only the
// necessary escapes. Values keep their case. INVALID_ARGUMENT.
absl::StatusOr<std::string> NormalizeDn(absl::string_view dn);
// Equal for all spellings of a DN. Empty if it is invalid. Account names depend on it, so its
// results must never change.
std::string DnKey(absl::string_view dn);
// Also true for the base itself.
bool IsBelow(absl::string_view dn, absl::string_view base);

// Lower case for Latin, Greek and Cyrillic, with the common accents composed.
std::string Fold(absl::string_view text);

}  // namespace ballast::s3::ldap
