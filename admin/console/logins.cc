// SPDX-License-Identifier: Apache-2.0
#include "admin/console/logins.h"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <utility>
#include <vector>

#include "absl/strings/escaping.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "admin/console/routes.h"
#include "catalog/protocol/errors.h"
#include "catalog/protocol/target.h"
#include "common/base/log.h"
#include "common/base/printable.h"
#include "common/base/status_macros.h"
#include "common/env/clock.h"
#include "common/security/crypto.h"
#include "s3/api/access/sts.h"
#include "s3/integrations/ldap/directory.h"
#include "s3/integrations/oidc/accounts.h"
#include "s3/integrations/oidc/providers.h"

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

absl::StatusOr<Visitor> Logins::Verify(Login login) {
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
  login.last_principal = *principal;
  login.used_at = RealClock().SteadyNow();
  login.look_up_at = {};
  login.session_epoch = epoch;
  login.key_created_unix_ms = key->created_unix_ms;
  return Visitor{std::move(login), key->secret, *principal};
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
  absl::StatusOr<Visitor> visitor =
      Open({access_key_id, security::Sha256(secret), NewToken()}, "", request, response);
  if (IsLoginEnded(visitor.status())) {
    return MakeError(kWrongKey, "the access key or the secret key is wrong");
  }
  RefundAttempt(request);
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
  return Open(login, "", request, response);
}

absl::StatusOr<Visitor> Logins::Begin(const client::AccessKey& key, const std::string& openid_name,
                                      absl::string_view api_path, const Request& request,
                                      Response& response) {
  Login login{key.id, security::Sha256(key.secret), NewToken()};
  login.openid_name = openid_name;
  return Open(login, api_path, request, response);
}

