// SPDX-License-Identifier: Apache-2.0
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/str_join.h"
#include "common/base/status_macros.h"
#include "gateway/admin/minio/errors.h"
#include "gateway/admin/minio/handlers.h"
#include "gateway/admin/minio/json_fields.h"
#include "protos/admin_identities.pb.h"
#include "protos/admin_s3.pb.h"

namespace ballast::admin::minio {
namespace {

Value InfoOf(const api::User& user) {
  Value info = {{"status", StatusText(user.disabled())},
                {"updatedAt", TimeText(user.created_unix_ms())}};
  if (!user.policies().empty()) info["policyName"] = absl::StrJoin(user.policies(), ",");
  if (!user.groups().empty()) info["memberOf"] = ListOf(user.groups());
  return info;
}

}  // namespace

absl::StatusOr<api::User> ReadUser(const Exchange& exchange, const std::string& name) {
  api::GetUserRequest request;
  request.set_name(name);
  return exchange.Call<api::User>(request, NoSuchUser());
}

absl::StatusOr<api::ListUsersResponse> ReadUsers(const Exchange& exchange) {
  api::ListUsersRequest request;
  request.set_omit_rights(true);
  return exchange.Call<api::ListUsersResponse>(request);
}

absl::StatusOr<api::UserGroup> ReadGroup(const Exchange& exchange, const std::string& name) {
  api::GetUserGroupRequest request;
  request.set_name(name);
  return exchange.Call<api::UserGroup>(request, NoSuchGroup());
}

Body AddUser(Exchange& exchange) {
  ASSIGN_OR_RETURN(const Value body, exchange.JsonBody());
  Fields fields(body);
  const std::optional<bool> disabled = fields.Disabled("status");
  api::CreateUserRequest create;
  create.set_name(exchange.Parameter("accessKey"));
  create.set_secret(fields.Text("secretKey"));
  create.set_disabled(disabled.value_or(false));
  create.set_minio_rules(true);
  RETURN_IF_ERROR(fields.status());
  if (create.secret().empty()) return s3::MakeError(kInvalidParameter, "'secretKey' is required");
  absl::Status not_created;
  if (!ReadUser(exchange, create.name()).ok()) {
    not_created = exchange.Call<api::User>(create).status();
    if (not_created.ok()) return "";
    // Another request may have created the user meanwhile.
    if (!absl::IsAlreadyExists(not_created)) return not_created;
  }
  api::UpdateUserRequest update;
  update.set_name(create.name());
  update.set_secret(create.secret());
  if (disabled.has_value()) update.set_disabled(*disabled);
  RETURN_IF_ERROR(Recode(exchange.Call<api::User>(update, not_created).status(),
                         absl::StatusCode::kAlreadyExists, kIdTaken));
  return "";
}

Body ChangeOwnSecret(Exchange& exchange) {
  ASSIGN_OR_RETURN(const Value body, exchange.JsonBody());
  Fields fields(body);
  api::UpdateKeyRequest request;
  request.set_id(exchange.requester.access_key_id);
  request.set_secret(fields.Text("secretKey"));
  RETURN_IF_ERROR(fields.status());
  RETURN_IF_ERROR(exchange.Call<api::AccessKey>(request, NoSuchUser()).status());
  return "";
}

Body RemoveUser(Exchange& exchange) {
  api::RemoveUserRequest request;
  request.set_name(exchange.Parameter("accessKey"));
  if (request.name() == exchange.requester.account)
    return s3::MakeError(kInvalidParameter, "users cannot remove themselves");
  RETURN_IF_ERROR(exchange.Call<api::RemoveUserResponse>(request, NoSuchUser()).status());
  return "";
}

Body SetUserStatus(Exchange& exchange) {
  ASSIGN_OR_RETURN(const bool disabled, exchange.DisabledParameter());
  api::UpdateUserRequest request;
  request.set_name(exchange.Parameter("accessKey"));
  request.set_disabled(disabled);
  if (request.name() == exchange.requester.account)
    return s3::MakeError(kInvalidParameter, "users cannot enable or disable themselves");
  RETURN_IF_ERROR(exchange.Call<api::User>(request, NoSuchUser()).status());
  return "";
}

Body DescribeUser(Exchange& exchange) {
  ASSIGN_OR_RETURN(const api::User user, ReadUser(exchange, exchange.Parameter("accessKey")));
  return TextOf(InfoOf(user));
}

Body ListUsers(Exchange& exchange) {
  ASSIGN_OR_RETURN(const api::ListUsersResponse all, ReadUsers(exchange));
  Value users = Value::object();
  for (const api::User& user : all.users()) users[user.name()] = InfoOf(user);
  return TextOf(users);
}

Body UpdateGroupMembers(Exchange& exchange) {
  ASSIGN_OR_RETURN(const Value body, exchange.JsonBody());
  Fields fields(body);
  const std::string name = fields.Text("group");
  const std::vector<std::string> members = fields.Texts("members");
  const bool removes = fields.Flag("isRemove");
  RETURN_IF_ERROR(fields.status());
  if (removes && members.empty()) {
    api::RemoveUserGroupRequest request;
    request.set_name(name);
    RETURN_IF_ERROR(
        Recode(exchange.Call<api::RemoveUserGroupResponse>(request, NoSuchGroup()).status(),
               absl::StatusCode::kFailedPrecondition, kGroupNotEmpty));
    return "";
  }
  if (removes) RETURN_IF_ERROR(ReadGroup(exchange, name).status());
  api::PutUserGroupRequest request;
  request.set_name(name);
  request.set_create(!removes);
  (removes ? request.mutable_remove_members() : request.mutable_add_members())
      ->Assign(members.begin(), members.end());
  RETURN_IF_ERROR(exchange.Call<api::PutUserGroupResponse>(request, NoSuchUser()).status());
  return "";
}

Body DescribeGroup(Exchange& exchange) {
  ASSIGN_OR_RETURN(const api::UserGroup group, ReadGroup(exchange, exchange.Parameter("group")));
  return TextOf({{"name", group.name()},
                 {"status", StatusText(group.disabled())},
                 {"members", ListOf(group.members())},
                 {"policy", absl::StrJoin(group.policies(), ",")},
                 {"updatedAt", TimeText(group.created_unix_ms())}});
}

Body ListGroups(Exchange& exchange) {
  ASSIGN_OR_RETURN(const auto all,
                   exchange.Call<api::ListUserGroupsResponse>(api::ListUserGroupsRequest()));
  Value names = Value::array();
  for (const api::UserGroup& group : all.groups()) names.push_back(group.name());
  return TextOf(names);
}

Body SetGroupStatus(Exchange& exchange) {
  ASSIGN_OR_RETURN(const bool disabled, exchange.DisabledParameter());
  api::PutUserGroupRequest request;
  request.set_name(exchange.Parameter("group"));
  request.set_disabled(disabled);
  RETURN_IF_ERROR(exchange.Call<api::PutUserGroupResponse>(request, NoSuchGroup()).status());
  return "";
}

}  // namespace ballast::admin::minio
