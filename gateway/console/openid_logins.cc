// SPDX-License-Identifier: Apache-2.0
#include "gateway/console/openid_logins.h"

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
#include "common/base/log.h"
#include "common/base/printable.h"
#include "common/base/status_macros.h"
#include "common/env/clock.h"
#include "common/security/crypto.h"
#include "gateway/console/cookies.h"
#include "gateway/console/json_messages.h"
#include "gateway/s3/api/sts.h"
#include "gateway/s3/model/errors.h"
#include "gateway/s3/model/target.h"
#include "gateway/s3/oidc/accounts.h"
#include "gateway/s3/oidc/providers.h"

namespace ballast::s3::console {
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
    admitted.Update(AuthorizeWebIdentity(principal, request, RealClock().WallNow()));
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
