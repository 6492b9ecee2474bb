// SPDX-License-Identifier: Apache-2.0
#include "admin/minio/iam_archive.h"

#include <zip.h>

#include <algorithm>
#include <array>
#include <memory>
#include <set>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/status/status.h"
#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/strip.h"
#include "admin/message_json.h"
#include "admin/methods/ldap/entries.h"
#include "admin/minio/json_fields.h"
#include "admin/zip_writer.h"
#include "catalog/policy/grants.h"
#include "catalog/policy/policy.h"
#include "common/base/json_syntax.h"
#include "common/base/status_macros.h"
#include "common/env/memory_budget.h"
#include "s3/integrations/ldap/person.h"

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
    return OmitMapping(name, entry, "group");
  }

  absl::Status OmitMapping(const std::string& name, const Value& entry, const char* kind = "user") {
    if (Fields(entry).Text("policy").empty()) return absl::OkStatus();
    return Omit(kind, name, absl::StrCat("it has policies, but is no ", kind, "; ", kOfProvider));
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

constexpr absl::string_view kAssetPrefix = "iam-assets/";
constexpr absl::string_view kAssetSuffix = ".json";
constexpr zip_int64_t kZipEntriesMax = 1000;

using ZipSource = std::unique_ptr<zip_source_t, decltype(&zip_source_free)>;
using Zip = std::unique_ptr<zip_t, decltype(&zip_discard)>;

absl::Status DamagedArchive(absl::string_view why) {
  return absl::InvalidArgumentError(absl::StrCat("the archive cannot be read: ", why));
}

absl::Status ArchiveTooLarge(size_t bytes_max) {
  return DamagedArchive(absl::StrCat("it holds more than ", bytes_max >> 20, " MiB"));
}

// Reads to the end, where the library verifies the checksum. The declared size is not trusted.
absl::StatusOr<std::string> ReadZipEntry(zip_t* zip, zip_int64_t index, size_t bytes_left,
                                         size_t bytes_max) {
  const std::unique_ptr<zip_file_t, decltype(&zip_fclose)> file(zip_fopen_index(zip, index, 0),
                                                                zip_fclose);
  if (file == nullptr) return DamagedArchive(zip_strerror(zip));
  std::string content;
  std::array<char, KiB(16)> buffer;
  while (true) {
    const zip_int64_t count = zip_fread(file.get(), buffer.data(), buffer.size());
    if (count < 0) return DamagedArchive(zip_file_strerror(file.get()));
    if (count == 0) return content;
    content.append(buffer.data(), count);
    if (content.size() > bytes_left) return ArchiveTooLarge(bytes_max);
  }
}

}  // namespace

ExportedArchive ArchiveOfIdentities(const api::Identities& identities, absl::string_view root_user,
                                    absl::Time now) {
  return ArchiveWriter(identities, root_user, now).Write();
}

absl::StatusOr<ArchiveIdentities> IdentitiesOfArchive(const ArchiveFiles& files,
                                                      absl::string_view root_user) {
  return ArchiveReader(files, root_user).Read();
}

absl::StatusOr<ArchiveFiles> UnzipFiles(absl::string_view zip, absl::string_view prefix,
                                        absl::string_view suffix, int64_t entries_max,
                                        size_t bytes_max) {
  if (zip.size() > bytes_max) return ArchiveTooLarge(bytes_max);
  const ZipSource source(zip_source_buffer_create(zip.data(), zip.size(), 0, nullptr),
                         zip_source_free);
  const Zip archive(source == nullptr
                        ? nullptr
                        : zip_open_from_source(source.get(), ZIP_RDONLY | ZIP_CHECKCONS, nullptr),
                    zip_discard);
  if (archive == nullptr) return DamagedArchive("it is not a ZIP file, or it is incomplete");
  zip_source_keep(source.get());  // the archive has taken one reference
  const zip_int64_t count = zip_get_num_entries(archive.get(), 0);
  if (count > entries_max) return DamagedArchive("it has too many files");
  ArchiveFiles files;
  size_t bytes_left = bytes_max;
  for (zip_int64_t index = 0; index < count; ++index) {
    const char* const path = zip_get_name(archive.get(), index, 0);
    if (path == nullptr) return DamagedArchive(zip_strerror(archive.get()));
    absl::string_view name = path;
    if (!absl::ConsumePrefix(&name, prefix) || !absl::ConsumeSuffix(&name, suffix)) continue;
    ASSIGN_OR_RETURN(std::string content,
                     ReadZipEntry(archive.get(), index, bytes_left, bytes_max));
    bytes_left -= content.size();
    if (!files.emplace(name, std::move(content)).second)
      return DamagedArchive("it has two files of one name");
  }
  return files;
}

absl::StatusOr<ArchiveFiles> UnzipArchive(absl::string_view zip, size_t bytes_max) {
  ASSIGN_OR_RETURN(ArchiveFiles files,
                   UnzipFiles(zip, kAssetPrefix, kAssetSuffix, kZipEntriesMax, bytes_max));
  if (files.empty()) return DamagedArchive("it has no JSON file in iam-assets/");
  return files;
}

size_t UploadedArchiveBytesMax() {
  return std::min<uint64_t>(kArchiveBytesMax, ProcessMemoryBudget().document_bytes / 8);
}

absl::StatusOr<ArchiveFiles> UnzipUploadedArchive(absl::string_view zip) {
  const size_t bytes_max = UploadedArchiveBytesMax();
  ASSIGN_OR_RETURN(ArchiveFiles files, UnzipArchive(zip, bytes_max));
  // No export comes near this density.
  const size_t values_max = bytes_max / 12;
  size_t values = 0;
  for (const auto& [name, text] : files)
    values += absl::c_count_if(text, [](char c) { return c == ',' || c == '[' || c == '{'; });
  if (values > values_max)
    return DamagedArchive(absl::StrCat("it holds more than ", values_max, " values"));
  return files;
}

absl::StatusOr<std::string> ZipArchive(const ExportedArchive& archive, absl::Time now) {
  ArchiveFiles entries;
  for (const auto& [name, content] : archive.files)
    entries[absl::StrCat(kAssetPrefix, name, kAssetSuffix)] = content;
  for (const Omission& one : archive.omissions)
    absl::StrAppend(&entries["omitted.txt"], one.kind, " ", one.name, ": ", one.reason, "\n");
  return ZipFiles(entries, now);
}

absl::StatusOr<std::string> ZipFiles(const ArchiveFiles& entries, absl::Time now) {
  std::string bytes;
  const auto append = [&bytes](absl::string_view head, absl::string_view data) {
    absl::StrAppend(&bytes, head, data);
    return absl::OkStatus();
  };
  ZipWriter zip(append, /*file_mode=*/0600);  // they hold secrets
  for (const auto& [path, content] : entries) {
    RETURN_IF_ERROR(zip.Begin(path, now));
    RETURN_IF_ERROR(zip.Write(content));
    zip.End();
  }
  RETURN_IF_ERROR(zip.Finish());
  return bytes;
}

}  // namespace ballast::admin::minio
