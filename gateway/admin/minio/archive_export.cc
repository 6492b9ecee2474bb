// SPDX-License-Identifier: Apache-2.0
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "common/base/status_macros.h"
#include "gateway/admin/ldap/entries.h"
#include "gateway/admin/message_json.h"
#include "gateway/admin/minio/iam_archive.h"
#include "gateway/admin/minio/json_fields.h"
#include "gateway/s3/ldap/dn.h"
#include "gateway/s3/policy/grants.h"
#include "gateway/s3/policy/policy.h"

namespace ballast::admin::minio {
namespace {

// One service account beyond MinIO's limits makes it skip an arbitrary part of the others.
constexpr size_t kMinioIdBytesMax = 20;
constexpr size_t kMinioSecretBytesMax = 40;
constexpr size_t kMinioKeyPolicyBytesMax = 4096;
constexpr size_t kMinioUserBytesMin = 3;
constexpr absl::Duration kMinioLifetimeMin = absl::Minutes(15);
constexpr absl::Duration kMinioLifetimeMax = absl::Hours(365 * 24);

// The functions of this file return the reason for an omission as an error.
template <typename... Parts>
absl::Status Because(const Parts&... parts) {
  return absl::FailedPreconditionError(absl::StrCat(parts...));
}

// In MinIO, "*" and NotAction also allow the admin actions.
absl::Status ConfineActions(Value& statement) {
  if (!statement.is_object() || statement.value("Effect", Value()) != "Allow")
    return absl::OkStatus();
  if (!statement.contains("Action"))
    return Because("in MinIO, a policy with NotAction would allow administration");
  Value& actions = statement["Action"];
  if (!actions.is_array()) actions = Value::array({actions});
  for (Value& action : actions) {
    if (action == "*") action = "s3:*";
    const std::string text = action.is_string() ? action.get<std::string>() : "";
    if (text.find(':') >= text.find_first_of("*?"))
      return Because("in MinIO, the action '", text, "' could allow administration");
  }
  return absl::OkStatus();
}

absl::StatusOr<Value> ExportPolicy(const std::string& text) {
  Value policy = PolicyForMinio(text);
  if (LacksStatements(policy)) return Because("the policy has no statement");
  if (policy["Version"] != "2012-10-17" && absl::StrContains(TextOf(policy), "${"))
    return Because("MinIO would replace variables, which the policy's Version does not have");
  policy["Version"] = "2012-10-17";
  for (Value& statement : policy["Statement"]) RETURN_IF_ERROR(ConfineActions(statement));
  if (TextOf(policy).size() > s3::iam::kPolicyBytesMax)
    return Because("the policy is too long in MinIO's form");
  return policy;
}

Value MappingOf(const api::Identities::Names& policies) {
  return {{"version", 1}, {"policy", absl::StrJoin(policies.names(), ",")}};
}

class ArchiveWriter {
 public:
  ArchiveWriter(const api::Identities& all, absl::string_view root_user, absl::Time now)
      : all_(all), root_user_(root_user), now_(now) {
    for (const char* file : {"policies", "users", "groups", "svcaccts", "user_mappings",
                             "group_mappings", "stsuser_mappings"}) {
      files_[file] = Value::object();
    }
    for (const api::Identities::Group& group : all.groups()) {
      for (const std::string& member : group.members()) groups_of_[member].insert(group.name());
    }
    for (const api::Identities::User& user : all.users())
      groups_of_[user.name()].insert(user.groups().names().begin(), user.groups().names().end());
    for (const api::Identities::Key& key : all.keys()) {
      if (key.id() == key.user()) limited_primary_keys_.insert(key.id());
    }
  }

