// SPDX-License-Identifier: Apache-2.0
#include "s3/integrations/oidc/service_accounts.h"

#include <set>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "catalog/policy/pattern.h"
#include "catalog/protocol/s3_error.h"
#include "common/base/printable.h"

namespace ballast::s3::oidc {
namespace {

constexpr size_t kAccountRulesBytesMax = 64 * 1024;

// A namespace and a name; empty if `text` is not that.
std::vector<std::string> SplitAccount(absl::string_view text, char separator, bool wildcards) {
  std::vector<std::string> parts = absl::StrSplit(text, separator);
  if (parts.size() != 2) return {};
  for (const std::string& part : parts) {
    if (part.empty()) return {};
    for (const char c : part) {
      const bool in_names =
          absl::ascii_islower(c) || absl::ascii_isdigit(c) || c == '-' || c == '.';
      if (!in_names && !(wildcards && (c == '*' || c == '?'))) return {};
    }
  }
  return parts;
}

std::vector<std::string> SplitSubject(absl::string_view subject) {
  if (!absl::ConsumePrefix(&subject, "system:serviceaccount:")) return {};
  return SplitAccount(subject, ':', /*wildcards=*/false);
}

}  // namespace

absl::StatusOr<ServiceAccountRules> ParseServiceAccountRules(
    const std::vector<std::string>& texts) {
  const std::string text = absl::StrJoin(texts, ";");
  if (text.size() > kAccountRulesBytesMax)
    return absl::InvalidArgumentError("the rules exceed 64 KiB");
  ServiceAccountRules rules;
  for (const std::string& rule : SplitList(text, ";\n")) {
    const std::pair<std::string, std::string> sides = absl::StrSplit(rule, absl::MaxSplits('=', 1));
    const std::string accounts(absl::StripAsciiWhitespace(sides.first));
    const std::vector<std::string> policies = SplitList(sides.second, ",");
    // Otherwise a second rule after a comma or a space would pass for the name of a policy.
    const bool holds_rule = sides.second.find('=', sides.second.find('/')) != std::string::npos;
    if (SplitAccount(accounts, '/', /*wildcards=*/true).empty() || policies.empty() || holds_rule ||
        PrintableText(rule) != rule) {
      return absl::InvalidArgumentError(absl::StrCat(
          "'", PrintableText(rule),
          "' must be NAMESPACE/NAME=POLICY[,POLICY...], with the namespace and name in lower case; "
          "separate rules with semicolons"));
    }
    std::vector<std::string>& all = rules[accounts];
    all.insert(all.end(), policies.begin(), policies.end());
  }
  return rules;
}

bool IsServiceAccount(absl::string_view subject) { return !SplitSubject(subject).empty(); }

absl::Status ApplyServiceAccountRules(const ServiceAccountRules& rules, Identity& identity) {
  const std::vector<std::string> parts = SplitSubject(identity.subject);
  if (parts.empty())
    return MakeError(kAccessDenied, "access denied: the token's subject is not a service account");
  // It has one slash, like each pattern, so no wildcard reaches from the namespace into the name.
  const std::string account = absl::StrJoin(parts, "/");
  const iam::Context none;
  std::set<std::string> policies;
  for (const auto& [accounts, names] : rules) {
    const bool matches =
        accounts.find_first_of("*?") == std::string::npos
            ? accounts == account
            : iam::Pattern::Plain(accounts, {.wildcards = true}).Matches(account, none);
    if (matches) policies.insert(names.begin(), names.end());
  }
  if (policies.empty()) {
    return MakeError(kAccessDenied,
                     absl::StrCat("access denied: no rule matches the service account ", account));
  }
  identity.policies.assign(policies.begin(), policies.end());
  identity.claims["namespace"] = {parts[0]};
  identity.claims["serviceaccount"] = {parts[1]};
  return absl::OkStatus();
}

}  // namespace ballast::s3::oidc
