// SPDX-License-Identifier: Apache-2.0
#include "client/admin/named_policies.h"

#include <algorithm>
#include <map>
#include <string>
#include <vector>

#include "absl/algorithm/container.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "client/admin/records.h"
#include "client/admin/user_groups.h"
#include "client/admin/users.h"
#include "common/base/status_macros.h"
#include "gateway/admin/ldap/stored_mappings.h"
#include "gateway/admin/methods/attachment.h"
#include "gateway/admin/methods/call.h"
#include "gateway/admin/methods/edited.h"
#include "gateway/admin/methods/identity_plan.h"
#include "gateway/s3/policy/policy.h"
#include "protos/admin_identities.pb.h"

namespace ballast::admin {
namespace {

api::NamedPolicy PolicyMessage(const client::NamedPolicy& policy) {
  api::NamedPolicy message;
  message.set_name(policy.name);
  message.set_policy(policy.text);
  message.set_built_in(policy.built_in);
  message.set_created_unix_ms(policy.created_unix_ms);
  message.set_updated_unix_ms(policy.updated_unix_ms);
  return message;
}

absl::Status AddHolders(Call& call, const std::map<std::string, api::NamedPolicy*>& by_name) {
  ASSIGN_OR_RETURN(const std::vector<client::User> users, client::Users(call.client).List());
  ASSIGN_OR_RETURN(const auto groups, client::UserGroups(call.client).List());
  for (const client::User& user : users) {
    for (const std::string& name : user.policies) {
      if (const auto found = by_name.find(name); found != by_name.end())
        found->second->add_users(user.name);
    }
  }
  for (const client::UserGroup& group : groups) {
    for (const std::string& name : group.policies) {
      if (const auto found = by_name.find(name); found != by_name.end())
        found->second->add_groups(group.name);
    }
  }
  const absl::StatusOr<MappingEntries> mappings = ReadMappingEntries(call.client);
  if (!client::IsUnreadableRecord(mappings.status())) RETURN_IF_ERROR(mappings.status());
  for (const auto& [key, mapping] : mappings.value_or(MappingEntries())) {
    for (const std::string& name : mapping.policies().names()) {
      if (const auto found = by_name.find(name); found != by_name.end()) {
        *(mapping.group() ? found->second->add_groups() : found->second->add_users()) =
            mapping.dn();
      }
    }
  }
  return absl::OkStatus();
}

absl::StatusOr<api::NamedPolicy> PutNamedPolicy(Call& call,
                                                const api::PutNamedPolicyRequest& request) {
  RETURN_IF_ERROR(client::ValidatePolicyName(request.name()));
  RETURN_IF_ERROR(s3::iam::ParseNamedPolicy(request.policy()).status());
  const auto check = [&request](const client::NamedPolicy& present) {
    if (present.built_in && present.text != request.policy()) {
      return absl::FailedPreconditionError(
          absl::StrCat("policy '", present.name,
                       "' is built in; create one with another name, and attach that"));
    }
    return CheckEditedPolicy(request, present.text);
  };
  ASSIGN_OR_RETURN(
      const client::NamedPolicy policy,
      client::NamedPolicies(call.client).PutIf(request.name(), request.policy(), check));
  api::NamedPolicy message = PolicyMessage(policy);
  for (const std::string& warning : s3::iam::PolicyWarnings(request.policy()))
    message.add_warnings(absl::StrCat("warning: ", warning));
  return message;
}

absl::StatusOr<api::NamedPolicy> GetNamedPolicy(Call& call,
                                                const api::GetNamedPolicyRequest& request) {
  ASSIGN_OR_RETURN(const client::NamedPolicy policy,
                   client::NamedPolicies(call.client).Find(request.name()));
  api::NamedPolicy message = PolicyMessage(policy);
  if (request.with_holders()) RETURN_IF_ERROR(AddHolders(call, {{policy.name, &message}}));
  return message;
}

absl::StatusOr<api::ListNamedPoliciesResponse> ListNamedPolicies(
    Call& call, const api::ListNamedPoliciesRequest& request) {
  ASSIGN_OR_RETURN(const auto policies, client::NamedPolicies(call.client).List());
  api::ListNamedPoliciesResponse response;
  std::map<std::string, api::NamedPolicy*> by_name;
  for (const client::NamedPolicy& policy : policies)
    *(by_name[policy.name] = response.add_policies()) = PolicyMessage(policy);
  if (request.with_holders()) RETURN_IF_ERROR(AddHolders(call, by_name));
  return response;
}

absl::StatusOr<api::RemoveNamedPolicyResponse> RemoveNamedPolicy(
    Call& call, const api::RemoveNamedPolicyRequest& request) {
  client::NamedPolicies policies(call.client);
  RETURN_IF_ERROR(policies.Find(request.name()).status());
  api::NamedPolicy holders;
  RETURN_IF_ERROR(AddHolders(call, {{request.name(), &holders}}));
  if (const int count = holders.users_size() + holders.groups_size(); count > 0) {
    const bool user = holders.users_size() > 0;
    return absl::FailedPreconditionError(absl::StrCat(
        "policy '", request.name(), "' is attached to ", user ? "user '" : "group '",
        user ? holders.users(0) : holders.groups(0), "'",
        count > 1 ? absl::StrCat(" and ", count - 1, " more") : "", "; detach it first"));
  }
  RETURN_IF_ERROR(policies.Remove(request.name()));
  return api::RemoveNamedPolicyResponse();
}

absl::StatusOr<api::AttachPoliciesResponse> AttachPolicies(
    Call& call, const api::AttachPoliciesRequest& request) {
  RETURN_IF_ERROR(CheckAttachment(request));
  for (const std::string& name : request.attach()) {
    RETURN_IF_ERROR(client::NamedPolicies(call.client).Find(name).status());
  }
  api::AttachPoliciesResponse response;
  if (request.has_group()) {
    const auto change = [&](client::UserGroup& group) {
      RETURN_IF_ERROR(CheckEditedAttachment(request, group.policies));
      ApplyAttachment(request, group.policies, response);
      return absl::OkStatus();
    };
    RETURN_IF_ERROR(client::UserGroups(call.client)
                        .TryChange(request.group(), /*create=*/false, change)
                        .status());
  } else {
    const auto change = [&](client::User& user) {
      RETURN_IF_ERROR(CheckEditedAttachment(request, user.policies));
      ApplyAttachment(request, user.policies, response);
      return user.provider.empty() || response.attached().empty() ? absl::OkStatus()
                                                                  : SetByProvider(user);
    };
    RETURN_IF_ERROR(client::Users(call.client).Change(request.user(), change).status());
  }
  return response;
}

}  // namespace

void AddNamedPolicyMethods(Handlers& handlers) {
  handlers.Add(PutNamedPolicy);
  handlers.Add(GetNamedPolicy);
  handlers.Add(ListNamedPolicies);
  handlers.Add(RemoveNamedPolicy);
  handlers.Add(AttachPolicies);
}

}  // namespace ballast::admin
