// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "absl/strings/match.h"
#include "absl/strings/string_view.h"

namespace ballast {

// Objects below this are the system's own: buckets, access keys. Lists for people leave them out, and no S3
// bucket can be called so.
inline constexpr absl::string_view kReservedPrefix = ".ballast/";
inline constexpr absl::string_view kAccessKeysPrefix = ".ballast/access_keys/";
// Followed by its id: the associated data of an access key's sealed secret.
inline constexpr absl::string_view kAccessKeyContext = "access key ";

inline bool IsReservedKey(absl::string_view key) { return absl::StartsWith(key, kReservedPrefix); }

}  // namespace ballast
