// SPDX-License-Identifier: Apache-2.0
#include "s3/config/openid_settings.h"

#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "catalog/config/minio_config.h"
#include "client/health/cluster_nodes.h"
#include "common/base/log.h"
#include "common/base/printable.h"
#include "common/base/status_macros.h"
#include "s3/integrations/oidc/fetch.h"
#include "s3/integrations/oidc/provider_store.h"

namespace ballast::s3 {
namespace {

constexpr absl::string_view kOpenIdPrefix = "MINIO_IDENTITY_OPENID_";
constexpr char kConsoleUrlVariable[] = "MINIO_BROWSER_REDIRECT_URL";
constexpr char kUnnamedProvider[] = "default";
constexpr absl::Duration kWithdrawalRetryInterval = absl::Seconds(2);

// The settings of one provider: the variables that end with the same suffix.
class ProviderVariables {
 public:
  ProviderVariables(const std::map<std::string, std::string>& variables, std::string suffix,
                    std::set<std::string>& understood)
      : variables_(variables), suffix_(std::move(suffix)), understood_(understood) {}

  std::string NameOf(absl::string_view setting) const {
    return absl::StrCat(kOpenIdPrefix, setting, suffix_);
  }
  std::string Text(absl::string_view setting) { return Variable(NameOf(setting)); }
  std::string Variable(const std::string& name) {
    const auto found = variables_.find(name);
    if (found == variables_.end()) return "";
    understood_.insert(name);
    return std::string(absl::StripAsciiWhitespace(found->second));
  }
  absl::StatusOr<bool> Switch(absl::string_view setting, bool fallback) {
    const std::string value = Text(setting);
    if (value.empty()) return fallback;
    if (const std::optional<bool> on = config::ParseSwitch(value)) return *on;
    return Error(setting, "must be on or off");
  }
  absl::Status Error(absl::string_view setting, absl::string_view problem) const {
    return absl::InvalidArgumentError(absl::StrCat(PrintableText(NameOf(setting)), " ", problem));
  }

