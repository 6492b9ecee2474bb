// SPDX-License-Identifier: Apache-2.0
#include "gateway/s3/console/commands.h"

#include <cstddef>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/string_view.h"
#include "gateway/s3/http/s3_error.h"

namespace ballast::s3::console {
namespace {

struct CommandRow {
  absl::string_view name;
  Role role;  // kViewer only if it changes nothing
  size_t arguments_max = 0;
  absl::string_view flags = "";  // separated by spaces
  absl::string_view fixed = "";  // always appended
};

constexpr size_t kMany = 1024;

constexpr absl::string_view kAdministratorCommands[] = {"invite", "rebalance run", "rebalance stop",
                                                        "repair all"};

// The first row that fits decides. No flag here names a file or takes a secret, because requests are
// written to the audit log.
constexpr CommandRow kCommandRows[] = {
    {"status", Role::kViewer},
    {"servers", Role::kViewer, 0, "removed"},
    {"copies", Role::kViewer, 0, "ended"},
    {"migrations", Role::kViewer},
    {"shards", Role::kViewer, kMany},
    {"group list", Role::kViewer},
    {"rebalance check", Role::kViewer},
    {"node list", Role::kViewer, 0, "all"},
    {"explain", Role::kViewer, 1, "shard"},
    {"explain access", Role::kViewer, 2, "user key context"},
    {"settings", Role::kViewer},
    {"protection", Role::kViewer},
    {"key list", Role::kViewer},
    {"user list", Role::kViewer},
    {"policy get", Role::kViewer, 0, "user bucket"},
    {"bucket list", Role::kViewer},
    {"bucket usage", Role::kViewer, 1},
    {"bucket quota", Role::kViewer, 1},

    {"servers remove", Role::kAdmin, kMany, "force"},
    {"drain", Role::kAdmin, kMany},
    {"undrain", Role::kAdmin, kMany},
    {"rebalance run", Role::kAdmin, 0, "no-wait", "--no-wait"},
    {"rebalance stop", Role::kAdmin},
    {"repair all", Role::kAdmin},
    {"node remove", Role::kAdmin, 1, "force no-wait", "--no-wait"},
    {"invite", Role::kAdmin, 0, "address valid"},
    {"protection", Role::kAdmin, 1, "survive erasure inherit"},
    {"key create", Role::kAdmin, 0, "user expires read-only bucket id"},
    {"key remove", Role::kAdmin, 1},
    {"user create", Role::kAdmin, 1, "display-name email create-buckets"},
    {"user remove", Role::kAdmin, 1},
    {"user assign", Role::kAdmin, 2},
    {"policy set", Role::kAdmin, 0, "user bucket", "-"},
    {"policy remove", Role::kAdmin, 0, "user bucket"},
    {"bucket quota", Role::kAdmin, 2},
};

constexpr absl::string_view kStatusCommands[] = {"status", "servers",    "copies",   "migrations",
                                                 "shards", "group list", "node list"};

bool Fits(const CommandRow& row, const CommandRequest& request) {
  const std::vector<std::string> allowed = absl::StrSplit(row.flags, ' ', absl::SkipEmpty());
  return row.name == request.name && request.arguments.size() <= row.arguments_max &&
         absl::c_all_of(request.flags, [&](const auto& flag) {
           return absl::c_linear_search(allowed, flag.first);
         });
}

}  // namespace

Role RoleOf(const iam::Principal& principal) {
  if (!principal.is_store() || !principal.buckets.empty() || principal.in_session) {
    return Role::kUser;
  }
  return principal.read_only ? Role::kViewer : Role::kAdmin;
}

const char* RoleName(Role role) {
  if (role == Role::kAdmin) return "admin";
  return role == Role::kViewer ? "viewer" : "user";
}

absl::StatusOr<CommandPlan> PlanCommand(const CommandRequest& request, Role role) {
  const auto* const row =
      absl::c_find_if(kCommandRows, [&](const CommandRow& one) { return Fits(one, request); });
  if (row == std::end(kCommandRows)) {
    return MakeError(kInvalidRequest, "the console does not run this command with these arguments");
  }
  if (role < row->role) {
    return MakeError(kAccessDenied, "this needs an unrestricted key of the store's own account");
  }
  CommandPlan plan{absl::StrSplit(row->name, ' '), row->role == Role::kAdmin,
                   absl::c_linear_search(kStatusCommands, row->name),
                   absl::c_linear_search(kAdministratorCommands, row->name)};
  std::vector<std::string>& line = plan.command_line;
  line.emplace_back("--json");
  if (!row->fixed.empty()) line.emplace_back(row->fixed);
  // A flag that lacks its value would take the next word as one, so all are written as --flag=VALUE.
  for (const auto& [name, values] : request.flags) {
    const std::string flag = absl::StrCat("--", name);
    if (flag == row->fixed) continue;
    if (values.empty()) line.push_back(flag + "=true");
    for (const std::string& value : values) line.push_back(absl::StrCat(flag, "=", value));
  }
  line.emplace_back("--");
  line.insert(line.end(), request.arguments.begin(), request.arguments.end());
  return plan;
}

}  // namespace ballast::s3::console
