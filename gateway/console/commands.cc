// SPDX-License-Identifier: Apache-2.0
#include "gateway/console/commands.h"

#include <algorithm>
#include <nlohmann/json.hpp>
#include <optional>
#include <utility>
#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "absl/strings/string_view.h"
#include "common/base/status_macros.h"
#include "gateway/s3/http/s3_error.h"
#include "protos/admin_options.pb.h"

namespace ballast::s3::console {
namespace {

// The route is closed to additions: new pages call /api/admin/METHOD.
struct CommandRow {
  absl::string_view name;
  absl::string_view method;
  // The fields for the arguments, separated by spaces. The last may be repeated.
  absl::string_view arguments = "";
  // FLAG, whose field has the same name with underscores; FLAG=FIELD; or FLAG=, which is ignored.
  absl::string_view flags = "";
  absl::string_view omitted = "";
};

// The first row that fits decides.
constexpr CommandRow kCommandRows[] = {
    {"status", "GetStatus"},
    {"servers", "ListServers", "", "removed"},
    {"servers remove", "RemoveServers", "servers", "force"},
    {"drain", "DrainServers", "servers"},
    {"undrain", "UndrainServers", "servers"},
    {"copies", "ListCopies", "", "ended"},
    {"migrations", "ListMigrations"},
    {"shards", "GetShardMap", "shards", "", "groups"},
    {"group list", "GetShardMap", "", "", "shards"},
    {"rebalance check", "CheckBalance"},
    {"rebalance run", "StartRebalance", "", "no-wait="},
    {"rebalance stop", "StopRebalance"},
    {"repair all", "RepairAll"},
    {"node list", "ListNodes", "", "all"},
    {"node remove", "RemoveNode", "node", "force no-wait="},
    {"invite", "Invite", "", "address valid"},
    {"explain", "Explain", "subject"},
    {"explain", "ExplainShard", "", "shard"},
    {"explain access", "ExplainAccess", "action resource", "user key context"},
    {"settings", "GetSettings"},
    {"protection", "GetProtection", "bucket"},
    {"protection", "SetProtection", "bucket", "survive erasure inherit"},
    {"key list", "ListKeys"},
    {"key create", "CreateKey", "", "user expires read-only bucket=buckets id"},
    {"key remove", "RemoveKey", "id"},
    {"user list", "ListUsers"},
    {"user create", "CreateUser", "name", "display-name email create-buckets"},
    {"user remove", "RemoveUser", "name"},
    {"user assign", "AssignBucket", "user bucket"},
    {"policy get", "GetPolicy", "", "user bucket"},
    {"policy set", "SetPolicy", "", "user bucket"},
    {"policy remove", "RemovePolicy", "", "user bucket"},
    {"bucket list", "ListBuckets"},
    {"bucket usage", "ListBuckets", "bucket"},
    {"bucket quota", "GetBucket", "bucket"},
    {"bucket quota", "SetQuota", "bucket quota"},
};

// False if the field takes one value and has it already.
bool AddValue(const admin::Method& method, const std::string& name, const std::string& text,
              nlohmann::json& request) {
  const auto& field = *method.descriptor().input_type()->FindFieldByName(name);
  if (field.is_repeated()) {
    request[name].push_back(text);
    return true;
  }
  const bool is_switch = field.type() == google::protobuf::FieldDescriptor::TYPE_BOOL &&
                         (text == "true" || text == "false");
  return request.emplace(name, is_switch ? nlohmann::json(text == "true") : nlohmann::json(text))
      .second;
}

std::optional<std::string> FieldOfFlag(const CommandRow& row, const std::string& flag) {
  for (const absl::string_view entry : absl::StrSplit(row.flags, ' ', absl::SkipEmpty())) {
    const std::pair<std::string, std::string> parts = absl::StrSplit(entry, '=');
    if (parts.first == flag)
      return entry == flag ? absl::StrReplaceAll(flag, {{"-", "_"}}) : parts.second;
  }
  return std::nullopt;
}

std::optional<CommandPlan> Fit(const CommandRow& row, const CommandRequest& wanted,
                               const std::string& input) {
  const admin::Method method = *admin::Method::Named(row.method);
  nlohmann::json request = nlohmann::json::object();
  const std::vector<std::string> fields = absl::StrSplit(row.arguments, ' ', absl::SkipEmpty());
  for (size_t i = 0; i < wanted.arguments.size(); ++i) {
    if (fields.empty() ||
        !AddValue(method, fields[std::min(i, fields.size() - 1)], wanted.arguments[i], request))
      return std::nullopt;
  }
  for (const auto& [flag, values] : wanted.flags) {
    const std::optional<std::string> field = FieldOfFlag(row, flag);
    if (!field.has_value()) return std::nullopt;
    if (field->empty()) continue;
    for (const std::string& value : values.empty() ? std::vector<std::string>{"true"} : values) {
      if (!AddValue(method, *field, value, request)) return std::nullopt;
    }
  }
  if (row.method == "SetPolicy") request["policy"] = input;
  return CommandPlan{method, request.dump(), std::string(row.omitted)};
}

}  // namespace

Role RoleOf(const iam::Principal& principal, const iam::Context& context) {
  const api::Access::Key key = admin::KeyOf(principal);
  const auto may = [&](absl::string_view action) {
    return iam::EvaluateAdmin(principal, action, context).allowed;
  };
  if (key == api::Access::KEY_UNRESTRICTED) return Role::kAdmin;
  if (key == api::Access::KEY_READ_ONLY) return Role::kViewer;
  if (may("admin:*")) return Role::kAdmin;
  return may("admin:ServerInfo") ? Role::kViewer : Role::kUser;
}

const char* RoleName(Role role) {
  if (role == Role::kAdmin) return "admin";
  return role == Role::kViewer ? "viewer" : "user";
}

absl::StatusOr<CommandPlan> PlanCommand(const CommandRequest& request, const std::string& input) {
  for (const CommandRow& row : kCommandRows) {
    if (row.name != request.name) continue;
    if (std::optional<CommandPlan> plan = Fit(row, request, input)) return *std::move(plan);
  }
  return MakeError(kInvalidRequest, "the console does not run this command with these arguments");
}

absl::StatusOr<CommandPlan> PlanCommand(const CommandRequest& request, Role role) {
  ASSIGN_OR_RETURN(CommandPlan plan, PlanCommand(request, ""));
  plan.changes = plan.method.audited();
  if (role < (plan.changes ? Role::kAdmin : Role::kViewer)) {
    return MakeError(kAccessDenied, "this needs an unrestricted key of the store's own account");
  }
  const auto is_one_of = [&](const std::vector<std::string>& names) {
    return absl::c_linear_search(names, request.name);
  };
  plan.is_status =
      is_one_of({"status", "servers", "copies", "migrations", "shards", "group list", "node list"});
  plan.needs_administrator = is_one_of({"invite", "rebalance run", "rebalance stop", "repair all"});
  std::vector<std::string>& line = plan.command_line;
  line = absl::StrSplit(request.name + " --json", ' ');
  if (is_one_of({"rebalance run", "node remove"})) line.emplace_back("--no-wait");
  if (request.name == "policy set") line.emplace_back("-");
  for (const auto& [name, values] : request.flags) {
    if (name == "no-wait") continue;
    if (values.empty()) line.push_back(absl::StrCat("--", name, "=true"));
    for (const std::string& value : values) line.push_back(absl::StrCat("--", name, "=", value));
  }
  line.emplace_back("--");
  line.insert(line.end(), request.arguments.begin(), request.arguments.end());
  return plan;
}

}  // namespace ballast::s3::console
