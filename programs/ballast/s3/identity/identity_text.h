// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "absl/algorithm/container.h"
#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "protos/admin_s3.pb.h"

namespace ballast::s3 {

// What the subcommands for users, groups, policies and keys share.

// The names separated by spaces, or "-".
template <typename Names>
std::string NamesText(const Names& names) {
  return names.empty() ? "-" : absl::StrJoin(names, " ");
}

inline const char* CreatesBucketsText(const v1::admin::User& user) {
  if (!user.has_may_create_buckets() || user.may_create_buckets() == user.creates_buckets()) {
    return user.creates_buckets() ? "yes" : "no";
  }
  return user.may_create_buckets() ? "yes (policy)" : "no (policy)";
}

inline constexpr char kKeepCreatedHelp[] = "Let the keys that were created with it go on working";

inline std::string DisabledKeysText(const v1::admin::RemoveKeyResponse::Created& created) {
  std::string text;
  for (const std::string& id : created.disabled()) text += "disabled " + id + "\n";
  return text;
}

template <typename Flags>
absl::Status CheckUserOrGroup(const Flags& flags) {
  if (flags.user.has_value() != flags.group.has_value()) return absl::OkStatus();
  return absl::InvalidArgumentError("give either --user or --group");
}

// A mistyped name, or a policy that comes from a group, must not pass for a revocation.
template <typename Names>
absl::Status CheckDetached(const Names& wanted, const Names& detached) {
  for (const std::string& name : wanted) {
    if (absl::c_linear_search(detached, name)) continue;
    return absl::NotFoundError(
        absl::StrCat("the policy '", name,
                     "' was not attached there; check the names, and the groups' policies"));
  }
  return absl::OkStatus();
}

}  // namespace ballast::s3
