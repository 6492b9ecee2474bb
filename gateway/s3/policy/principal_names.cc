// SPDX-License-Identifier: Apache-2.0
#include "gateway/s3/policy/principal_names.h"

#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "gateway/s3/policy/grants.h"

namespace ballast::s3::iam {

std::string ArnOfAccount(absl::string_view account) {
  return account == kStoreAccount ? absl::StrCat("arn:aws:iam::", account, ":root")
                                  : absl::StrCat("arn:aws:iam:::user/", account);
}

std::string ArnOfSession(absl::string_view account, absl::string_view session_id) {
  return absl::StrCat("arn:aws:sts:::assumed-role/", account, "/", session_id);
}

std::optional<std::string> AccountOfPrincipal(const std::string& principal) {
  if (principal == "*") return principal;
  if (principal.empty() || principal.find_first_of("*?") != principal.npos) return std::nullopt;
  if (!absl::StrContains(principal, ':')) return principal;
  const std::vector<absl::string_view> parts = absl::StrSplit(principal, ':');
  if (parts.size() != 6 || parts[0] != "arn" || (parts[2] != "iam" && parts[2] != "sts"))
    return std::nullopt;
  if (parts[5] == "root" && !parts[4].empty()) return std::string(parts[4]);
  const size_t slash = parts[5].rfind('/');
  if (slash == parts[5].npos || slash + 1 == parts[5].size()) return std::nullopt;
  return absl::StartsWith(parts[5], "user/") ? std::string(parts[5].substr(slash + 1)) : principal;
}

std::string NormalizedPrincipalArn(const std::string& arn) {
  const std::vector<absl::string_view> parts = absl::StrSplit(arn, absl::MaxSplits(':', 5));
  if (parts.size() != 6 || parts[0] != "arn" || parts[2] != "iam") return arn;
  if (const auto account = AccountOfPrincipal(arn); account.has_value() && *account != arn)
    return ArnOfAccount(*account);
  return absl::StartsWith(parts[5], "user/") ? absl::StrCat("arn:aws:iam:::", parts[5]) : arn;
}

}  // namespace ballast::s3::iam
