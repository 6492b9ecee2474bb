// SPDX-License-Identifier: Apache-2.0
#include <openssl/crypto.h>

#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "admin/methods/ldap/entries.h"
#include "admin/minio/handlers.h"
#include "admin/minio/json_fields.h"
#include "catalog/policy/grants.h"
#include "common/base/status_macros.h"
#include "protos/admin_ldap.pb.h"
#include "protos/admin_s3.pb.h"
#include "s3/auth/sessions.h"
#include "s3/integrations/ldap/directory.h"

namespace ballast::admin::minio {
namespace {

using s3::iam::kStoreAccount;

std::string AccountOf(const api::AccessKey& key) {
  return key.has_user() ? key.user() : kStoreAccount;
}

// Absent unless the account is that of a directory user.
std::optional<client::User> FindLdapParent(const Exchange& exchange, const std::string& account) {
  if (!absl::StrContains(account, '$')) return std::nullopt;
  client::Users users(exchange.service.router().rights().directory().client());
  absl::StatusOr<client::User> user = users.Find(account);
  if (!user.ok() || !s3::ldap::IsDirectoryUser(*user)) return std::nullopt;
  return *std::move(user);
}

// The name that MinIO would have for the account.
std::string ParentName(const Exchange& exchange, const std::string& account) {
  if (const auto user = FindLdapParent(exchange, account)) return user->subject;
  return account == kStoreAccount ? exchange.RootUser() : account;
}

bool IsServiceAccount(const Exchange& exchange, const api::AccessKey& key) {
  return key.id() != (key.has_user() ? key.user() : exchange.RootUser()) &&
         !s3::IsLoginKey(key.id());
}

bool HasAllRightsOfParent(const api::AccessKey& key) {
  return key.policy().empty() && !key.read_only() && key.buckets().empty();
}

absl::StatusOr<api::AccessKey> ReadKey(const Exchange& exchange, const std::string& id,
                                       const absl::Status& not_found) {
  api::GetKeyRequest request;
  request.set_id(id);
  return exchange.Call<api::AccessKey>(request, not_found);
}

// The one that the parameter "accessKey" names.
absl::StatusOr<api::AccessKey> ReadServiceAccount(const Exchange& exchange) {
  ASSIGN_OR_RETURN(api::AccessKey key,
                   ReadKey(exchange, exchange.Parameter("accessKey"), NoSuchServiceAccount()));
  if (!IsServiceAccount(exchange, key)) return NoSuchServiceAccount();
  return key;
}

// The account that MinIO's name of a parent stands for. An empty name is the caller's. NoSuchUser for
// what can only be the DN or login name of a directory user.
absl::StatusOr<std::string> ResolveLocalParent(const Exchange& exchange, const std::string& name) {
  const std::string& own = exchange.requester.account;
  if (name.empty() || name == exchange.requester.access_key_id) {
    if (exchange.is_ldap() && !FindLdapParent(exchange, own).has_value())
      return s3::MakeError(kInvalidParameter, "the caller is not a directory user; name one");
    return own;
  }
  if (exchange.is_ldap() ||
      (exchange.reach == Reach::kOwnKeys && FindLdapParent(exchange, own).has_value()))
    return NoSuchUser();
  if (name == kStoreAccount || exchange.reach == Reach::kOwnKeys) return name;
  const absl::Status as_user = ReadUser(exchange, name).status();
  if (as_user.ok()) return name;
  if (s3::ErrorOf(as_user).http_status != 404) return as_user;
  ASSIGN_OR_RETURN(const api::AccessKey key, ReadKey(exchange, name, as_user));
  if (key.has_user() || !HasAllRightsOfParent(key)) return as_user;
  return kStoreAccount;
}

absl::StatusOr<std::string> ResolveParent(const Exchange& exchange, const std::string& name) {
  absl::StatusOr<std::string> local = ResolveLocalParent(exchange, name);
  if (s3::ErrorOf(local.status()).http_status != 404) return local;
  api::ListLdapKeysRequest request;
  request.add_users(name);
  ASSIGN_OR_RETURN(const auto found, exchange.Call<api::ListLdapKeysResponse>(request));
  if (found.accounts_size() > 1)
    return s3::MakeError(kInvalidParameter, "several users have had this login name; give a DN");
  if (found.accounts().empty()) return local;
  return found.accounts(0).user();
}

// Sets the request's user, if the parent has an account.
absl::StatusOr<api::AccessKey> CreateKeyOfParent(const Exchange& exchange,
                                                 const std::string& parent,
                                                 api::CreateKeyRequest& request) {
  const absl::StatusOr<std::string> account = ResolveLocalParent(exchange, parent);
  if (account.ok()) {
    if (*account != kStoreAccount) request.set_user(*account);
    return exchange.Call<api::AccessKey>(request, NoSuchUser());
  }
  if (s3::ErrorOf(account.status()).http_status != 404) return account.status();
  api::CreateLdapKeyRequest of_directory;
  of_directory.set_user(parent);
  *of_directory.mutable_key() = request;
  absl::StatusOr<api::AccessKey> key = exchange.Call<api::AccessKey>(
      of_directory, exchange.is_ldap() ? absl::OkStatus() : NoSuchUser());
  if (absl::IsAlreadyExists(key.status())) {
    ASSIGN_OR_RETURN(*request.mutable_user(), ResolveParent(exchange, parent));
  }
  RETURN_IF_ERROR(Recode(key.status(), absl::StatusCode::kNotFound, kUnknownUser));
  return key;
}

// Of all accounts that the caller may see, without one.
absl::StatusOr<api::ListKeysResponse> ReadKeys(const Exchange& exchange,
                                               const std::optional<std::string>& account) {
  api::ListKeysRequest request;
  request.set_omit_rights(true);
  if (account.has_value()) request.set_user(*account);
  return exchange.Call<api::ListKeysResponse>(request, NoSuchUser());
}

Value SummaryOf(const Exchange& exchange, const api::AccessKey& key) {
  Value summary = {{"accessKey", key.id()},
                   {"parentUser", ParentName(exchange, AccountOf(key))},
                   {"accountStatus", key.disabled() ? "off" : "on"},
                   {"impliedPolicy", HasAllRightsOfParent(key)},
                   {"expiration", TimeText(key.expires_unix_ms())}};
  if (!key.name().empty()) summary["name"] = key.name();
  if (!key.description().empty()) summary["description"] = key.description();
  return summary;
}

Value DetailsOf(const Exchange& exchange, const api::AccessKey& key) {
  Value details = SummaryOf(exchange, key);
  details["policy"] = key.policy().empty() ? "" : TextOf(PolicyForMinio(key.policy()));
  if (key.expires_unix_ms() == 0) details.erase("expiration");
  return details;
}

absl::StatusOr<Value> SummariesOf(const Exchange& exchange, const std::string& account) {
  ASSIGN_OR_RETURN(const api::ListKeysResponse all, ReadKeys(exchange, account));
  Value summaries = Value::array();
  for (const api::AccessKey& key : all.keys()) {
    if (IsServiceAccount(exchange, key)) summaries.push_back(SummaryOf(exchange, key));
  }
  return summaries;
}

// A directory user has no account before the first login or key.
absl::StatusOr<Value> SummariesOfParent(const Exchange& exchange, const std::string& name) {
  const absl::StatusOr<std::string> account = ResolveParent(exchange, name);
  if (IsDn(name) && s3::ErrorOf(account.status()).http_status == 404) return Value::array();
  RETURN_IF_ERROR(account.status());
  return SummariesOf(exchange, *account);
}

// The key of an earlier run of the same script: it has the wanted user and secret, and no right or
// lifetime beyond the wanted ones.
std::optional<api::AccessKey> FindRepeatedKey(const Exchange& exchange,
                                              const api::CreateKeyRequest& wanted) {
  absl::StatusOr<api::AccessKey> key = ReadKey(exchange, wanted.id(), absl::OkStatus());
  if (!key.ok() || key->user() != wanted.user() || !IsServiceAccount(exchange, *key))
    return std::nullopt;
  if (!wanted.policy().empty() &&
      wanted.policy() != StablePolicyText(PolicyForMinio(key->policy())))
    return std::nullopt;
  if (wanted.has_expires_unix_ms() &&
      (key->expires_unix_ms() == 0 || key->expires_unix_ms() > wanted.expires_unix_ms())) {
    return std::nullopt;
  }
  const std::string secret =
      exchange.service.router().rights().SecretOf(key->id(), "").value_or("");
  if (secret.empty() || secret.size() != wanted.secret().size() ||
      CRYPTO_memcmp(secret.data(), wanted.secret().data(), secret.size()) != 0) {
    return std::nullopt;
  }
  return *std::move(key);
}

absl::StatusOr<Value> ListAccessKeysOfAll(const Exchange& exchange) {
  Exchange as_lister = exchange;
  as_lister.requester.grant.action = "admin:ListUsers";
  const absl::StatusOr<api::ListUsersResponse> users = ReadUsers(as_lister);
  if (absl::IsPermissionDenied(users.status())) return ListingDenied();
  RETURN_IF_ERROR(users.status());
  ASSIGN_OR_RETURN(const api::ListKeysResponse all, ReadKeys(exchange, std::nullopt));
  Value by_parent = Value::object();
  for (const api::User& user : users->users()) {
    const bool is_ldap = user.provider() == s3::ldap::kProvider;
    if (is_ldap || !exchange.is_ldap())
      by_parent[is_ldap ? user.subject() : user.name()] = Value::array();
  }
  for (const api::AccessKey& key : all.keys()) {
    if (s3::IsLoginKey(key.id())) continue;
    const std::string parent = ParentName(exchange, AccountOf(key));
    if (exchange.is_ldap() && !by_parent.contains(parent)) continue;
    Value& summaries = by_parent[parent];
    if (IsServiceAccount(exchange, key)) summaries.push_back(SummaryOf(exchange, key));
  }
  return by_parent;
}

absl::StatusOr<Value> ListAccessKeysOfSome(const Exchange& exchange) {
  std::vector<std::string> names;
  for (const s3::QueryParameter& parameter : exchange.query.parameters()) {
    if (parameter.name == (exchange.is_ldap() ? "userDNs" : "users"))
      names.push_back(parameter.value);
  }
  if (names.empty()) names.push_back(ParentName(exchange, exchange.requester.account));
  Value by_parent = Value::object();
  for (const std::string& name : names) {
    const absl::StatusOr<std::string> account = ResolveParent(exchange, name);
    if (s3::ErrorOf(account.status()).http_status == 404) continue;
    RETURN_IF_ERROR(account.status());
    ASSIGN_OR_RETURN(by_parent[exchange.is_ldap() ? ParentName(exchange, *account) : name],
                     SummariesOf(exchange, *account));
  }
  return by_parent;
}

}  // namespace

Body AddServiceAccount(Exchange& exchange) {
  ASSIGN_OR_RETURN(const Value body, exchange.JsonBody());
  Fields fields(body);
  api::CreateKeyRequest request;
  request.set_id(fields.Text("accessKey"));
  request.set_secret(fields.Text("secretKey"));
  request.set_name(fields.Line("name"));
  request.set_description(fields.Line("description"));
  request.set_policy(fields.KeyPolicy("policy").value_or(""));
  if (const uint64_t expiry = fields.Expiry("expiration").value_or(0); expiry != 0)
    request.set_expires_unix_ms(expiry);
  const std::string parent = fields.Text("targetUser");
  RETURN_IF_ERROR(fields.status());
  absl::StatusOr<api::AccessKey> key = CreateKeyOfParent(exchange, parent, request);
  if (absl::IsAlreadyExists(key.status())) {
    if (auto repeated = FindRepeatedKey(exchange, request)) key = *std::move(repeated);
  }
  RETURN_IF_ERROR(Recode(key.status(), absl::StatusCode::kAlreadyExists, kIdTaken));
  return TextOf({{"credentials",
                  {{"accessKey", key->id()},
                   {"secretKey", request.secret().empty() ? key->secret() : request.secret()},
                   {"expiration", TimeText(key->expires_unix_ms())}}}});
}

Body UpdateServiceAccount(Exchange& exchange) {
  ASSIGN_OR_RETURN(const Value body, exchange.JsonBody());
  Fields fields(body);
  api::UpdateKeyRequest request;
  if (const std::string text = fields.Text("newSecretKey"); !text.empty()) request.set_secret(text);
  if (const std::string text = fields.Line("newName"); !text.empty()) request.set_name(text);
  if (const std::string text = fields.Line("newDescription"); !text.empty())
    request.set_description(text);
  if (const auto disabled = fields.Disabled("newStatus")) request.set_disabled(*disabled);
  if (const auto policy = fields.KeyPolicy("newPolicy")) request.set_policy(*policy);
  if (const auto expiry = fields.Expiry("newExpiration")) request.set_expires_unix_ms(*expiry);
  RETURN_IF_ERROR(fields.status());
  ASSIGN_OR_RETURN(const api::AccessKey key, ReadServiceAccount(exchange));
  request.set_id(key.id());
  return NoBody(exchange.Do(request, NoSuchServiceAccount()));
}

Body RemoveServiceAccount(Exchange& exchange) {
  ASSIGN_OR_RETURN(const api::AccessKey key, ReadServiceAccount(exchange));
  api::RemoveKeyRequest request;
  request.set_id(key.id());
  return NoBody(exchange.Do(request, NoSuchServiceAccount()));
}

Body DescribeServiceAccount(Exchange& exchange) {
  ASSIGN_OR_RETURN(const api::AccessKey key, ReadServiceAccount(exchange));
  Value info = DetailsOf(exchange, key);
  info.erase("accessKey");
  return TextOf(info);
}

Body DescribeAccessKey(Exchange& exchange) {
  ASSIGN_OR_RETURN(const api::AccessKey key, ReadServiceAccount(exchange));
  Value info = DetailsOf(exchange, key);
  info["userType"] = "Service Account";
  info["userProvider"] = "builtin";
  if (const auto user = FindLdapParent(exchange, key.user())) {
    info["userProvider"] = "ldap";
    info["ldapSpecificInfo"]["username"] = s3::ldap::PersonOf(*user).username;
  }
  return TextOf(info);
}

Body ListKeysOfLdapUser(Exchange& exchange) {
  ASSIGN_OR_RETURN(const Value summaries,
                   SummariesOfParent(exchange, exchange.Parameter("userDN")));
  const bool only_sessions = exchange.query.Get("listType") == "sts-only";
  return TextOf({{"serviceAccounts", only_sessions ? Value() : summaries}, {"stsKeys", nullptr}});
}

Body ListServiceAccounts(Exchange& exchange) {
  ASSIGN_OR_RETURN(const Value summaries, SummariesOfParent(exchange, exchange.Parameter("user")));
  return TextOf({{"accounts", summaries}});
}

Body ListAccessKeys(Exchange& exchange) {
  const absl::string_view type = exchange.query.Get("listType");
  if (type != "all" && type != "svcacc-only" && type != "sts-only" && type != "users-only")
    return s3::MakeError(kInvalidParameter, "'listType' is not valid");
  const bool of_all = exchange.query.Get("all") == "true";
  if (of_all && exchange.reach == Reach::kOwnKeys) return ListingDenied();
  ASSIGN_OR_RETURN(const Value by_parent,
                   of_all ? ListAccessKeysOfAll(exchange) : ListAccessKeysOfSome(exchange));
  Value result = Value::object();
  for (const auto& parent : by_parent.items()) {
    // Sessions are not stored, so nobody has any to list.
    if (type == "sts-only" || (type == "svcacc-only" && parent.value().empty())) continue;
    result[parent.key()] = {{"serviceAccounts", type == "users-only" ? Value() : parent.value()},
                            {"stsKeys", nullptr}};
  }
  return TextOf(result);
}

}  // namespace ballast::admin::minio
