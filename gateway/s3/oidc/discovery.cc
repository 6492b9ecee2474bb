// SPDX-License-Identifier: Apache-2.0
#include "gateway/s3/oidc/discovery.h"

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "common/base/log.h"
#include "common/base/status_macros.h"

namespace ballast::s3::oidc {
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
