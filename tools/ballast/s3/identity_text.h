// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "absl/strings/str_join.h"
#include "protos/admin_s3.pb.h"

// What the subcommands for users, groups, policies and keys share.

namespace ballast::s3 {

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

}  // namespace ballast::s3
