// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/string_view.h"
#include "absl/strings/strip.h"
#include "absl/time/time.h"
#include "common/types/objects/key.h"

// What ends all sessions when a store returns to earlier metadata, which does not know which of them
// were ended since (programs/ballastd/FORMATS.md#restore). Pure.

namespace ballast {

inline constexpr absl::string_view kRestoreRecordKey = ".ballast/start/restore";
inline constexpr char kSessionEpochField[] = "session_epoch";
// Present until someone confirms that this is the store, and not a second copy of it.
inline constexpr char kUnconfirmedField[] = "unconfirmed";
// Of the id of an access key that exists for one login to the console, and signs its share links.
inline constexpr absl::string_view kConsoleLoginKeyPrefix = "openid-login.";
// The key that the sessions of an LDAP user derive from has this id, followed by a hash.
inline constexpr absl::string_view kLdapSessionKeyPrefix = "ldap-sessions.";

inline constexpr char kRevivedAccessWarning[] =
    "access keys, users and policies that were removed, disabled or changed since then work again "
    "as they were: check 'ballast key list' and 'ballast user list'";

inline constexpr char kUnconfirmedCopyText[] =
    "this store is a copy or was restored, so it sends nothing to its destinations and event "
    "targets";
inline constexpr char kConfirmCopyAdvice[] = "if it replaces the original, and that does not run";
inline constexpr char kConfirmCopyCommand[] = "ballast confirm-copy";

inline std::string RestoreRecordText(absl::Time now, bool unconfirmed) {
  return absl::StrCat("{\"", kSessionEpochField, "\":\"", absl::ToUnixMicros(now), "\"",
                      unconfirmed ? absl::StrCat(",\"", kUnconfirmedField, "\":\"true\"") : "",
                      "}");
}

inline bool IsConsoleLoginRecord(absl::string_view key) {
  return absl::ConsumePrefix(&key, kAccessKeysPrefix) &&
         absl::StartsWith(key, kConsoleLoginKeyPrefix);
}

}  // namespace ballast
