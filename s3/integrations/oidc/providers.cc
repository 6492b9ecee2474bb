// SPDX-License-Identifier: Apache-2.0
#include "s3/integrations/oidc/providers.h"

#include <optional>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "common/base/status_macros.h"
#include "common/env/clock.h"

namespace ballast::s3::oidc {

absl::StatusOr<ProviderPtr> Providers::Find(const std::string& name) {
  if (!IsProviderName(name)) return ProviderPtr();
  const auto read = [&](uint64_t& generation) -> absl::StatusOr<StoredProvider> {
    ASSIGN_OR_RETURN(StoredProvider stored, store_.Read(name));
    if (stored.session_secret.empty()) return absl::NotFoundError("the record is not usable");
    generation = stored.generation;
    return stored;
  };
  return found_.Find<StoredProvider>(name, RealClock().SteadyNow(), read);
}

void Providers::Forget() {
  found_.Forget();
  names_.Forget("");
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

absl::StatusOr<Subject> Providers::Verify(const Token& token, absl::string_view role_arn,
                                          absl::string_view access_token) {
  ASSIGN_OR_RETURN(std::vector<ProviderPtr> candidates, List());
  // The list may not have a provider yet that was just added.
  if (const size_t slash = role_arn.rfind('/'); slash != absl::string_view::npos) {
    ASSIGN_OR_RETURN(const ProviderPtr named, Find(std::string(role_arn.substr(slash + 1))));
    if (named != nullptr && IsRoleOf(named->settings, role_arn)) candidates = {named};
  }
  if (candidates.empty())
    return InvalidToken("cannot be verified: the store has no OpenID provider");
  const auto has_role = [&](const ProviderPtr& one) { return IsRoleOf(one->settings, role_arn); };
  const bool known_role = absl::c_any_of(candidates, has_role);
  const bool of_pod = IsServiceAccount(TextOf(token.claims, "sub"));
  std::erase_if(candidates, [&](const ProviderPtr& one) {
    if (known_role) return !has_role(one);
    return one->settings.service_accounts.empty() ? one->settings.policy_claim.empty() : !of_pod;
  });
  if (candidates.empty()) return InvalidToken("needs a RoleArn that 'ballast openid list' shows");
  absl::Status failure = InvalidToken("is meant for another client id, or needs another RoleArn");
  const auto note = [&failure](const absl::Status& status) {
    // Any other error says more than that the token is not this provider's.
    if (ErrorOf(failure).name == kInvalidIdentityToken.name) failure = status;
  };
  for (const ProviderPtr& provider : candidates) {
    if (!token.IsFor(provider->settings.client_id, /*or_party=*/true)) {
      if (!provider->settings.service_accounts.empty()) {
        note(InvalidToken(absl::StrCat("must be a projected token with the audience '",
                                       provider->settings.client_id, "'")));
      }
      continue;
    }
    const absl::StatusOr<Json> claims = party_.Verify(provider->settings, token, access_token);
    absl::StatusOr<Identity> identity =
        claims.ok() ? IdentityOf(provider->settings, *claims) : claims.status();
    if (identity.ok()) return Subject{provider, *std::move(identity)};
    note(identity.status());
  }
  return failure;
}

}  // namespace ballast::s3::oidc