  ExportedArchive Write() && {
    for (const api::Identities::Policy& policy : all_.policies()) {
      if (!Omitted("policy", policy.name(), AddPolicy(policy))) continue;
      *native_.add_policies() = policy;
      omitted_policies_.insert(policy.name());
    }
    for (const api::Identities::Group& group : all_.groups()) {
      if (!Omitted("group", group.name(), AddGroup(group))) continue;
      api::Identities::Group& copy = *native_.add_groups() = group;
      copy.clear_members();
      omitted_groups_.insert(group.name());
    }
    AddLdapMappings();
    for (api::Identities::User user : all_.users()) {
      if (!Omitted("user", user.name(), user.has_ldap() ? AddLdapUser(user) : AddUser(user)))
        continue;
      const std::set<std::string>& groups = groups_of_[user.name()];
      user.mutable_groups()->mutable_names()->Assign(groups.begin(), groups.end());
      *native_.add_users() = std::move(user);
    }
    for (const api::Identities::Key& key : all_.keys()) {
      if (Omitted("key", key.id(), AddKey(key))) *native_.add_keys() = key;
    }
    // MinIO has a directory user only as the parent of a key.
    for (const api::Identities::Key& key : native_.keys()) {
      if (ldap_users_.contains(key.user()) && ldap_parents_.insert(key.user()).second)
        *native_.add_users() = ldap_users_[key.user()];
    }
    for (const auto& [name, content] : files_) result_.files[name] = TextOf(content);
    if (!result_.omissions.empty()) result_.files["ballast"] = JsonText(ToJson(native_));
    return std::move(result_);
  }

 private:
  bool Omitted(const char* kind, const std::string& name, const absl::Status& added) {
    if (!added.ok()) result_.omissions.push_back({kind, name, std::string(added.message())});
    return !added.ok();
  }

  // An omitted policy may have a Deny.
  absl::Status CheckAttached(const api::Identities::Names& policies) const {
    for (const std::string& name : policies.names()) {
      if (omitted_policies_.contains(name)) return Because("its policy '", name, "' is omitted");
    }
    return absl::OkStatus();
  }

  absl::Status AddPolicy(const api::Identities::Policy& policy) {
    ASSIGN_OR_RETURN(Value document, ExportPolicy(policy.policy()));
    files_["policies"][policy.name()] = std::move(document);
    return absl::OkStatus();
  }

  absl::Status AddGroup(const api::Identities::Group& group) {
    if (group.disabled()) return Because("it is disabled, and MinIO's import would enable it");
    RETURN_IF_ERROR(CheckAttached(group.policies()));
    files_["groups"][group.name()] = {
        {"version", 1}, {"status", "enabled"}, {"members", Value::array()}};
    if (!group.policies().names().empty())
      files_["group_mappings"][group.name()] = MappingOf(group.policies());
    return absl::OkStatus();
  }

  static bool IsRestricted(const api::Identities::User& user) {
    return user.disabled() || !user.policy().empty() ||
           (user.has_minio_rules() && !user.minio_rules());
  }

  void AddLdapMappings() {
    absl::Status all;
    for (const auto& mapping : all_.ldap().mappings()) {
      if (!mapping.only_allows() && !CheckAttached(mapping.policies()).ok())
        all.Update(Because(LacksDenyingMapping(MappingName(mapping))));
    }
    for (const api::Identities::User& user : all_.users()) {
      if (user.has_ldap() && IsRestricted(user))
        all.Update(Because("MinIO would let '", user.ldap().dn(), "' log in without restrictions"));
    }
    for (const auto& mapping : all_.ldap().mappings()) {
      absl::Status status = CheckAttached(mapping.policies());
      status.Update(all);
      if (Omitted("mapping", MappingName(mapping), status)) {
        *native_.mutable_ldap()->add_mappings() = mapping;
      } else {
        files_[mapping.group() ? "group_mappings" : "stsuser_mappings"][mapping.dn()] =
            MappingOf(mapping.policies());
      }
    }
  }

  absl::Status AddLdapUser(const api::Identities::User& user) {
    if (user.ldap().suspended_unix_ms() != 0) return Because("the directory lacks the user");
    if (IsRestricted(user) || user.has_limits() || (user.has_manage_keys() && !user.manage_keys()))
      return Because("MinIO has no settings for a directory user");
    ldap_users_[user.name()] = user;
    return absl::OkStatus();
  }

  void SetLdapParent(const std::string& name, Value& account) {
    const api::Identities::LdapUser& user = ldap_users_[name].ldap();
    const std::string dn = s3::ldap::NormalizeDn(user.dn()).value_or(user.dn());
    account["parent"] = dn;
    account["groups"] = std::vector<std::string>(user.groups().begin(), user.groups().end());
    account["claims"] = {{"ldapUser", dn},
                         {"ldapActualUser", user.dn()},
                         {"ldapUsername", user.username()},
                         {"ballastLdapId", user.id()}};
    ldap_parents_.insert(name);
  }

