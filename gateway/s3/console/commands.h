// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "gateway/s3/policy/evaluator.h"

// Which subcommands of `ballast` the console may run, and for whom. Pure.

namespace ballast::s3::console {

enum class Role { kUser, kViewer, kAdmin };

Role RoleOf(const iam::Principal& principal);
const char* RoleName(Role role);

struct CommandRequest {
  std::string name;
  std::vector<std::string> arguments = {};
  // By name, without the dashes. A switch has no value.
  std::map<std::string, std::vector<std::string>> flags = {};
};

struct CommandPlan {
  std::vector<std::string> command_line;
  bool changes = false;
  bool is_status = false;  // it reports the state of servers, and nothing about users or objects
  bool needs_administrator = false;  // a server's own certificate does not allow its RPCs
};

// No value in `request` can become a flag or name a file. AccessDenied if `role` may not run it;
// InvalidRequest if nobody may.
absl::StatusOr<CommandPlan> PlanCommand(const CommandRequest& request, Role role);

}  // namespace ballast::s3::console
