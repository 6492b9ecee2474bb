// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "absl/algorithm/container.h"
#include "absl/status/status.h"
#include "absl/strings/str_cat.h"

namespace ballast::s3 {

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
