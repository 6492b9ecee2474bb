// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/string_view.h"
#include "absl/strings/strip.h"
#include "absl/time/time.h"
#include "common/types/reserved_keys.h"

// What ends all sessions when a store returns to earlier metadata, which does not know which of them
// were ended since (docs/internals/formats/start_records.md#restore). Pure.

namespace ballast {

inline constexpr absl::string_view kRestoreRecordKey = ".ballast/start/restore";
inline constexpr char kSessionEpochField[] = "session_epoch";
// Of the id of an access key that exists for one login to the console, and signs its share links.
inline constexpr absl::string_view kConsoleLoginKeyPrefix = "openid-login.";
// The key that the sessions of an LDAP user derive from has this id, followed by a hash.
inline constexpr absl::string_view kLdapSessionKeyPrefix = "ldap-sessions.";

inline constexpr char kRevivedAccessWarning[] =
    "access keys, users and policies that were removed, disabled or changed since then work again "
    "as they were: check 'ballast key list' and 'ballast user list'";

inline std::string RestoreRecordText(absl::Time now) {
  return absl::StrCat("{\"", kSessionEpochField, "\":\"", absl::ToUnixMicros(now), "\"}");
}

inline bool IsConsoleLoginRecord(absl::string_view key) {
  return absl::ConsumePrefix(&key, kAccessKeysPrefix) &&
         absl::StartsWith(key, kConsoleLoginKeyPrefix);
}

}  // namespace ballast
