// SPDX-License-Identifier: Apache-2.0
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/algorithm/container.h"
#include "absl/status/status.h"
#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "common/base/json_syntax.h"
#include "common/base/status_macros.h"
#include "gateway/admin/ldap/entries.h"
#include "gateway/admin/message_json.h"
#include "gateway/admin/minio/iam_archive.h"
#include "gateway/admin/minio/json_fields.h"
#include "gateway/s3/ldap/person.h"
#include "gateway/s3/policy/grants.h"

namespace ballast::admin::minio {
namespace {

constexpr absl::string_view kMinioBuiltInPolicies[] = {"consoleAdmin", "diagnostics", "readonly",
                                                       "readwrite", "writeonly"};
constexpr char kOfProvider[] = "it may belong to an OpenID provider";

absl::Status InFile(absl::string_view file, absl::string_view entry, const absl::Status& error) {
  return absl::InvalidArgumentError(absl::StrCat(
      file, ".json: ",
      entry.empty() ? "" : absl::StrCat("'", entry.substr(0, kQuotedNameBytesMax), "': "),
      error.message()));
}

absl::StatusOr<Value> ParseArchivedJson(absl::string_view subject, absl::string_view text) {
  absl::StatusOr<Value> value = ParseJson(text);
  if (!value.ok()) return absl::InvalidArgumentError(InvalidJsonText(subject, text));
  return value;
}

// MinIO enforces the claim, and the export repeats it as a document.
absl::StatusOr<std::string> PolicyOfClaims(const Value& account) {
  const Value claims = account.value("claims", Value());
  if (!claims.contains("sessionPolicy")) return "";
  std::string text;
  if (!claims["sessionPolicy"].is_string() ||
      !absl::Base64Unescape(claims["sessionPolicy"].get<std::string>(), &text)) {
    return absl::InvalidArgumentError("the claim 'sessionPolicy' must be in base64");
  }
  Value holder = Value::object();
  ASSIGN_OR_RETURN(holder["sessionPolicy"], ParseArchivedJson("the claim 'sessionPolicy'", text));
  Fields fields(holder);
  std::string policy = fields.KeyPolicy("sessionPolicy").value_or("");
  RETURN_IF_ERROR(fields.status());
  return policy;
}

bool OnlyAllows(const Value& policy) {
  const Value statements = policy.value("Statement", Value());
  return absl::c_all_of(statements, [](const Value& statement) {
    return statement.contains("Effect") && statement["Effect"] == "Allow";
  });
}

class ArchiveReader {
 public:
  ArchiveReader(const ArchiveFiles& files, absl::string_view root_user)
      : files_(files), root_user_(root_user) {}

  absl::StatusOr<ArchiveIdentities> Read() && {
    RETURN_IF_ERROR(ForEach("policies", &ArchiveReader::AddPolicy));
    RETURN_IF_ERROR(ForEach("users", &ArchiveReader::AddUser));
    RETURN_IF_ERROR(ForEach("groups", &ArchiveReader::AddGroup));
    RETURN_IF_ERROR(ForEach("svcaccts", &ArchiveReader::AddKey));
    if (const absl::Status status = AddNativeEntries(); !status.ok())
      return InFile("ballast", "", status);
    RETURN_IF_ERROR(ForEach("user_mappings", &ArchiveReader::AddUserMapping));
    RETURN_IF_ERROR(ForEach("group_mappings", &ArchiveReader::AddGroupMapping));
    RETURN_IF_ERROR(ForEach("stsuser_mappings", &ArchiveReader::AddStsMapping));
    FinishLdap();
    return std::move(result_);
  }

 private:
  using AddEntry = absl::Status (ArchiveReader::*)(const std::string& name, const Value& entry);

  absl::Status ForEach(const std::string& file, AddEntry add) {
    if (!files_.contains(file)) return absl::OkStatus();
    const absl::StatusOr<Value> entries = ParseArchivedJson("it", files_.at(file));
    if (!entries.ok()) return InFile(file, "", entries.status());
    if (!entries->is_object() && !entries->is_null())
      return InFile(file, "", absl::InvalidArgumentError("it is not a valid JSON object"));
    for (const auto& entry : entries->items()) {
      absl::Status status = Fields(entry.value()).status();
      if (status.ok()) status = (this->*add)(entry.key(), entry.value());
      if (!status.ok()) return InFile(file, entry.key(), status);
    }
    return absl::OkStatus();
  }

  absl::Status Omit(const char* kind, const std::string& name, std::string reason) {
    result_.omissions.push_back({kind, name, std::move(reason)});
    return absl::OkStatus();
  }

