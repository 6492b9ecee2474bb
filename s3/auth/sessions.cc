// SPDX-License-Identifier: Apache-2.0
#include "s3/auth/sessions.h"

#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "s3/auth/signature_v4.h"

// A token is BASE64(ID "\n" PARENT_ID "\n" EXPIRES_UNIX_MS [" " TAGS [" " IDENTITY]] "\n" POLICY) "."
// BASE64(TAG).

namespace ballast::s3 {
namespace {

constexpr absl::string_view kSessionIdPrefix = "_STS";
constexpr size_t kSessionSecretBytes = 30;
constexpr size_t kParentIdBytesMax = 128;

absl::Status InvalidSessionToken() {
  return MakeError(kInvalidToken, "the session token is missing or invalid");
}

}  // namespace

bool IsLoginKey(absl::string_view access_key_id) {
  return absl::StartsWith(access_key_id, kConsoleLoginKeyPrefix) ||
         absl::StartsWith(access_key_id, kLdapSessionKeyPrefix);
}

bool IsSessionId(absl::string_view access_key_id) {
  return absl::StartsWith(access_key_id, kSessionIdPrefix);
}

std::string MakeSessionId(absl::string_view random_bytes) {
  return absl::StrCat(kSessionIdPrefix,
                      absl::AsciiStrToUpper(absl::BytesToHexString(random_bytes)));
}

SessionCredentials IssueSession(const Session& session, const SessionParent& parent) {
  std::string terms = absl::StrCat(session.expires_unix_ms);
  if (!session.tags.empty() || !session.identity.empty())
    absl::StrAppend(&terms, " ", session.tags);
  if (!session.identity.empty()) absl::StrAppend(&terms, " ", session.identity);
  const std::string claims =
      absl::StrCat(session.id, "\n", session.parent_id, "\n", terms, "\n", session.policy);
  // The prefix keeps this key apart from those that sign requests.
  const std::string key = HmacSha256(
      absl::StrCat("STS ", parent.secret),
      absl::StrCat(parent.created_unix_ms, parent.epoch.empty() ? "" : " ", parent.epoch));
  const std::string secret = HmacSha256(key, absl::StrCat("secret\n", claims));
  const std::string tag = HmacSha256(key, absl::StrCat("token\n", claims));
  return {absl::WebSafeBase64Escape(secret.substr(0, kSessionSecretBytes)),
          absl::StrCat(absl::WebSafeBase64Escape(claims), ".", absl::WebSafeBase64Escape(tag))};
}

absl::StatusOr<Session> ReadSessionToken(absl::string_view token) {
  std::string claims;
  if (!absl::WebSafeBase64Unescape(token.substr(0, token.find('.')), &claims))
    return InvalidSessionToken();
  const std::vector<std::string> fields = absl::StrSplit(claims, absl::MaxSplits('\n', 3));
  if (fields.size() != 4 || fields[1].size() > kParentIdBytesMax) return InvalidSessionToken();
  std::vector<std::string> terms = absl::StrSplit(fields[2], absl::MaxSplits(' ', 2));
  terms.resize(3);
  uint64_t expires_unix_ms = 0;
  if (!absl::SimpleAtoi(terms[0], &expires_unix_ms)) return InvalidSessionToken();
  return Session{fields[0], fields[1], expires_unix_ms, fields[3], terms[1], terms[2]};
}

absl::Status CheckSessionTime(const Session& session, uint64_t now_unix_ms) {
  constexpr uint64_t kSkewSeconds = 3600;
  if (now_unix_ms >= session.expires_unix_ms) {
    return MakeError(kExpiredToken, "the session has expired");
  }
  const uint64_t seconds_max = absl::StartsWith(session.parent_id, kLdapSessionKeyPrefix)
                                   ? kLdapSessionSecondsMax
                                   : kSessionSecondsMax;
  return session.expires_unix_ms - now_unix_ms > (seconds_max + kSkewSeconds) * 1000
             ? MakeError(kExpiredToken, "the session was issued in the future")
             : absl::OkStatus();
}

absl::StatusOr<std::string> VerifySessionToken(absl::string_view token, const Session& claimed,
                                               const SessionParent& parent) {
  const SessionCredentials issued = IssueSession(claimed, parent);
  if (!EqualSecrets(issued.token, token)) return InvalidSessionToken();
  return issued.secret;
}

}  // namespace ballast::s3
