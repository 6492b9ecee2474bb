// SPDX-License-Identifier: Apache-2.0
#include "admin/methods/identity/identity_transfer.h"

#include <algorithm>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/strip.h"
#include "admin/message_json.h"
#include "admin/methods/call.h"
#include "admin/methods/ldap/entries.h"
#include "admin/rate_limits.h"
#include "catalog/documents/interim_policy.h"
#include "catalog/documents/setting_plan.h"
#include "catalog/policy/grants.h"
#include "catalog/records/parallel_calls.h"
#include "catalog/records/records.h"
#include "common/base/byte_units.h"
#include "common/base/status_macros.h"
#include "s3/integrations/ldap/accounts.h"
#include "s3/integrations/ldap/person.h"

namespace ballast::admin {

// ExportIdentities, ImportIdentities and RecordOrigin.

namespace {

absl::StatusOr<api::Identities> ExportIdentities(Call& call, const api::ExportIdentitiesRequest&) {
  ASSIGN_OR_RETURN(StoredIdentities stored, ReadIdentities(call.client));
  RETURN_IF_ERROR(DisableUsersOfUnreadable(call.client, stored).status());
  return DescribeIdentities(stored, call.reach);
}

// Here and below, another machine may be applying the same request.
absl::Status WriteUser(client::Users& users, const api::Identities::User& entry, bool exists,
                       bool has_keys) {
  if (!exists) {
    client::User user = NewUser(entry);
    ApplyEntry(entry, user);
    absl::Status created = (has_keys ? users.Create(user) : users.CreateWithoutKeys(user)).status();
    // A copy takes its source's incarnation, whatever it has counted itself.
    const bool goes_on = created.ok()
                             ? entry.has_incarnation()
                             : absl::IsAlreadyExists(created) && users.Find(entry.name()).ok();
    if (!goes_on) return created;
  }
  const auto change = [&entry](client::User& user) {
    ApplyEntry(entry, user);
    return absl::OkStatus();
  };
  return users.Change(entry.name(), change).status();
}

absl::Status WriteKey(client::AccessKeys& keys, const api::Identities::Key& entry) {
  client::AccessKey fresh = NewKey(entry);
  const auto change = [&](client::AccessKey& key) {
    ApplyEntry(entry, key);
    return key.user == fresh.user ? absl::OkStatus() : KeyOfAnotherAccount(key.id);
  };
  absl::Status status = keys.Change(entry.id(), change).status();
  if (!absl::IsNotFound(status) || !entry.has_secret()) return status;
  ApplyEntry(entry, fresh);
  status = keys.Adopt(fresh).status();
  return absl::IsAlreadyExists(status) ? keys.Change(entry.id(), change).status() : status;
}

absl::StatusOr<api::ImportIdentitiesResponse> ImportIdentities(
    Call& call, const api::ImportIdentitiesRequest& request) {
  ASSIGN_OR_RETURN(const StoredIdentities stored, ReadIdentities(call.client));
  // An existing user keeps what she has, and a new one does not become a removed one.
  api::Identities wanted = request.identities();
  for (api::Identities::User& user : *wanted.mutable_users()) {
    const auto removed = stored.removed_users.find(user.name());
    if (stored.users.contains(user.name()) || (removed != stored.removed_users.end() &&
                                               removed->second.incarnation >= user.incarnation()))
      user.clear_incarnation();
  }
  IdentityPlan plan = PlanIdentities(wanted, stored, call.reach);
  if (!plan.report.problems().empty() && !request.skip_problems()) {
    plan.report.clear_created();
    plan.report.clear_updated();
  } else if (!request.dry_run()) {
    const auto go_on = [&call] {
      return call.cancel.cancelled() ? absl::CancelledError("the import was interrupted")
                                     : absl::OkStatus();
    };
    RETURN_IF_ERROR(
        WriteIdentities(call.client, plan.changes, stored, go_on, client::kParallelCallsMax));
  }
  return std::move(plan.report);
}

api::OriginEntry OriginMessage(const std::string& name, const s3::FieldDigests& digests) {
  api::OriginEntry entry;
  entry.set_name(name);
  if (!digests.empty()) entry.set_digests(JsonText(Json(digests)));
  return entry;
}

// What the starts have supplied is never returned, because it includes the digests of the store's secrets.
absl::StatusOr<api::RecordOriginResponse> RecordOrigin(Call& call,
                                                       const api::RecordOriginRequest& request) {
  s3::Supplied changes;
  for (const api::OriginEntry& entry : request.entries()) {
    s3::FieldDigests& digests = changes[entry.name()];
    if (entry.digests().empty()) continue;
    const nlohmann::json json = ParseJson(entry.digests()).value_or(nullptr);
    if (!json.is_object() || !absl::c_all_of(json, [](const auto& one) { return one.is_string(); }))
      return absl::InvalidArgumentError("'digests' must be a JSON object of strings");
    json.get_to(digests);
  }
  api::RecordOriginResponse response;
  if (request.source().empty()) {
    RETURN_IF_ERROR(s3::ChangeOrigin(call.client, s3::kStartOrigin, changes));
  } else if (!changes.empty()) {
    RETURN_IF_ERROR(s3::ChangeOriginOfImport(call.client, request.source(), changes));
  } else {
    ASSIGN_OR_RETURN(const s3::Supplied supplied,
                     s3::ReadOriginOfImport(call.client, request.source()));
    for (const auto& [name, digests] : supplied)
      *response.add_entries() = OriginMessage(name, digests);
  }
  return response;
}

absl::Status AddStoredMappings(client::Client& client, StoredIdentities& stored) {
  absl::StatusOr<MappingEntries> mappings = ReadMappingEntries(client);
  stored.lacks_mappings = client::IsUnreadableRecord(mappings.status());
  if (stored.lacks_mappings) return absl::OkStatus();
  ASSIGN_OR_RETURN(stored.mappings, std::move(mappings));
  const auto only_allows = [&stored](const std::string& name) {
    return stored.policies.contains(name) && !s3::MayDeny(stored.policies.at(name).text);
  };
  for (auto& [name, mapping] : stored.mappings)
    mapping.set_only_allows(absl::c_all_of(mapping.policies().names(), only_allows));
  return absl::OkStatus();
}

using google::protobuf::FieldDescriptor;

constexpr char kExistenceField[] = "exists";
constexpr char kMemberField[] = "members ";
// They say what an entry is, or an import does not change them.
constexpr absl::string_view kFixedFields[] = {"user", "group", "incarnation", "ldap",
                                              "only_allows"};

std::string ComparableValue(const Message& entry, const FieldDescriptor& field) {
  const auto& values = *entry.GetReflection();
  if (field.cpp_type() == FieldDescriptor::CPPTYPE_BOOL)
    return values.GetBool(entry, &field) ? "true" : "";
  if (field.cpp_type() == FieldDescriptor::CPPTYPE_UINT64) {
    const uint64_t number = values.GetUInt64(entry, &field);
    return number == 0 ? "" : absl::StrCat(number);
  }
  if (field.cpp_type() == FieldDescriptor::CPPTYPE_STRING) {
    // MinIO orders the actions of a policy differently in each export.
    const std::string text = values.GetString(entry, &field);
    return field.name() == "policy" ? s3::setting::CanonicalForm(text) : text;
  }
  const Message& inner = values.GetMessage(entry, &field);
  if (field.message_type() == api::RateLimits::descriptor()) {
    const RateLimits limits = MergeLimits(static_cast<const api::RateLimits&>(inner));
    return limits.any() ? LimitsMessage(limits).SerializeAsString() : "";
  }
  if (field.message_type() != api::Identities::Names::descriptor())
    return inner.SerializeAsString();
  const auto& names = static_cast<const api::Identities::Names&>(inner).names();
  return absl::StrJoin(std::set<std::string>(names.begin(), names.end()), "\n");
}

}  // namespace

absl::StatusOr<MappingEntries> ReadMappingEntries(client::Client& client) {
  ASSIGN_OR_RETURN(const s3::ldap::Mappings stored, s3::ldap::ReadMappings(client));
  MappingEntries entries;
  for (const bool group : {false, true}) {
    for (const auto& [key, mapping] : group ? stored.groups : stored.users) {
      api::Identities::Mapping& entry = entries[MappingName(mapping.dn, group)];
      entry.set_dn(mapping.dn);
      entry.set_group(group);
      for (const std::string& name : mapping.policies) entry.mutable_policies()->add_names(name);
    }
  }
  return entries;
}

absl::Status WriteMappingEntries(client::Client& client, const api::Identities::Mappings& changes) {
  if (changes.mappings().empty()) return absl::OkStatus();
  return s3::ldap::ChangeMappings(client, [&changes](s3::ldap::Mappings& stored) -> absl::Status {
    for (const api::Identities::Mapping& entry : changes.mappings()) {
      ASSIGN_OR_RETURN(
          s3::ldap::Mapping* const mapping,
          s3::ldap::MappingOf(entry.group() ? stored.groups : stored.users, entry.dn()));
      mapping->policies.assign(entry.policies().names().begin(), entry.policies().names().end());
    }
    return absl::OkStatus();
  });
}

absl::StatusOr<StoredIdentities> ReadIdentities(client::Client& client) {
  StoredIdentities stored;
  ASSIGN_OR_RETURN(const auto policies, client::NamedPolicies(client).List());
  for (const client::NamedPolicy& policy : policies) stored.policies[policy.name] = policy;
  ASSIGN_OR_RETURN(const auto groups, client::UserGroups(client).List());
  for (const client::UserGroup& group : groups) stored.groups[group.name] = group;
  RETURN_IF_ERROR(AddStoredMappings(client, stored));
  // Before the users, so that a key without a user is one that a removal left behind.
  ASSIGN_OR_RETURN(const auto keys, client::AccessKeys(client).List());
  for (const client::AccessKey& key : keys) stored.keys[key.id] = key;
  ASSIGN_OR_RETURN(const auto users, client::Users(client).List());
  for (const client::User& user : users) stored.users[user.name] = user;
  ASSIGN_OR_RETURN(stored.removed_users, client::RemovedUsers(client).List());
  return stored;
}

absl::StatusOr<UnreadableIdentities> DisableUsersOfUnreadable(client::Client& client,
                                                              StoredIdentities& stored) {
  UnreadableIdentities lacking;
  ASSIGN_OR_RETURN(const auto policies,
                   client::Records(client, client::kNamedPolicyDirectory).List());
  for (const auto& [name, object] : policies) {
    if (!stored.policies.contains(name)) lacking.policies.insert(name);
  }
  ASSIGN_OR_RETURN(const auto groups, client::Records(client, client::kUserGroupDirectory).List());
  for (const auto& [name, object] : groups) {
    if (!stored.groups.contains(name)) lacking.groups.insert(name);
  }
  const auto lacks_policy = [&](const std::string& name) {
    return lacking.policies.contains(name);
  };
  const auto lacks_group = [&](const std::string& name) {
    const auto group = stored.groups.find(name);
    return group == stored.groups.end() ? lacking.groups.contains(name)
                                        : absl::c_any_of(group->second.policies, lacks_policy);
  };
  for (const auto& [name, mapping] : stored.mappings)
    stored.lacks_mappings |= absl::c_any_of(mapping.policies().names(), lacks_policy);
  if (stored.lacks_mappings) stored.mappings.clear();
  for (auto& [name, user] : stored.users) {
    user.disabled |= stored.lacks_mappings && s3::ldap::IsDirectoryUser(user);
    user.disabled |=
        absl::c_any_of(user.policies, lacks_policy) || absl::c_any_of(user.groups, lacks_group);
  }
  return lacking;
}

absl::Status WriteIdentities(client::Client& client, const api::Identities& changes,
                             const StoredIdentities& stored,
                             absl::FunctionRef<absl::Status()> go_on, size_t writers_max) {
  const auto write_each = [&](int count, absl::FunctionRef<absl::Status(int)> write) {
    const auto write_one = [&](int i) -> absl::Status {
      RETURN_IF_ERROR(go_on());
      return write(i);
    };
    return client::CallInParallel(count, write_one, writers_max);
  };
  RETURN_IF_ERROR(write_each(changes.policies_size(), [&](int i) {
    const auto& entry = changes.policies(i);
    return client::NamedPolicies(client).Put(entry.name(), entry.policy()).status();
  }));
  RETURN_IF_ERROR(write_each(changes.groups_size(), [&](int i) {
    const auto& entry = changes.groups(i);
    const auto change = [&entry](client::UserGroup& group) { ApplyEntry(entry, group); };
    return client::UserGroups(client).Change(entry.name(), /*create=*/true, change).status();
  }));
  RETURN_IF_ERROR(write_each(changes.removed_users().names_size(), [&](int i) {
    const std::string& id = changes.removed_users().names(i);
    return client::RemovedUsers(client).Add(std::string(s3::iam::NameOfAccount(id)),
                                            {.incarnation = s3::iam::IncarnationOfAccount(id)});
  }));
  std::set<std::string> key_holders;
  for (const auto& [id, key] : stored.keys) key_holders.insert(key.user);
  client::Users users(client);
  RETURN_IF_ERROR(write_each(changes.users_size(), [&](int i) {
    const auto& entry = changes.users(i);
    return WriteUser(users, entry, stored.users.contains(entry.name()),
                     key_holders.contains(entry.name()));
  }));
  // After the users, because a mapping lets them log in unless they are disabled.
  RETURN_IF_ERROR(WriteMappingEntries(client, changes.ldap()));
  client::AccessKeys keys(client);
  return write_each(changes.keys_size(), [&](int i) { return WriteKey(keys, changes.keys(i)); });
}

void AddIdentityTransferMethods(Handlers& handlers) {
  handlers.Add(ExportIdentities, ImportIdentities, RecordOrigin);
}

std::string OriginName(const api::Identities::Policy& policy) { return "policy " + policy.name(); }
std::string OriginName(const api::Identities::Group& group) { return "group " + group.name(); }
std::string OriginName(const api::Identities::User& user) { return "user " + user.name(); }
std::string OriginName(const api::Identities::Key& key) { return "key " + key.id(); }
std::string OriginName(const api::Identities::Mapping& mapping) {
  return "mapping " + MappingName(mapping);
}

s3::FieldDigests DigestFields(const Message& entry) {
  s3::FieldDigests digests = {{kExistenceField, ""}};
  std::vector<const FieldDescriptor*> fields;
  entry.GetReflection()->ListFields(entry, &fields);
  for (const FieldDescriptor* field : fields) {
    // The first field is the name.
    if (field->number() == 1 || absl::c_linear_search(kFixedFields, field->name())) continue;
    if (!field->is_repeated()) {
      digests[std::string(field->name())] = s3::DigestOfValue(ComparableValue(entry, *field));
      continue;
    }
    for (const std::string& member : static_cast<const api::Identities::Group&>(entry).members())
      digests[kMemberField + member] = "true";
  }
  return digests;
}

s3::Supplied DigestIdentities(const api::Identities& identities) {
  s3::Supplied supplied;
  const auto add = [&supplied](const auto& entries) {
    for (const auto& entry : entries) supplied[OriginName(entry)] = DigestFields(entry);
  };
  add(identities.policies());
  add(identities.groups());
  add(identities.users());
  add(identities.ldap().mappings());
  add(identities.keys());
  return supplied;
}

void OmitFields(
    Message& entry,
    absl::FunctionRef<bool(const std::string& field, const std::string& digest)> omits) {
  for (const auto& [field, digest] : DigestFields(entry)) {
    if (field == kExistenceField || !omits(field, digest)) continue;
    if (absl::string_view member = field; absl::ConsumePrefix(&member, kMemberField)) {
      auto& members = *static_cast<api::Identities::Group&>(entry).mutable_members();
      members.erase(std::remove(members.begin(), members.end(), member), members.end());
    } else {
      entry.GetReflection()->ClearField(&entry, entry.GetDescriptor()->FindFieldByName(field));
    }
  }
}

std::vector<api::RecordOriginRequest> PlanOriginRequests(const std::string& source,
                                                         const s3::Supplied& changes) {
  constexpr size_t kBatchBytesMax = KiB(256);  // JSON needs more
  std::vector<api::RecordOriginRequest> requests;
  size_t bytes = 0;
  for (const auto& [name, digests] : changes) {
    if (requests.empty() || bytes > kBatchBytesMax) {
      requests.emplace_back().set_source(source);
      bytes = 0;
    }
    bytes += (*requests.back().add_entries() = OriginMessage(name, digests)).ByteSizeLong();
  }
  return requests;
}

void SplitPrimaryKeys(api::Identities& identities) {
  for (api::Identities::User& user : *identities.mutable_users()) {
    if (!user.has_secret()) continue;
    api::Identities::Key& key = *identities.add_keys();
    key.set_id(user.name());
    key.set_user(user.name());
    key.set_secret(user.secret());
    user.clear_secret();
  }
}

}  // namespace ballast::admin
