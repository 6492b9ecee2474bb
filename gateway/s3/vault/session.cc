// SPDX-License-Identifier: Apache-2.0
#include "gateway/s3/vault/session.h"

#include <algorithm>
#include <vector>

#include "absl/algorithm/container.h"
#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "common/base/byte_units.h"
#include "common/base/status_macros.h"
#include "common/env/clock.h"
#include "common/env/file_system.h"

namespace ballast::s3::vault {
namespace {

constexpr absl::Duration kLoginPauseMax = absl::Minutes(1);
constexpr absl::Duration kUnrenewablePause = absl::Minutes(5);
// Vault locks a role for all of its users after five invalid secrets that are under 15 minutes apart.
constexpr absl::Duration kInvalidSecretPause = absl::Minutes(16);

SteadyTime RenewalTime(const Reply& reply, SteadyTime now) {
  return now + (reply.lease > absl::ZeroDuration() ? reply.lease / 3 : kUnrenewablePause);
}

}  // namespace

absl::Status Session::Error(absl::StatusCode code, absl::string_view text) const {
  return {code, absl::StrCat(settings_.entry, ": ", text)};
}

absl::StatusOr<Reply> Session::Call(const std::string& path, const std::optional<Fields>& fields) {
  const SteadyTime start = RealClock().SteadyNow();
  ASSIGN_OR_RETURN(Token token, CurrentToken());
  ASSIGN_OR_RETURN(Reply reply, Send(path, token.value, fields));
  if (reply.status != 403) return reply;
  ASSIGN_OR_RETURN(const Reply self, Send("auth/token/lookup-self", token.value, std::nullopt));
  if (settings_.login == Settings::Login::kToken) {
    if (!self.ok()) {
      return Error(absl::StatusCode::kPermissionDenied,
                   "Vault refuses the token, which may have expired; check token and namespace");
    }
  } else if (token.obtained < (self.ok() ? start - kLoginPauseMax : start)) {
    // Even a valid token lacks the policies that its role gained later.
    ASSIGN_OR_RETURN(token, LogIn());
    ASSIGN_OR_RETURN(reply, Send(path, token.value, fields));
    if (reply.status != 403) return reply;
  }
  return Error(absl::StatusCode::kPermissionDenied,
               absl::StrCat("Vault's policy does not allow '", fields ? "update" : "read", "' on ",
                            path, "; check the policy, mount and key_name"));
}

void Session::RenewIfDue() {
  const SteadyTime now = RealClock().SteadyNow();
  std::string token;
  {
    const absl::MutexLock lock(&mu_);
    if (token_.value.empty() || now < token_.renew_at) return;
    token = token_.value;
  }
  const absl::StatusOr<Reply> reply = Send("auth/token/renew-self", token, Fields());
  const absl::MutexLock lock(&mu_);
  if (reply.ok() && token_.value == token) token_.renew_at = RenewalTime(*reply, now);
}

absl::StatusOr<Reply> Session::Send(const std::string& path, const std::string& token,
                                    const std::optional<Fields>& fields) {
  ASSIGN_OR_RETURN(const Http::Response response,
                   http_.Send(path, token, fields.has_value() ? RequestBody(*fields) : ""));
  std::vector<std::string> secrets = {token};
  for (const auto& [name, value] : fields.value_or(Fields())) {
    if (name != "role") secrets.push_back(value);
  }
  absl::StatusOr<Reply> reply = ParseReply(response.status, response.body, secrets);
  if (reply.ok()) return reply;
  return Error(reply.status().code(), reply.status().message());
}

absl::StatusOr<std::string> Session::ReadSecret() const {
  if (settings_.secret_file.empty()) return settings_.secret;
  const auto text = ReadFile(PosixFileSystem(), settings_.secret_file, KiB(64));
  std::string secret(absl::StripAsciiWhitespace(text.value_or("")));
  if (!secret.empty() && absl::c_all_of(secret, absl::ascii_isprint)) return secret;
  // An agent may be about to write it.
  return Error(absl::StatusCode::kUnavailable,
               absl::StrCat("cannot use the credentials in ", settings_.secret_file, ": ",
                            text.ok() ? "it must have one line of text" : text.status().message()));
}

absl::StatusOr<Session::Token> Session::CurrentToken() {
  if (settings_.login == Settings::Login::kToken) {
    ASSIGN_OR_RETURN(const std::string value, ReadSecret());
    const SteadyTime now = RealClock().SteadyNow();
    const absl::MutexLock lock(&mu_);
    if (token_.value != value) token_ = {value, now, now};
    return token_;
  }
  {
    const absl::MutexLock lock(&mu_);
    if (!token_.value.empty()) return token_;
  }
  return LogIn();
}

absl::StatusOr<Session::Token> Session::LogIn() {
  ASSIGN_OR_RETURN(const std::string secret, ReadSecret());
  const SteadyTime now = RealClock().SteadyNow();
  {
    const absl::MutexLock lock(&mu_);
    if (refusal_.secret != secret) refusal_ = {};
    if (!refusal_.status.ok() && now < refusal_.retry_at) return refusal_.status;
  }
  const bool approle = settings_.login == Settings::Login::kAppRole;
  Fields fields;
  fields[approle ? "role_id" : "role"] = settings_.role;
  fields[approle ? "secret_id" : "jwt"] = secret;
  ASSIGN_OR_RETURN(const Reply reply,
                   Send(absl::StrCat("auth/", settings_.auth_mount, "/login"), "", fields));
  const absl::MutexLock lock(&mu_);
  if (!reply.token.empty()) {
    refusal_ = {};
    token_ = {reply.token, now, RenewalTime(reply, now)};
    return token_;
  }
  refusal_.secret = secret;
  refusal_.pause = std::clamp(2 * refusal_.pause, absl::Seconds(1), kLoginPauseMax);
  refusal_.retry_at = now + (approle && reply.status == 400 ? kInvalidSecretPause : refusal_.pause);
  refusal_.status = Error(
      absl::StatusCode::kPermissionDenied,
      absl::StrCat("Vault refuses the login (", reply.error, "); check ",
                   approle ? "approle_id, approle_secret" : "kubernetes_role", " and auth_mount"));
  return refusal_.status;
}

}  // namespace ballast::s3::vault
