// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "s3/integrations/oidc/provider.h"

// The rights of Kubernetes service accounts (docs/s3/sso.md#kubernetes-service-accounts). Pure.

namespace ballast::s3::oidc {

// The names of policies by NAMESPACE/NAME, which may contain * and ?.
using ServiceAccountRules = std::map<std::string, std::vector<std::string>>;

// Each text has rules such as "shop/web=uploads,reports", separated by semicolons or line breaks.
// INVALID_ARGUMENT quotes the rule.
absl::StatusOr<ServiceAccountRules> ParseServiceAccountRules(const std::vector<std::string>& texts);

// Whether a token's `sub` has the form of a service account's.
bool IsServiceAccount(absl::string_view subject);

// Replaces the identity's policies with those of all rules that match its subject, and sets the
// claims `namespace` and `serviceaccount`. AccessDenied if no rule matches.
absl::Status ApplyServiceAccountRules(const ServiceAccountRules& rules, Identity& identity);

}  // namespace ballast::s3::oidc