  absl::Status AddPolicy(const std::string& name, const Value& document) {
    // An emptied built-in policy must not get its rights back.
    const bool empty = LacksStatements(document);
    if (empty && !absl::c_linear_search(kMinioBuiltInPolicies, name))
      return Omit("policy", name, "it has no statement");
    policies_.insert(name);
    only_allows_[name] = OnlyAllows(document);
    api::Identities::Policy& policy = *result_.identities.add_policies();
    policy.set_name(name);
    policy.set_policy(empty ? R"({"Version":"2012-10-17","Statement":[]})"
                            : StablePolicyText(document));
    return absl::OkStatus();
  }

  absl::Status AddUser(const std::string& name, const Value& entry) {
    if (name == s3::iam::kStoreAccount)
      return Omit("user", name, "the name is that of the store's own account");
    Fields fields(entry);
    api::Identities::User& user = *result_.identities.add_users();
    users_[name] = &user;
    user.set_name(name);
    user.set_secret(fields.Text("secretKey"));
    user.set_disabled(fields.Disabled("status").value_or(false));
    user.set_minio_rules(true);
    // An empty list takes away what an earlier import gave.
    if (files_.contains("user_mappings")) user.mutable_policies();
    if (files_.contains("groups")) user.mutable_groups();
    return fields.status();
  }

  absl::Status AddGroup(const std::string& name, const Value& entry) {
    Fields fields(entry);
    api::Identities::Group& group = *result_.identities.add_groups();
    groups_[name] = &group;
    group.set_name(name);
    group.set_disabled(fields.Disabled("status").value_or(false));
    if (files_.contains("group_mappings")) group.mutable_policies();
    for (const std::string& member : fields.Texts("members")) {
      if (users_.contains(member)) {
        users_[member]->mutable_groups()->add_names(name);
      } else {
        RETURN_IF_ERROR(Omit("user", member,
                             absl::StrCat("the group '", name, "' names it, but it is no user")));
      }
    }
    return fields.status();
  }

  absl::Status AddKey(const std::string& id, const Value& entry) {
    Fields fields(entry);
    api::Identities::Key key;
    key.set_id(id);
    key.set_user(fields.Text("parent"));
    key.set_secret(fields.Text("secretKey"));
    key.set_disabled(fields.Disabled("status").value_or(false));
    key.set_name(fields.Line("name"));
    key.set_description(fields.Line("description"));
    key.set_expires_unix_ms(fields.Expiry("expiration").value_or(0));
    key.set_policy(fields.KeyPolicy("sessionPolicy").value_or(""));
    RETURN_IF_ERROR(fields.status());
    if (key.policy().empty()) {
      ASSIGN_OR_RETURN(*key.mutable_policy(), PolicyOfClaims(entry));
    }
    if (IsDn(key.user()) && entry.value("claims", Value()).contains("ldapUser")) {
      RETURN_IF_ERROR(AddLdapParent(entry, key));
    } else if (!users_.contains(key.user())) {
      if (root_user_.empty() || key.user() != root_user_) {
        return Omit("key", id,
                    absl::StrCat("its parent '", key.user(),
                                 "' is neither a user nor the root user; ", kOfProvider));
      }
      key.set_user(std::string(s3::iam::kStoreAccount));
    }
    *result_.identities.add_keys() = std::move(key);
    return absl::OkStatus();
  }

  absl::Status AddLdapParent(const Value& entry, api::Identities::Key& key) {
    Fields fields(entry);
    Fields claims(entry["claims"]);
    const std::string account = s3::ldap::AccountOf(key.user());
    api::Identities::LdapUser& user = ldap_users_[account].emplace_back();
    const std::string actual = claims.Text("ldapActualUser");
    user.set_dn(s3::ldap::AccountOf(actual) == account ? actual : key.user());
    if (const std::string name = claims.Text("ldapUsername"); !IsDn(name)) user.set_username(name);
    user.set_id(claims.Text("ballastLdapId"));
    for (const std::string& dn : fields.Texts("groups")) user.add_groups(dn);
    key.set_user(account);
    return fields.status().ok() ? claims.status() : fields.status();
  }

  // The spellings of one DN share their policies.
  absl::Status AddLdapMapping(const std::string& dn, bool group, const Value& entry) {
    api::Identities::Mapping& mapping = mappings_[MappingName(dn, group)];
    mapping.set_dn(dn);
    mapping.set_group(group);
    return Attach(dn, entry, *mapping.mutable_policies());
  }

