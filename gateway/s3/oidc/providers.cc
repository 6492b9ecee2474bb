// SPDX-License-Identifier: Apache-2.0
#include "gateway/s3/oidc/providers.h"

#include <optional>
#include <utility>

#include "common/base/status_macros.h"
#include "common/env/clock.h"

namespace ballast::s3::oidc {

absl::StatusOr<ProviderPtr> Providers::Find(const std::string& name) {
  if (!IsProviderName(name)) return ProviderPtr();
  const SteadyTime now = RealClock().SteadyNow();
  if (auto known = found_.Find(name, now)) return *std::move(known);
  absl::StatusOr<StoredProvider> stored = store_.Read(name);
  if (!absl::IsNotFound(stored.status())) RETURN_IF_ERROR(stored.status());
  ProviderPtr provider;
  if (stored.ok() && !stored->session_secret.empty())
    provider = std::make_shared<const StoredProvider>(*std::move(stored));
  found_.Keep(name, now, provider);
  return provider;
}

absl::StatusOr<std::vector<ProviderPtr>> Providers::List() {
  const SteadyTime now = RealClock().SteadyNow();
  std::optional<std::vector<std::string>> names = names_.Find("", now);
  if (!names.has_value()) {
    ASSIGN_OR_RETURN(names, store_.Names());
    names_.Keep("", now, *names);
  }
  std::vector<ProviderPtr> providers;
  for (const std::string& name : *names) {
    ASSIGN_OR_RETURN(ProviderPtr provider, Find(name));
    if (provider != nullptr) providers.push_back(std::move(provider));
  }
  return providers;
}

}  // namespace ballast::s3::oidc
