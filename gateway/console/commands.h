// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "gateway/admin/contract.h"
#include "gateway/s3/policy/evaluator.h"

// The console's roles, and its older route /api/command as calls of the admin service. Pure.

namespace ballast::s3::console {

enum class Role { kUser, kViewer, kAdmin };

// `context` has the request's condition keys.
Role RoleOf(const iam::Principal& principal, const iam::Context& context = {});
const char* RoleName(Role role);

struct CommandRequest {
  std::string name;
  std::vector<std::string> arguments = {};
  // By name, without the dashes. A switch has no value.
  std::map<std::string, std::vector<std::string>> flags = {};
};

struct CommandPlan {
  admin::Method method;
  std::string request;  // JSON
  std::string omitted;  // as for admin::CommandJson

  // Only of a plan for a role.
  std::vector<std::string> command_line = {};
  bool changes = false;
  bool is_status = false;  // it reports the state of servers, and nothing about users or objects
  bool needs_administrator = false;  // a server's own certificate does not allow its RPCs
};

// InvalidRequest unless the route has the command with these arguments. `input` is its file's content.
absl::StatusOr<CommandPlan> PlanCommand(const CommandRequest& request, const std::string& input);
// The same, with the arguments of `ballast`. No value in `request` can become a flag or name a file.
// AccessDenied if `role` may not run it.
absl::StatusOr<CommandPlan> PlanCommand(const CommandRequest& request, Role role);

}  // namespace ballast::s3::console
