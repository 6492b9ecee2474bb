// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <functional>
#include <map>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/time/time.h"
#include "catalog/policy/actions.h"

// The condition keys of a request. Pure.

namespace ballast::s3::iam {

// Values by key, in the form that ParseKey returns. A key that is present has at least one value.
using Context = std::map<std::string, std::vector<std::string>, std::less<>>;

inline constexpr char kExistingTagPrefix[] = "s3:existingobjecttag/";
inline constexpr char kRequestTagPrefix[] = "s3:requestobjecttag/";
inline constexpr char kPrincipalTagPrefix[] = "aws:principaltag/";
inline constexpr char kClaimPrefix[] = "jwt:";
inline constexpr char kSessionTagPrefix[] = "aws:requesttag/";

// The key in lower case. INVALID_ARGUMENT if it is not supported: a Deny that depends on it would
// never apply.
absl::StatusOr<std::string> ParseKey(absl::string_view name);

// Whether the key's value is the request's header with the same name, without "s3:".
bool IsHeaderKey(absl::string_view key);
// Whether only the request that creates an object or starts an upload has the key.
bool DescribesNewObject(absl::string_view key);
// Whether a fixed value of the key restricts who the caller is.
bool IdentifiesCaller(absl::string_view key);
// Whether some request for the action has the key.
bool CanHaveKey(const Action& action, absl::string_view key);

void AddTimeKeys(absl::Time now, Context& context);
// Tags whose names differ only in case become values of one key.
void AddTagKeys(absl::string_view prefix, const std::map<std::string, std::string>& tags,
                Context& context);

}  // namespace ballast::s3::iam