absl::StatusOr<Visitor> Logins::Open(const Login& login, absl::string_view api_path,
                                     const Request& request, Response& response) {
  ASSIGN_OR_RETURN(Visitor visitor, Verify(login));
  const std::string cookie = NewToken();
  kLoginCookie.Set(cookie, api_path, request, response);
  const absl::MutexLock lock(&mu_);
  table_.Remove(CookieHash(request));
  table_.Add(security::Sha256(cookie), visitor.login, RealClock().SteadyNow());
  return visitor;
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

namespace {

// Lax, because the browser must send it when it comes from the provider's site.
constexpr Cookie kAttemptCookie{"ballast_openid_", "Lax", 15 * 60};
// The reason is not in the URL, where any link could put its own text on the login page.
constexpr Cookie kFailureCookie{"ballast_openid_error_", "Strict", 60};
constexpr size_t kFailureBytesMax = 1024;

struct LoginAttempt {
  std::string provider;
  oidc::LoginSecrets secrets;
};

std::string SealCookie(const std::string& key, const Cookie& cookie, absl::string_view text) {
  const int64_t expires = absl::ToUnixSeconds(RealClock().WallNow()) + cookie.lifetime_s;
  return absl::WebSafeBase64Escape(
      security::Seal(key, cookie.prefix, absl::StrCat(expires, " ", text)));
}

// Empty if it is missing, has expired, or is not this process's.
std::string OpenCookie(const std::string& key, const Cookie& cookie, const Request& request) {
  std::string sealed;
  if (!absl::WebSafeBase64Unescape(cookie.ValueIn(request), &sealed)) return "";
  const std::string plain = security::Unseal(key, cookie.prefix, sealed).value_or("");
  const std::pair<std::string, std::string> parts = absl::StrSplit(plain, absl::MaxSplits(' ', 1));
  int64_t expires = 0;
  return absl::SimpleAtoi(parts.first, &expires) &&
                 absl::ToUnixSeconds(RealClock().WallNow()) < expires
             ? parts.second
             : "";
}

absl::StatusOr<LoginAttempt> AttemptOf(const std::string& key, const Request& request,
                                       absl::string_view state) {
  const std::vector<std::string> parts =
      absl::StrSplit(OpenCookie(key, kAttemptCookie, request), ' ');
  if (parts.size() != 4 || !security::SecretsEqual(parts[1], state)) {
    return MakeError(kAccessDenied,
                     "the login has expired, or was started in another tab, at another address or "
                     "on another server; try again");
  }
  return LoginAttempt{parts[0], {parts[1], parts[2], parts[3]}};
}

absl::StatusOr<oidc::ProviderPtr> FindLoginProvider(Rights& rights, const std::string& name) {
  const absl::StatusOr<oidc::ProviderPtr> provider = rights.providers().Find(name);
  RETURN_IF_ERROR(provider.ok() ? absl::OkStatus() : ToS3(provider.status()));
  if (*provider == nullptr || (*provider)->settings.redirect_uri.empty())
    return MakeError(kInvalidRequest, "the console has no such OpenID provider");
  return provider;
}

// The console's URL without a final slash.
absl::string_view ConsoleUrlOf(const oidc::Provider& provider) {
  return absl::StripSuffix(provider.redirect_uri, oidc::kCallbackPath);
}

// The path at which the browser finds `route`.
std::string BrowserPath(const oidc::Provider& provider, absl::string_view route) {
  const std::string url = absl::StrCat(ConsoleUrlOf(provider), route);
  return url.substr(url.find('/', url.find("//") + 2));
}

// A refused login updates an existing user too, so that the user's keys lose their rights.
absl::StatusOr<oidc::Identity> AdmitSubject(const Request& request, const oidc::Provider& provider,
                                            const oidc::Json& claims, Rights& rights,
                                            oidc::Accounts& accounts) {
  const absl::StatusOr<oidc::Identity> claimed = oidc::IdentityOf(provider, claims);
  oidc::Identity identity = claimed.value_or(oidc::Identity{oidc::TextOf(claims, "sub")});
  absl::Status admitted = claimed.status();
  if (admitted.ok()) {
    ASSIGN_OR_RETURN(const iam::Principal principal,
                     rights.IdentifySubject(provider.name, identity));
    admitted = oidc::KeepKnownNames(provider, principal, identity);
    admitted.Update(
        AuthorizeLogin(kAssumeRoleWithWebIdentity, principal, request, RealClock().WallNow()));
  }
  RETURN_IF_ERROR(
      accounts.Update(provider.name, identity,
                      admitted.ok() ? std::optional(RealClock().WallNow()) : std::nullopt));
  rights.Forget();
  RETURN_IF_ERROR(admitted);
  return identity;
}

}  // namespace

OpenIdLogins::OpenIdLogins(Logins& logins, Rights& rights, client::Client& client)
    : logins_(logins),
      rights_(rights),
      client_(client),
      cookie_key_(security::RandomBytes(security::kSealingKeyBytes)) {}

absl::Status OpenIdLogins::SendProviders(const Request& request, Response& response) {
  const auto providers = rights_.providers().List();
  if (!providers.ok()) return ToS3(providers.status());
  nlohmann::json body = {{"providers", nlohmann::json::array()}};
  for (const oidc::ProviderPtr& stored : *providers) {
    const oidc::Provider& provider = stored->settings;
    if (provider.redirect_uri.empty()) continue;
    body["providers"].push_back({{"name", provider.name},
                                 {"display_name", provider.display_name},
                                 {"console_url", absl::StrCat(ConsoleUrlOf(provider), "/")}});
  }
  if (const std::string failure = OpenCookie(cookie_key_, kFailureCookie, request);
      !failure.empty())
    body["error"] = failure;
  return SendJson(body, response);
}

absl::Status OpenIdLogins::Start(const Request& request, Response& response) {
  ASSIGN_OR_RETURN(const nlohmann::json body, ReadJsonObject(request));
  ASSIGN_OR_RETURN(const std::string name, StringField(body, "provider"));
  ASSIGN_OR_RETURN(const oidc::ProviderPtr provider, FindLoginProvider(rights_, name));
  const auto secrets = oidc::LoginSecrets::Draw();
  ASSIGN_OR_RETURN(const std::string url,
                   rights_.providers().party().LoginUrl(provider->settings, secrets,
                                                        /*all_scopes=*/!provider->nodes.empty()));
  const std::string attempt =
      absl::StrJoin({name, secrets.state, secrets.nonce, secrets.verifier}, " ");
  kAttemptCookie.Set(SealCookie(cookie_key_, kAttemptCookie, attempt),
                     BrowserPath(provider->settings, oidc::kCallbackPath), request, response);
  return SendJson({{"url", url}}, response);
}

absl::StatusOr<Visitor> OpenIdLogins::Redeem(const Request& request, std::string& detail,
                                             Response& response) {
  ASSIGN_OR_RETURN(const Query query, ParseQuery(SplitTarget(request.target).query));
  ASSIGN_OR_RETURN(const LoginAttempt attempt, AttemptOf(cookie_key_, request, query.Get("state")));
  detail = "provider " + attempt.provider;
  ASSIGN_OR_RETURN(const oidc::ProviderPtr stored, FindLoginProvider(rights_, attempt.provider));
  const oidc::Provider& provider = stored->settings;
  kAttemptCookie.Set("", BrowserPath(provider, oidc::kCallbackPath), request, response);
  if (query.Get("code").empty()) {
    return oidc::ProviderFailed(
        provider, "the login ended with " + oidc::DescribeProviderError(
                                                query.Has("error") ? query.Get("error") : "no code",
                                                query.Get("error_description")));
  }
  ASSIGN_OR_RETURN(const oidc::Json claims,
                   rights_.providers().party().FinishLogin(provider, attempt.secrets,
                                                           query.Get("code"), query.Get("iss")));
  detail = oidc::DescribeSubject(provider.name, oidc::TextOf(claims, "sub"));
  oidc::Accounts accounts(client_);
  ASSIGN_OR_RETURN(const oidc::Identity identity,
                   AdmitSubject(request, provider, claims, rights_, accounts));
  ASSIGN_OR_RETURN(const client::AccessKey key,
                   accounts.CreateLoginKey(oidc::AccountOf(provider.name, identity.subject),
                                           RealClock().WallNow(), LoginTable::kLifetime));
  return logins_.Begin(key, oidc::DisplayNameOf(identity), BrowserPath(provider, "/api"), request,
                       response);
}

absl::StatusOr<Visitor> OpenIdLogins::Finish(const Request& request, std::string& detail,
                                             Response& response) {
  absl::StatusOr<Visitor> visitor = Redeem(request, detail, response);
  std::string failure;
  if (!visitor.ok()) {
    failure = PrintableText(visitor.status().message().substr(0, kFailureBytesMax));
    // Anybody can send a request that belongs to no login.
    if (!detail.empty()) LogWarning("openid.login_failed", {{"login", detail}, {"error", failure}});
    failure = SealCookie(cookie_key_, kFailureCookie, failure);
  }
  kFailureCookie.Set(failure, "", request, response);
  response.AddHeader("Cache-Control", "no-store");
  response.AddHeader("Location", visitor.ok() ? "./" : "./?login=failed");
  response.Send(303).IgnoreError();
  return visitor;
}

void OpenIdLogins::End(const Login& login) {
  // If this fails, the key expires. Its secret never left the store.
  if (login.owns_key()) oidc::Accounts(client_).RemoveLoginKey(login.access_key_id).IgnoreError();
}

}  // namespace ballast::s3::console