  absl::Status CheckUser(const api::Identities::User& user) {
    if (!user.minio_rules())
      return Because("MinIO has no owners, and would read the user's policies differently");
    if (!user.policy().empty()) return Because("MinIO's users have no policy of their own");
    if (user.has_limits()) return Because("MinIO has no rate limits for a user");
    if (user.has_manage_keys() && !user.manage_keys())
      return Because("MinIO would let the user create keys");
    if (user.name().size() < kMinioUserBytesMin || user.name() == root_user_)
      return Because("MinIO does not accept the name");
    if (user.secret().empty() || limited_primary_keys_.contains(user.name()))
      return Because("the user's primary key is missing or has limits");
    for (const std::string& group : groups_of_[user.name()]) {
      if (omitted_groups_.contains(group)) return Because("its group '", group, "' is omitted");
    }
    return CheckAttached(user.policies());
  }

  absl::Status AddUser(const api::Identities::User& user) {
    RETURN_IF_ERROR(CheckUser(user));
    files_["users"][user.name()] = {{"secretKey", user.secret()},
                                    {"status", StatusText(user.disabled())}};
    if (!user.policies().names().empty())
      files_["user_mappings"][user.name()] = MappingOf(user.policies());
    for (const std::string& group : groups_of_[user.name()]) {
      if (files_["groups"].contains(group))
        files_["groups"][group]["members"].push_back(user.name());
    }
    return absl::OkStatus();
  }

  absl::Status CheckKey(const api::Identities::Key& key) const {
    if (key.disabled()) return Because("it is disabled, and MinIO's import would enable it");
    if (key.read_only() || !key.buckets().names().empty())
      return Because("MinIO has no keys that are read-only or limited to buckets");
    if (key.secret().empty()) return Because("its secret cannot be read");
    if (key.id().size() > kMinioIdBytesMax || key.secret().size() > kMinioSecretBytesMax)
      return Because("its id or its secret is too long for MinIO");
    const absl::Duration lifetime =
        absl::Milliseconds(key.expires_unix_ms()) - (now_ - absl::UnixEpoch());
    if (key.expires_unix_ms() != 0 &&
        (lifetime < kMinioLifetimeMin || lifetime > kMinioLifetimeMax))
      return Because("MinIO accepts only an expiration in 15 minutes to 365 days");
    return absl::OkStatus();
  }

  absl::Status AddKey(const api::Identities::Key& key) {
    const bool of_store = key.user() == s3::iam::kStoreAccount;
    const bool of_ldap = ldap_users_.contains(key.user());
    if (!of_store && !of_ldap && !files_["users"].contains(key.user()))
      return Because("its user is omitted");
    const std::string parent = of_store ? std::string(root_user_) : key.user();
    if (key.id() == parent) return absl::OkStatus();
    RETURN_IF_ERROR(CheckKey(key));
    Value account = {{"parent", parent},
                     {"accessKey", key.id()},
                     {"secretKey", key.secret()},
                     {"claims", Value::object()},
                     {"status", "on"},
                     {"name", key.name()},
                     {"description", key.description()},
                     {"expiration", TimeText(key.expires_unix_ms())}};
    if (!key.policy().empty()) {
      ASSIGN_OR_RETURN(account["sessionPolicy"], ExportPolicy(key.policy()));
      if (TextOf(account["sessionPolicy"]).size() > kMinioKeyPolicyBytesMax)
        return Because("its policy is too long for MinIO");
    }
    if (of_ldap) SetLdapParent(key.user(), account);
    files_["svcaccts"][key.id()] = std::move(account);
    return absl::OkStatus();
  }

  const api::Identities& all_;
  const absl::string_view root_user_;
  const absl::Time now_;
  std::map<std::string, std::set<std::string>> groups_of_;  // by user
  std::set<std::string> limited_primary_keys_;  // a plain one is only the secret of its user

  std::map<std::string, Value> files_;
  api::Identities native_;  // the omitted entries
  std::set<std::string> omitted_policies_;
  std::set<std::string> omitted_groups_;
  std::map<std::string, api::Identities::User> ldap_users_;  // that are not omitted
  std::set<std::string> ldap_parents_;                       // those that the archive has
  ExportedArchive result_;
};

}  // namespace

ExportedArchive ArchiveOfIdentities(const api::Identities& identities, absl::string_view root_user,
                                    absl::Time now) {
  return ArchiveWriter(identities, root_user, now).Write();
}

}  // namespace ballast::admin::minio
