// SPDX-License-Identifier: Apache-2.0
#include "s3/integrations/oidc/relying_party.h"

#include <initializer_list>
#include <vector>

#include "absl/algorithm/container.h"
#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/strip.h"
#include "catalog/protocol/uri_coding.h"
#include "common/base/log.h"
#include "common/base/printable.h"
#include "common/base/status_macros.h"
#include "common/security/crypto.h"

namespace ballast::s3::oidc {
namespace {

constexpr size_t kLoginSecretBytes = 32;
constexpr size_t kProviderErrorBytesMax = 200;

std::string FormValue(absl::string_view text) { return UriEncode(text, Slash::kEncoded); }

std::string EncodeForm(
    std::initializer_list<std::pair<absl::string_view, absl::string_view>> fields) {
  std::string form;
  for (const auto& [name, value] : fields) {
    absl::StrAppend(&form, form.empty() ? "" : "&", name, "=", FormValue(value));
  }
  return form;
}

std::string ScopeOf(const std::vector<std::string>& scopes) {
  if (scopes.empty()) return "openid profile email";
  return absl::StrCat(absl::c_linear_search(scopes, "openid") ? "" : "openid ",
                      absl::StrJoin(scopes, " "));
}

}  // namespace

LoginSecrets LoginSecrets::Draw() {
  const auto draw = [] {
    return absl::WebSafeBase64Escape(security::RandomBytes(kLoginSecretBytes));
  };
  return {draw(), draw(), draw()};
}

std::string DescribeProviderError(absl::string_view error, absl::string_view description) {
  const std::string text =
      description.empty() ? std::string(error) : absl::StrCat(error, " (", description, ")");
  return PrintableText(text.substr(0, kProviderErrorBytesMax));
}

absl::StatusOr<Json> RelyingParty::Ask(const Provider& provider, absl::string_view endpoint,
                                       const FetchRequest& request) const {
  if (request.url.empty())
    return ProviderFailed(provider, absl::StrCat("the discovery document has no ", endpoint));
  const absl::StatusOr<FetchResponse> response = fetch_(request);
  if (!response.ok()) {
    return ProviderFailed(
        provider, absl::StrCat("cannot reach the ", endpoint, ": ", response.status().message()));
  }
  Json body = ParseObject(response->body);
  if (response->status == 200 && body.is_object()) return body;
  const std::string error = TextOf(body, "error");
  return ProviderFailed(
      provider, absl::StrCat("the ", endpoint, " responded with HTTP status ", response->status,
                             body.is_null() ? " and no JSON" : "", error.empty() ? "" : ": ",
                             DescribeProviderError(error, TextOf(body, "error_description"))));
}

absl::StatusOr<Json> RelyingParty::Verify(const Provider& provider, const Token& token,
                                          absl::string_view access_token,
                                          const std::string& nonce) {
  ASSIGN_OR_RETURN(std::shared_ptr<const Metadata> metadata, discovery_.Get(provider));
  if (!metadata->keys.Verifies(token)) {
    const std::shared_ptr<const Metadata> stale = metadata;
    ASSIGN_OR_RETURN(metadata, discovery_.Get(provider, stale.get()));
    if (metadata == stale || !metadata->keys.Verifies(token))
      return InvalidToken("is not signed by a key of the provider");
  }
  const bool has_other_name =
      !provider.issuer.empty() && TextOf(token.claims, "iss") == provider.issuer;
  const std::string& issuer = has_other_name ? provider.issuer : metadata->issuer;
  RETURN_IF_ERROR(CheckClaims(token, {issuer, provider.client_id, nonce}, clock_.WallNow()));
  Json claims = token.claims;
  if (!provider.claim_userinfo) return claims;

  if (access_token.empty() || !absl::c_all_of(access_token, absl::ascii_isgraph))
    return InvalidToken("must come with an access token, because claims are read from userinfo");
  ASSIGN_OR_RETURN(const Json userinfo, Ask(provider, "userinfo endpoint",
                                            {metadata->userinfo_endpoint, provider.certificates,
                                             absl::StrCat("Bearer ", access_token)}));
  if (TextOf(userinfo, "sub") != TextOf(claims, "sub"))
    return InvalidToken("and the access token have different subjects");
  claims.insert(userinfo.begin(), userinfo.end());  // the signed claims take precedence
  return claims;
}

absl::StatusOr<std::string> RelyingParty::LoginUrl(const Provider& provider,
                                                   const LoginSecrets& secrets, bool all_scopes) {
  ASSIGN_OR_RETURN(const auto metadata, discovery_.Get(provider));
  const std::string& endpoint = metadata->authorization_endpoint;
  if (endpoint.empty())
    return ProviderFailed(provider, "the discovery document has no authorization endpoint");
  return absl::StrCat(
      endpoint, absl::StrContains(endpoint, '?') ? "&" : "?",
      EncodeForm({{"response_type", "code"},
                  {"client_id", provider.client_id},
                  {"redirect_uri", provider.redirect_uri},
                  {"scope", ScopeOf(all_scopes && provider.scopes.empty() ? metadata->scopes
                                                                          : provider.scopes)},
                  {"state", secrets.state},
                  {"nonce", secrets.nonce},
                  {"code_challenge", absl::WebSafeBase64Escape(security::Sha256(secrets.verifier))},
                  {"code_challenge_method", "S256"}}));
}

absl::StatusOr<Json> RelyingParty::FinishLogin(const Provider& provider,
                                               const LoginSecrets& secrets, absl::string_view code,
                                               absl::string_view issuer) {
  ASSIGN_OR_RETURN(const auto metadata, discovery_.Get(provider));
  // RFC 9207: one provider must not get the code of another.
  if (!issuer.empty() && issuer != metadata->issuer && issuer != provider.issuer)
    return ProviderFailed(provider, "the login returned from another issuer");
  FetchRequest request{metadata->token_endpoint, provider.certificates};
  request.form = EncodeForm({{"grant_type", "authorization_code"},
                             {"code", code},
                             {"redirect_uri", provider.redirect_uri},
                             {"code_verifier", secrets.verifier}});
  const std::string id = FormValue(provider.client_id);
  const std::string secret = FormValue(provider.client_secret);
  if (!secret.empty() && !metadata->secret_in_form) {
    request.authorization = "Basic " + absl::Base64Escape(absl::StrCat(id, ":", secret));
  } else {
    absl::StrAppend(&request.form, "&client_id=", id,
                    secret.empty() ? "" : "&client_secret=", secret);
  }
  ASSIGN_OR_RETURN(const Json tokens, Ask(provider, "token endpoint", request));
  const std::string id_token = TextOf(tokens, "id_token");
  if (id_token.empty()) return ProviderFailed(provider, "the token endpoint returned no ID token");
  ASSIGN_OR_RETURN(const Token token, Token::Parse(id_token));
  return Verify(provider, token, TextOf(tokens, "access_token"), secrets.nonce);
}

namespace {

absl::StatusOr<std::string> FetchDocument(const Fetcher& fetch, const Provider& provider,
                                          const std::string& url, absl::string_view what) {
  absl::StatusOr<FetchResponse> response = fetch(
      {.url = url, .certificates = provider.certificates, .pod_directory = provider.pod_directory});
  if (response.ok() && response->status == 200) return std::move(response->body);
  if (response.ok() && response->status == 403 && !provider.pod_directory.empty()) {
    return absl::UnavailableError(
        "the store's service account needs the ClusterRole "
        "system:service-account-issuer-discovery");
  }
  return absl::UnavailableError(absl::StrCat("cannot fetch the ", what, ": ",
                                             response.ok()
                                                 ? absl::StrCat("HTTP status ", response->status)
                                                 : std::string(response.status().message())));
}

std::string EndpointOf(const Json& document, const char* name) {
  const std::string url = TextOf(document, name);
  return IsHttpUrl(url) ? url : "";
}

// The jwks_uri of Kubernetes is meant for outsiders: pods may be unable to reach it, and it must not
// get their token.
std::string KeySetUrl(const Provider& provider, const Json& document) {
  if (provider.pod_directory.empty()) return EndpointOf(document, "jwks_uri");
  return absl::StrCat(absl::StripSuffix(provider.config_url, kDiscoveryPath), "/openid/v1/jwks");
}

}  // namespace

absl::Status ProviderFailed(const Provider& provider, absl::string_view problem) {
  return MakeError(kProviderFailed,
                   absl::StrCat("OpenID provider '", provider.name, "': ", problem));
}

absl::StatusOr<Metadata> Discovery::Load(const Provider& provider) const {
  Metadata metadata{provider.issuer, {}};
  std::string jwks = provider.jwks;
  if (!provider.config_url.empty()) {
    ASSIGN_OR_RETURN(const std::string text,
                     FetchDocument(fetch_, provider, provider.config_url, "discovery document"));
    const Json document = ParseObject(text);
    metadata.issuer = TextOf(document, "issuer");
    const std::string jwks_uri = KeySetUrl(provider, document);
    if (metadata.issuer.empty() || jwks_uri.empty()) {
      return absl::UnavailableError(
          "the discovery document has no issuer or jwks_uri; its URL usually ends with "
          "/.well-known/openid-configuration");
    }
    metadata.authorization_endpoint = EndpointOf(document, "authorization_endpoint");
    metadata.token_endpoint = EndpointOf(document, "token_endpoint");
    metadata.userinfo_endpoint = EndpointOf(document, "userinfo_endpoint");
    metadata.scopes = ValuesOf(Member(document, "scopes_supported"));
    const auto methods = ValuesOf(Member(document, "token_endpoint_auth_methods_supported"));
    metadata.secret_in_form = absl::c_linear_search(methods, "client_secret_post") &&
                              !absl::c_linear_search(methods, "client_secret_basic");
    ASSIGN_OR_RETURN(jwks, FetchDocument(fetch_, provider, jwks_uri, "key set"));
  }
  ASSIGN_OR_RETURN(metadata.keys, KeySet::Parse(jwks));
  return metadata;
}

absl::StatusOr<std::shared_ptr<const Metadata>> Discovery::Get(const Provider& provider,
                                                               const Metadata* stale) {
  std::shared_ptr<Entry> entry;
  const auto result = [&]() -> absl::StatusOr<std::shared_ptr<const Metadata>> {
    // A key that is missing while the provider is down may be valid, so the outage is the error.
    if (entry->metadata != nullptr && (entry->error.ok() || entry->metadata.get() != stale))
      return entry->metadata;
    return ProviderFailed(provider, entry->error.ok() ? "no response yet" : entry->error.message());
  };
  {
    const absl::MutexLock lock(&mu_);
    if (entries_.size() > 2 * kProvidersMax) entries_.clear();  // of removed providers
    std::shared_ptr<Entry>& slot = entries_[provider.name];
    if (slot == nullptr || slot->provider != provider)
      slot = std::make_shared<Entry>(Entry{provider});
    entry = slot;
    const SteadyTime now = clock_.SteadyNow();
    const absl::Duration age = now - entry->fetched_at;
    if (age >= kUsableFor) entry->metadata = nullptr;
    const bool needed = entry->metadata == nullptr || entry->metadata.get() == stale;
    if (entry->fetching && needed && entry->error.ok() && waiters_ < kWaitersMax) {
      ++waiters_;
      while (entry->fetching) fetched_.Wait(&mu_);
      --waiters_;
      return result();
    }
    if (entry->fetching || now < entry->next_fetch_at || (!needed && age < kRefreshAfter))
      return result();
    entry->fetching = true;
  }
  absl::StatusOr<Metadata> loaded = Load(provider);
  if (!loaded.ok()) {
    LogWarning("openid.provider_failed", {{"provider", provider.name},
                                          {"url", provider.config_url},
                                          {"error", loaded.status().message()}});
  }
  const absl::MutexLock lock(&mu_);
  entry->fetching = false;
  entry->error = loaded.status();
  entry->next_fetch_at = clock_.SteadyNow() + kPause;
  if (loaded.ok()) {
    entry->metadata = std::make_shared<const Metadata>(*std::move(loaded));
    entry->fetched_at = clock_.SteadyNow();
  }
  fetched_.SignalAll();
  return result();
}

}  // namespace ballast::s3::oidc