  absl::Status AddStsMapping(const std::string& name, const Value& entry) {
    return IsDn(name) ? AddLdapMapping(name, /*group=*/false, entry) : OmitMapping(name, entry);
  }

  // Some keys may have outdated groups. A group stays if all have it, or if it may deny something.
  api::Identities::LdapUser MergeLdapParents(
      const std::vector<api::Identities::LdapUser>& of_keys) const {
    api::Identities::LdapUser user;
    user.set_dn(of_keys.front().dn());
    std::map<std::string, std::vector<std::string>> groups;  // each key's spelling, by MappingName
    for (const api::Identities::LdapUser& one : of_keys) {
      if (user.username().empty()) user.set_username(one.username());
      if (user.id().empty()) user.set_id(one.id());
      for (const std::string& dn : one.groups())
        groups[MappingName(dn, /*group=*/true)].push_back(dn);
    }
    for (const auto& [name, dns] : groups) {
      const bool may_deny = mappings_.contains(name) && !mappings_.at(name).only_allows();
      if (may_deny || dns.size() >= of_keys.size()) user.add_groups(dns.front());
    }
    return user;
  }

  void FinishLdap() {
    for (const absl::string_view name : kMinioBuiltInPolicies) only_allows_.emplace(name, true);
    for (auto& [name, mapping] : mappings_) {
      mapping.set_only_allows(
          absl::c_all_of(mapping.policies().names(),
                         [this](const std::string& one) { return only_allows_[one]; }));
      *result_.identities.mutable_ldap()->add_mappings() = mapping;
    }
    for (const auto& [account, of_keys] : ldap_users_) {
      api::Identities::User& user = *result_.identities.add_users();
      user.set_name(account);
      *user.mutable_ldap() = MergeLdapParents(of_keys);
    }
  }

  absl::Status AddNativeEntries() {
    if (!files_.contains("ballast")) return absl::OkStatus();
    ASSIGN_OR_RETURN(const Value json, ParseArchivedJson("it", files_.at("ballast")));
    api::Identities native;
    RETURN_IF_ERROR(FromJson(json, UnknownFields::kReject, native));
    for (const api::Identities::Policy& policy : native.policies()) policies_.insert(policy.name());
    result_.identities.MergeFrom(native);
    return absl::OkStatus();
  }

  // MinIO ignores the name of a policy that it does not have.
  absl::Status Attach(const std::string& holder, const Value& entry,
                      api::Identities::Names& attached) {
    Fields fields(entry);
    for (const std::string& name : SplitNames(fields.Text("policy"))) {
      if (!files_.contains("policies") || policies_.contains(name) ||
          absl::c_linear_search(kMinioBuiltInPolicies, name)) {
        attached.add_names(name);
      } else {
        RETURN_IF_ERROR(Omit("policy", name,
                             absl::StrCat("it is attached to '", holder, "', but does not exist")));
      }
    }
    return fields.status();
  }

  absl::Status AddUserMapping(const std::string& name, const Value& entry) {
    return users_.contains(name) ? Attach(name, entry, *users_[name]->mutable_policies())
                                 : OmitMapping(name, entry);
  }

  absl::Status AddGroupMapping(const std::string& name, const Value& entry) {
    if (IsDn(name) && !groups_.contains(name)) return AddLdapMapping(name, /*group=*/true, entry);
    if (groups_.contains(name)) return Attach(name, entry, *groups_[name]->mutable_policies());
    if (Fields(entry).Text("policy").empty()) return absl::OkStatus();
    return Omit("group", name, absl::StrCat("it has policies, but is no group; ", kOfProvider));
  }

  absl::Status OmitMapping(const std::string& name, const Value& entry) {
    if (Fields(entry).Text("policy").empty()) return absl::OkStatus();
    return Omit("user", name, absl::StrCat("it has policies, but is no user; ", kOfProvider));
  }

  const ArchiveFiles& files_;
  const absl::string_view root_user_;
  ArchiveIdentities result_;
  std::set<std::string> policies_;
  std::map<std::string, bool> only_allows_;  // by policy
  MappingEntries mappings_;
  std::map<std::string, std::vector<api::Identities::LdapUser>> ldap_users_;  // one for each key
  // They point into `result_`.
  std::map<std::string, api::Identities::User*> users_;
  std::map<std::string, api::Identities::Group*> groups_;
};

}  // namespace

absl::StatusOr<ArchiveIdentities> IdentitiesOfArchive(const ArchiveFiles& files,
                                                      absl::string_view root_user) {
  return ArchiveReader(files, root_user).Read();
}

}  // namespace ballast::admin::minio
