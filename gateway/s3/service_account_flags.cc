// SPDX-License-Identifier: Apache-2.0
#include "gateway/s3/service_account_flags.h"

#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "gateway/s3/oidc/fetch.h"
#include "gateway/s3/oidc/service_accounts.h"

namespace ballast::s3 {
namespace {

constexpr char kKubernetesProvider[] = "kubernetes";

absl::Status WrongServiceAccounts(absl::string_view problem) {
  return absl::InvalidArgumentError(absl::StrCat("--service-accounts: ", problem));
}

}  // namespace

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