 private:
  const std::map<std::string, std::string>& variables_;
  const std::string suffix_;
  std::set<std::string>& understood_;
};

// Returns a provider without a URL if it is turned off.
absl::StatusOr<oidc::Provider> ReadProvider(ProviderVariables& given) {
  oidc::Provider provider;
  provider.config_url = given.Text("CONFIG_URL");
  provider.issuer = given.Text("ISSUER");
  provider.client_id = given.Text("CLIENT_ID");
  provider.client_secret = given.Text("CLIENT_SECRET");
  provider.display_name = given.Text("DISPLAY_NAME");
  provider.scopes = oidc::SplitList(given.Text("SCOPES"), ", ");
  provider.role_policies = oidc::SplitList(given.Text("ROLE_POLICY"), ",");
  provider.redirect_uri = given.Text("REDIRECT_URI");
  const std::string claim_prefix = given.Text("CLAIM_PREFIX");
  const std::string claim = given.Text("CLAIM_NAME");
  given.Text("COMMENT");
  ASSIGN_OR_RETURN(provider.claim_userinfo, given.Switch("CLAIM_USERINFO", false));
  ASSIGN_OR_RETURN(const bool enabled, given.Switch("ENABLE", !provider.config_url.empty()));
  if (!enabled) return oidc::Provider();

  if (!oidc::IsHttpUrl(provider.config_url))
    return given.Error("CONFIG_URL", "must be the http or https URL of a discovery document");
  if (provider.client_id.empty()) return given.Error("CLIENT_ID", "is missing");
  // MinIO's variable has no conditions, so it stands for the waiver.
  provider.any_subject = !provider.role_policies.empty();
  if (!provider.any_subject) {
    provider.policy_claim = claim_prefix + (claim.empty() ? oidc::kDefaultPolicyClaim : claim);
  } else if (!claim.empty() && claim != oidc::kDefaultPolicyClaim) {
    return given.Error("CLAIM_NAME", "cannot be combined with ROLE_POLICY");
  }
  if (provider.redirect_uri.empty()) {
    const std::string console = given.Variable(kConsoleUrlVariable);
    if (console.empty()) return provider;
    provider.redirect_uri = absl::StrCat(absl::StripSuffix(console, "/"), oidc::kCallbackPath);
    if (!oidc::IsRedirectUri(provider.redirect_uri)) {
      return absl::InvalidArgumentError(
          absl::StrCat(kConsoleUrlVariable, " must be the console's http or https URL"));
    }
  } else if (!oidc::IsRedirectUri(provider.redirect_uri)) {
    return given.Error("REDIRECT_URI", "must be the console's URL followed by /oauth_callback");
  }
  return provider;
}

// The suffixes, such as "" and "_KEYCLOAK", that have a URL or a switch.
std::set<std::string> ProviderSuffixes(const std::map<std::string, std::string>& variables) {
  std::set<std::string> suffixes;
  for (const auto& variable : variables) {
    absl::string_view rest = variable.first;
    if (absl::ConsumePrefix(&rest, kOpenIdPrefix) &&
        (absl::ConsumePrefix(&rest, "CONFIG_URL") || absl::ConsumePrefix(&rest, "ENABLE")) &&
        (rest.empty() || rest[0] == '_')) {
      suffixes.emplace(rest);
    }
  }
  return suffixes;
}

constexpr char kKubernetesProvider[] = "kubernetes";

absl::Status WrongServiceAccounts(absl::string_view problem) {
  return absl::InvalidArgumentError(absl::StrCat("--service-accounts: ", problem));
}

}  // namespace

absl::StatusOr<OpenIdSettings> ReadOpenIdSettings(
    const std::map<std::string, std::string>& variables) {
  OpenIdSettings settings;
  std::map<std::string, oidc::Provider> providers;
  for (const std::string& suffix : ProviderSuffixes(variables)) {
    ProviderVariables given(variables, suffix, settings.understood);
    ASSIGN_OR_RETURN(oidc::Provider provider, ReadProvider(given));
    if (provider.config_url.empty()) continue;
    provider.name = suffix.empty() ? kUnnamedProvider : suffix.substr(1);
    if (const absl::Status valid = oidc::ValidateProvider(provider); !valid.ok())
      return given.Error("*", absl::StrCat("is invalid: ", valid.message()));
    if (provider.any_subject) {
      settings.warnings.push_back(absl::StrCat(
          given.NameOf("ROLE_POLICY"),
          " applies to everybody who gets a token for this client id; to limit it, use "
          "'ballast openid add --require' instead"));
    }
    if (provider.redirect_uri.empty()) {
      settings.warnings.push_back(absl::StrCat("the console offers no login at OpenID provider '",
                                               provider.name, "' until ", kConsoleUrlVariable,
                                               " or ", given.NameOf("REDIRECT_URI"), " is set"));
    }
    if (!providers.emplace(provider.name, provider).second)
      return given.Error("CONFIG_URL", "has the name of the provider without a suffix");
  }
  if (providers.size() > oidc::kProvidersMax) {
    return absl::InvalidArgumentError(
        absl::StrCat(kOpenIdPrefix, "* describes more than ", oidc::kProvidersMax, " providers"));
  }
  for (auto& entry : providers) settings.providers.push_back(std::move(entry.second));
  return settings;
}

bool HasLeftCluster(const v1::ListNodesResponse& cluster, const std::string& node) {
  uint32_t id = 0;
  if (!absl::SimpleAtoi(node, &id)) return false;
  const v1::Node* const listed = client::FindNode(cluster, id);
  return listed == nullptr || listed->state() == v1::NODE_STATE_REMOVED ||
         absl::c_any_of(cluster.principals(), [listed](const v1::Principal& principal) {
           return principal.revoked() && principal.id() == listed->principal_id();
         });
}

namespace {

// For `node` and those that have left the cluster. Returns whether that removed the provider.
absl::StatusOr<bool> WithdrawProvider(const std::string& name, const std::string& node,
                                      client::Client& client) {
  oidc::ProviderStore store(client);
  ASSIGN_OR_RETURN(bool removed, store.Withdraw(name, node));
  const absl::StatusOr<oidc::StoredProvider> stored = store.Read(name);
  if (absl::IsNotFound(stored.status())) return removed;
  RETURN_IF_ERROR(stored.status());
  if (stored->nodes.empty()) return removed;
  ASSIGN_OR_RETURN(const auto cluster,
                   client.controller().Call<v1::ListNodesResponse>(v1::ListNodesRequest()));
  for (const std::string& other : stored->nodes) {
    if (!HasLeftCluster(cluster, other)) continue;
    ASSIGN_OR_RETURN(removed, store.Withdraw(name, other));
  }
  return removed;
}

absl::Status WithdrawOthers(const OpenIdSettings& settings, const std::string& node,
                            client::Client& client) {
  ASSIGN_OR_RETURN(const std::vector<std::string> stored, oidc::ProviderStore(client).Names());
  absl::Status first;
  for (const std::string& name : stored) {
    if (absl::c_any_of(settings.providers,
                       [&](const oidc::Provider& provider) { return provider.name == name; })) {
      continue;
    }
    const absl::StatusOr<bool> removed = WithdrawProvider(name, node, client);
    first.Update(removed.status());
    if (removed.value_or(false)) LogWarning("openid.provider_removed", {{"provider", name}});
  }
  return first;
}

}  // namespace

absl::Status ApplyOpenIdSettings(const OpenIdSettings& settings, const std::string& node,
                                 client::Client& client, std::unique_ptr<PeriodicJob>& retry) {
  retry.reset();
  oidc::ProviderStore store(client);
  // A store that is full, or has a damaged record, must still start.
  if (const absl::Status status = WithdrawOthers(settings, node, client); !status.ok()) {
    LogError("openid.providers_not_checked", {{"error", status.message()}});
    retry = std::make_unique<PeriodicJob>();
    retry->Start({.name = "openid_withdrawal",
                  .interval = kWithdrawalRetryInterval,
                  .first_delay = kWithdrawalRetryInterval,
                  .remedy = "a provider may still grant access; see 'ballast openid list'"},
                 [settings, node, &client]() -> JobResult {
                   const absl::Status result = WithdrawOthers(settings, node, client);
                   if (!result.ok()) return result;
                   return {result, absl::InfiniteDuration()};
                 });
  }
  for (const oidc::Provider& provider : settings.providers) {
    const absl::Status status = store.Declare(provider, node);
    if (!absl::IsAlreadyExists(status)) {
      RETURN_IF_ERROR(status);
    } else {
      LogWarning("openid.variables_ignored",
                 {{"provider", provider.name}, {"reason", status.message()}});
    }
  }
  return absl::OkStatus();
}

void ServiceAccountFlags::AddTo(FlagSet& flags) {
  flags
      .Texts("--service-accounts", &rules,
             "Kubernetes service accounts whose pods get S3 credentials: NAMESPACE/NAME=POLICY,... "
             "with * and ?, separated by semicolons")
      .String("--service-account-audience", &audience, "The audience that their tokens must have")
      .String("--service-account-dir", &directory,
              "Directory with this pod's token and ca.crt, for reading the API server's keys");
}

absl::Status ServiceAccountFlags::AddProvider(absl::string_view host, absl::string_view port,
                                              OpenIdSettings& settings) const {
  absl::StatusOr<oidc::ServiceAccountRules> parsed = oidc::ParseServiceAccountRules(rules);
  if (!parsed.ok()) return WrongServiceAccounts(parsed.status().message());
  if (parsed->empty()) return absl::OkStatus();
  if (audience.empty()) return WrongServiceAccounts("--service-account-audience is empty");
  if (host.empty() || port.empty()) {
    return WrongServiceAccounts(
        "KUBERNETES_SERVICE_HOST or KUBERNETES_SERVICE_PORT is not set; outside a pod, use "
        "'ballast openid add'");
  }
  if (const auto credentials = oidc::ReadPodCredentials(directory); !credentials.ok())
    return WrongServiceAccounts(credentials.status().message());

  const bool ipv6 = absl::StrContains(host, ':');
  oidc::Provider provider{.name = kKubernetesProvider,
                          .config_url = absl::StrCat("https://", ipv6 ? "[" : "", host,
                                                     ipv6 ? "]:" : ":", port, oidc::kDiscoveryPath),
                          .client_id = audience,
                          .service_accounts = *std::move(parsed),
                          .pod_directory = directory};
  if (const absl::Status valid = oidc::ValidateProvider(provider); !valid.ok())
    return WrongServiceAccounts(valid.message());
  const auto next = absl::c_find_if(settings.providers, [](const oidc::Provider& one) {
    return one.name >= kKubernetesProvider;
  });
  if (next != settings.providers.end() && next->name == kKubernetesProvider)
    return WrongServiceAccounts("MINIO_IDENTITY_OPENID_*_kubernetes needs another suffix");
  settings.providers.insert(next, std::move(provider));
  return absl::OkStatus();
}

}  // namespace ballast::s3
