// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdlib>
#include <string>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/string_view.h"
#include "tools/ballast/command.h"

namespace ballast::client {

// Release 0.3 read these. Left over in a shell, they would make a query delete data or copies of it.
struct IgnoredVariable {
  const char* subcommand;
  const char* flag;
  const char* name;
};
inline constexpr IgnoredVariable kIgnoredVariables[] = {
    {"fsck", "--purge", "BALLAST_PURGE"},
    {"fsck", "--server", "BALLAST_SERVER"},
    {"protection", "--erasure", "BALLAST_ERASURE"},
    {"protection", "--inherit", "BALLAST_INHERIT"},
    {"protection", "--survive", "BALLAST_SURVIVE"},
    {"settings", "--default-replicas", "BALLAST_DEFAULT_REPLICAS"},
    {"settings", "--draft-expiry", "BALLAST_DRAFT_EXPIRY"},
    {"settings", "--grace", "BALLAST_GRACE"},
};

inline bool IgnoresVariable(absl::string_view subcommand, absl::string_view flag) {
  return absl::c_any_of(kIgnoredVariables, [&](const IgnoredVariable& variable) {
    return variable.subcommand == subcommand && variable.flag == flag;
  });
}

inline void WarnOfIgnoredVariables(const std::string& subcommand) {
  for (const IgnoredVariable& variable : kIgnoredVariables) {
    const char* const value = std::getenv(variable.name);
    if (variable.subcommand != subcommand || value == nullptr || *value == '\0') continue;
    Note(absl::StrCat("warning: ", variable.name,
                      " is ignored, because it can delete data or copies of it; use ",
                      variable.flag));
  }
}

}  // namespace ballast::client
