// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <string>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "catalog/protocol/s3_error.h"
#include "common/types/cluster/restore_record.h"

// Temporary credentials. Nothing is stored: the token holds the session, and its tag and the session's
// secret are derived from the parent, an access key or an OpenID provider, so they are valid only while
// that is unchanged. Pure.

namespace ballast::s3 {

inline constexpr ErrorCode kExpiredToken{"ExpiredToken", 400};
inline constexpr ErrorCode kInvalidToken{"InvalidToken", 400};

inline constexpr uint64_t kSessionSecondsMax = 7 * 24 * 3600;
// No access key's id starts with this.
inline constexpr absl::string_view kProviderParent = "openid:";
inline constexpr uint64_t kLdapSessionSecondsMax = 365 * 24 * 3600;

// Whether the store made this key for logins, so that nobody knows its secret.
bool IsLoginKey(absl::string_view access_key_id);

struct Session {
  std::string id;         // its access key id
  std::string parent_id;  // of the access key that created it, or kProviderParent and a name
  uint64_t expires_unix_ms = 0;
  std::string policy;         // empty: none
  std::string tags = "";      // URL-encoded, as an object's
  std::string identity = "";  // one line about the subject of an OpenID provider
};

// What a session's credentials are derived from.
struct SessionParent {
  absl::string_view secret;
  uint64_t created_unix_ms = 0;  // tells the key from a later one with the same id and secret
  absl::string_view epoch = "";  // the store's; see catalog/identity/session_epoch.h
};

struct SessionCredentials {
  std::string secret;
  std::string token;
};

// No stored access key has such an id.
bool IsSessionId(absl::string_view access_key_id);
std::string MakeSessionId(absl::string_view random_bytes);

SessionCredentials IssueSession(const Session& session, const SessionParent& parent);
// What the token claims, not yet verified. InvalidToken.
absl::StatusOr<Session> ReadSessionToken(absl::string_view token);
// ExpiredToken if it has ended, or ends so late that only a clock that was ahead can have issued it.
absl::Status CheckSessionTime(const Session& session, uint64_t now_unix_ms);
// The session's secret. InvalidToken unless `parent` issued the token.
absl::StatusOr<std::string> VerifySessionToken(absl::string_view token, const Session& claimed,
                                               const SessionParent& parent);

}  // namespace ballast::s3
