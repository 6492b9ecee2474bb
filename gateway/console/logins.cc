// SPDX-License-Identifier: Apache-2.0
#include "gateway/console/logins.h"

#include <cstddef>
#include <optional>
#include <utility>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "common/base/status_macros.h"
#include "common/env/clock.h"
#include "common/security/crypto.h"
#include "gateway/console/cookies.h"
#include "gateway/s3/api/ldap_login.h"
#include "gateway/s3/ldap/directory.h"
#include "gateway/s3/model/errors.h"
#include "gateway/s3/oidc/accounts.h"

namespace ballast::s3::console {
namespace {

constexpr ErrorCode kTooManyAttempts{"TooManyAttempts", 429};
constexpr Cookie kLoginCookie{"ballast_"};
constexpr size_t kTokenBytes = 32;
// A failed lookup takes as long as the client's retries, so it is not repeated for every request.
constexpr absl::Duration kLookUpPause = absl::Seconds(30);
constexpr absl::Duration kUnverifiedIdleMax = absl::Minutes(15);

std::string NewToken() { return absl::BytesToHexString(security::RandomBytes(kTokenBytes)); }

std::string CookieHash(const Request& request) {
  return security::Sha256(kLoginCookie.ValueIn(request));
}

absl::Status LoginEnded() { return MakeError(kLoginRequired, "log in with an access key"); }

bool IsLoginEnded(const absl::Status& status) {
  return ErrorOf(status).name == kLoginRequired.name;
}

// A store that cannot look up a key is not a reason to log out.
absl::Status AsLookUpError(const absl::Status& status) {
  const absl::Status error = ToS3(status);
  return absl::IsNotFound(status) || ErrorOf(error).http_status < 500 ? LoginEnded() : error;
}

absl::Status AsLoginError(const absl::Status& status, bool password_verified) {
  const S3Error error = ErrorOf(status);
  if (error.name == kSlowDown.name) return MakeError(kTooManyAttempts, status.message());
  if (error.name != kAccessDenied.name || password_verified) return status;
  return MakeError(kWrongKey, "the user name or the password is wrong");
}

}  // namespace

absl::StatusOr<Visitor> Logins::Verify(const Login& login) {
  if (login.access_key_id.empty()) return LoginEnded();
  const absl::StatusOr<client::AccessKey> key = rights_.FindKey(login.access_key_id);
  if (!key.ok()) return AsLookUpError(key.status());
  if (!security::SecretsEqual(security::Sha256(key->secret), login.secret_hash) ||
      login.key_created_unix_ms.value_or(key->created_unix_ms) != key->created_unix_ms) {
    return LoginEnded();
  }
  const absl::StatusOr<iam::Principal> principal =
      rights_.Identify(login.access_key_id, "", RealClock().WallNow());
  if (!principal.ok()) return AsLookUpError(principal.status());
  // A later user can have a key with the same id and secret.
  if (!login.last_principal.anonymous() && login.last_principal.id() != principal->id())
    return LoginEnded();
  // The console is needed to repair a damaged record.
  const absl::StatusOr<std::string> read = rights_.SessionEpoch();
  if (!read.ok() && !absl::IsDataLoss(read.status())) return AsLookUpError(read.status());
  const std::string epoch = read.value_or("damaged");
  if (login.session_epoch.value_or(epoch) != epoch) return LoginEnded();
  return Visitor{{.access_key_id = login.access_key_id,
                  .secret_hash = login.secret_hash,
                  .csrf = login.csrf,
                  .last_principal = *principal,
                  .used_at = RealClock().SteadyNow(),
                  .openid_name = login.openid_name,
                  .directory_name = login.directory_name,
                  .session_epoch = epoch,
                  .key_created_unix_ms = key->created_unix_ms},
                 key->secret,
                 *principal};
}

absl::Status Logins::CountAttempt(const Request& request, Response& response) {
  absl::Duration wait;
  {
    const absl::MutexLock lock(&mu_);
    wait = limiter_.Attempt(request.peer, RealClock().SteadyNow());
  }
  if (wait > absl::ZeroDuration()) {
    const auto seconds = absl::ToInt64Seconds(absl::Ceil(wait, absl::Seconds(1)));
    response.AddHeader("Retry-After", absl::StrCat(seconds));
    return MakeError(kTooManyAttempts,
                     absl::StrCat("too many failed logins; try again in ", seconds, " seconds"));
  }
  return absl::OkStatus();
}

void Logins::RefundAttempt(const Request& request) {
  const absl::MutexLock lock(&mu_);
  limiter_.Refund(request.peer);
}

absl::StatusOr<Visitor> Logins::LogIn(const std::string& access_key_id, const std::string& secret,
                                      const Request& request, Response& response) {
  RETURN_IF_ERROR(CountAttempt(request, response));
  absl::StatusOr<Visitor> visitor = Verify({access_key_id, security::Sha256(secret), NewToken()});
  if (IsLoginEnded(visitor.status())) {
    return MakeError(kWrongKey, "the access key or the secret key is wrong");
  }
  RefundAttempt(request);
  if (visitor.ok()) Keep(visitor->login, "", request, response);
  return visitor;
}

absl::StatusOr<Visitor> Logins::LogInAtDirectory(const std::string& name,
                                                 const std::string& password,
                                                 const Request& request, std::string& detail,
                                                 Response& response) {
  RETURN_IF_ERROR(CountAttempt(request, response));
  const absl::StatusOr<std::string> secret = rights_.SecretOf(name, "");
  const bool is_key = secret.ok() && security::SecretsEqual(*secret, password);
  // An outage of the directory must not use up the attempts that access keys need, so only a guess
  // at a key's secret stays counted meanwhile.
  if (!secret.ok() || is_key) RefundAttempt(request);
  if (is_key) return LogIn(name, password, request, response);
  if (!secret.ok() && !IsLoginEnded(AsLookUpError(secret.status()))) return ToS3(secret.status());

  const absl::StatusOr<LdapLogin> user = LogInWithLdap(rights_, request, name, password, detail);
  if (!user.ok()) {
    absl::Status error = AsLoginError(user.status(), !detail.empty());
    if (!secret.ok() && ErrorOf(error).name == kWrongKey.name)
      RETURN_IF_ERROR(CountAttempt(request, response));
    return error;
  }
  if (secret.ok()) RefundAttempt(request);
  oidc::Accounts accounts(rights_.directory().client());
  ASSIGN_OR_RETURN(const client::AccessKey key,
                   accounts.CreateLoginKey(user->principal.account, RealClock().WallNow(),
                                           LoginTable::kLifetime));
  Login login{key.id, security::Sha256(key.secret), NewToken()};
  login.directory_name = user->display_name.empty() ? name : user->display_name;
  absl::StatusOr<Visitor> visitor = Verify(login);
  if (visitor.ok()) Keep(visitor->login, "", request, response);
  return visitor;
}

absl::StatusOr<Visitor> Logins::Begin(const client::AccessKey& key, const std::string& openid_name,
                                      absl::string_view api_path, const Request& request,
                                      Response& response) {
  Login login{key.id, security::Sha256(key.secret), NewToken()};
  login.openid_name = openid_name;
  absl::StatusOr<Visitor> visitor = Verify(login);
  if (visitor.ok()) Keep(visitor->login, api_path, request, response);
  return visitor;
}

void Logins::Keep(const Login& login, absl::string_view api_path, const Request& request,
                  Response& response) {
  const std::string cookie = NewToken();
  kLoginCookie.Set(cookie, api_path, request, response);
  const absl::MutexLock lock(&mu_);
  table_.Remove(CookieHash(request));
  table_.Add(security::Sha256(cookie), login, RealClock().SteadyNow());
}

void Logins::LogOut(const Request& request, Response& response) {
  kLoginCookie.Set("", "", request, response);
  const absl::MutexLock lock(&mu_);
  table_.Remove(CookieHash(request));
}

absl::StatusOr<Visitor> Logins::Find(const Request& request, bool for_status) {
  const std::string hash = CookieHash(request);
  const SteadyTime now = RealClock().SteadyNow();
  std::optional<Login> login;
  {
    const absl::MutexLock lock(&mu_);
    login = table_.Find(hash, now);
  }
  if (!login.has_value()) return LoginEnded();
  const bool may_go_on = for_status && now - login->used_at < kUnverifiedIdleMax;
  absl::StatusOr<Visitor> visitor = Visitor{*login, "", login->last_principal, false};
  if (!may_go_on || now >= login->look_up_at) {
    absl::StatusOr<Visitor> verified = Verify(*login);
    if (verified.ok() || !may_go_on || IsLoginEnded(verified.status())) {
      visitor = std::move(verified);
    } else {
      visitor->login.look_up_at = RealClock().SteadyNow() + kLookUpPause;
    }
  }
  const absl::MutexLock lock(&mu_);
  if (visitor.ok()) {
    visitor->login.used_at = now;
    table_.Update(hash, visitor->login);
  } else if (IsLoginEnded(visitor.status())) {
    table_.Remove(hash);
  }
  return visitor;
}

}  // namespace ballast::s3::console
