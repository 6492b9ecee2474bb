// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "absl/strings/str_join.h"

// What the subcommands for users, groups, policies and keys share.

namespace ballast::s3 {

// The names separated by spaces, or "-".
template <typename Names>
std::string NamesText(const Names& names) {
  return names.empty() ? "-" : absl::StrJoin(names, " ");
}

}  // namespace ballast::s3
