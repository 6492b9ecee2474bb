// SPDX-License-Identifier: Apache-2.0
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "admin/methods/call.h"
#include "admin/methods/edited.h"
#include "admin/methods/identity/effective_rights.h"
#include "admin/methods/identity/identity_plan.h"
#include "admin/methods/identity/keys.h"
#include "admin/rate_limits.h"
#include "catalog/buckets/buckets.h"
#include "catalog/buckets/stored_access.h"
#include "catalog/identity/access_keys.h"
#include "catalog/identity/named_policies.h"
#include "catalog/identity/users.h"
#include "catalog/policy/evaluator.h"
#include "catalog/policy/grants.h"
#include "catalog/policy/policy.h"
#include "catalog/protocol/request.h"
#include "catalog/protocol/response.h"
#include "catalog/records/records.h"
#include "common/base/status_macros.h"
#include "common/env/clock.h"
#include "protos/admin_openid.pb.h"
#include "protos/admin_s3.pb.h"
#include "s3/api/access/rights.h"
#include "s3/integrations/oidc/fetch.h"
#include "s3/integrations/oidc/provider_store.h"
#include "s3/integrations/oidc/relying_party.h"

namespace ballast::admin {
namespace {

std::string AccountIdOf(const client::User& user) {
  return s3::iam::AccountId(user.name, user.incarnation);
}

// The names of the buckets, by the AccountId of their owner.
std::map<std::string, std::vector<std::string>> BucketsByOwner(
    const std::vector<s3::Bucket>& buckets) {
  std::map<std::string, std::vector<std::string>> names;
  for (const s3::Bucket& bucket : buckets)
    names[std::string(s3::OwnerOf(bucket))].push_back(bucket.name);
  return names;
}

std::vector<std::string> BucketsOf(const std::vector<s3::Bucket>& buckets,
                                   const client::User& user) {
  return BucketsByOwner(buckets)[AccountIdOf(user)];
}

// Whether the user can have a primary key with this secret.
absl::Status CheckPrimaryKey(Call& call, const std::string& name, const std::string& secret) {
  if (secret.empty()) return absl::InvalidArgumentError("the secret is empty");
  RETURN_IF_ERROR(client::ValidateAdoptedKey({.id = name, .secret = secret, .buckets = {}}));
  const absl::StatusOr<client::AccessKey> key = client::AccessKeys(call.client).Get(name);
  if (key.ok()) return key->user == name ? absl::OkStatus() : KeyOfAnotherAccount(name);
  return absl::IsNotFound(key.status()) ? absl::OkStatus() : key.status();
}

absl::Status SetPrimaryKey(Call& call, const std::string& name, const std::string& secret) {
  client::AccessKeys keys(call.client);
  const absl::Status created =
      keys.Adopt({.id = name, .secret = secret, .buckets = {}, .user = name}).status();
  if (!absl::IsAlreadyExists(created)) return created;
  const auto change = [&](client::AccessKey& key) {
    key.secret = secret;
    return key.user == name ? absl::OkStatus() : KeyOfAnotherAccount(name);
  };
  return keys.Change(name, change).status();
}

api::User UserMessage(const client::User& user) {
  api::User message;
  message.set_name(user.name);
  message.set_display_name(user.display_name);
  message.set_email(user.email);
  message.set_creates_buckets(user.creates_buckets);
  message.set_has_policy(!user.policy.empty());
  message.set_created_unix_ms(user.created_unix_ms);
  message.set_disabled(user.disabled);
  message.mutable_policies()->Add(user.policies.begin(), user.policies.end());
  message.mutable_groups()->Add(user.groups.begin(), user.groups.end());
  message.set_manages_keys(user.manages_keys);
  message.set_minio_rules(user.minio_rules);
  if (user.limits.any()) *message.mutable_limits() = LimitsMessage(user.limits);
  if (!user.provider.empty()) {
    message.set_provider(user.provider);
    message.set_subject(user.subject);
  }
  return message;
}

// A user whose policies cannot be read is still shown.
api::User EvaluatedUserMessage(Call& call, const client::User& user) {
  api::User message = UserMessage(user);
  if (user.disabled || call.is_brief) return message;
  if (const auto principal = s3::Rights(call.client).PrincipalOf(user); principal.ok()) {
    message.set_may_create_buckets(s3::MayCreateBuckets(*principal, RealClock().WallNow()));
  }
  return message;
}

absl::StatusOr<api::User> CreateUser(Call& call, const api::CreateUserRequest& request) {
  client::User wanted;
  wanted.name = request.name();
  wanted.display_name = request.display_name();
  wanted.email = request.email();
  wanted.creates_buckets = request.create_buckets();
  wanted.minio_rules = request.minio_rules();
  wanted.disabled = request.disabled();
  wanted.manages_keys = request.has_manage_keys() ? request.manage_keys() : request.minio_rules();
  if (request.has_secret()) RETURN_IF_ERROR(CheckPrimaryKey(call, wanted.name, request.secret()));
  ASSIGN_OR_RETURN(const client::User user, client::Users(call.client).Create(wanted));
  if (request.has_secret()) RETURN_IF_ERROR(SetPrimaryKey(call, user.name, request.secret()));
  return UserMessage(user);
}

absl::StatusOr<api::User> GetUser(Call& call, const api::GetUserRequest& request) {
  ASSIGN_OR_RETURN(const client::User user, client::Users(call.client).Find(request.name()));
  api::User message = EvaluatedUserMessage(call, user);
  if (call.is_brief) return message;
  ASSIGN_OR_RETURN(const std::vector<s3::Bucket> buckets, s3::Buckets(call.client).List());
  for (const std::string& name : BucketsOf(buckets, user)) message.add_buckets(name);
  return message;
}

absl::StatusOr<api::User> UpdateUser(Call& call, const api::UpdateUserRequest& request) {
  if (request.disabled()) RETURN_IF_ERROR(CheckAdministratorRemains(call, request.name()));
  const auto change = [&](client::User& user) {
    RETURN_IF_ERROR(CheckEdited(request, UserMessage(user),
                                {"created_unix_ms", "disabled", "display_name", "creates_buckets",
                                 "manages_keys", "minio_rules", "policies", "groups", "limits"},
                                "the user"));
    if (request.has_disabled()) user.disabled = request.disabled();
    if (request.has_display_name()) user.display_name = request.display_name();
    if (request.has_create_buckets()) user.creates_buckets = request.create_buckets();
    if (request.has_manage_keys()) user.manages_keys = request.manage_keys();
    if (request.has_minio_rules()) user.minio_rules = request.minio_rules();
    if (!request.has_secret()) return absl::OkStatus();
    return user.provider.empty()
               ? CheckPrimaryKey(call, user.name, request.secret())
               : absl::FailedPreconditionError(
                     "the user of an OpenID provider or a directory has no primary key");
  };
  ASSIGN_OR_RETURN(const client::User user,
                   client::Users(call.client).Change(request.name(), change));
  if (request.has_secret()) RETURN_IF_ERROR(SetPrimaryKey(call, user.name, request.secret()));
  return EvaluatedUserMessage(call, user);
}

absl::StatusOr<api::User> SetUserLimits(Call& call, const api::SetUserLimitsRequest& request) {
  RETURN_IF_ERROR(CheckLimitsChange(request.limits()));
  const auto change = [&](client::User& user) {
    RETURN_IF_ERROR(
        CheckEdited(request, UserMessage(user), {"created_unix_ms", "limits"}, "a rate limit"));
    user.limits = MergeLimits(request.limits(), user.limits);
    return absl::OkStatus();
  };
  ASSIGN_OR_RETURN(const client::User user,
                   client::Users(call.client).Change(request.name(), change));
  return UserMessage(user);
}

absl::StatusOr<api::ListUsersResponse> ListUsers(Call& call, const api::ListUsersRequest& request) {
  ASSIGN_OR_RETURN(const std::vector<client::User> users, client::Users(call.client).List());
  std::vector<s3::Bucket> buckets;
  if (!call.is_brief) {
    ASSIGN_OR_RETURN(buckets, s3::Buckets(call.client).List());
  }
  auto owned = BucketsByOwner(buckets);
  s3::Rights accounts(call.client);
  api::ListUsersResponse response;
  response.set_bucket_count(buckets.size());
  for (const client::User& user : users) {
    api::User& message = *response.add_users() = UserMessage(user);
    for (const std::string& name : owned[AccountIdOf(user)]) message.add_buckets(name);
    if (request.omit_rights() || user.disabled) continue;
    const absl::StatusOr<s3::iam::Principal> principal = accounts.PrincipalOf(user);
    if (client::IsUnreadableRecord(principal.status())) continue;
    RETURN_IF_ERROR(principal.status());
    message.set_may_create_buckets(s3::MayCreateBuckets(*principal, RealClock().WallNow()));
    *message.mutable_rights() = s3::EffectiveRights(*principal, buckets, RealClock().WallNow());
  }
  return response;
}

absl::Status RevokeInBucketPolicies(Call& call, const std::vector<s3::Bucket>& buckets,
                                    const std::string& user) {
  const auto is_user = [&user](const std::string& name) { return name == user; };
  for (const s3::Bucket& listed : buckets) {
    if (s3::iam::RevokePrincipals(listed.policy, is_user) == listed.policy) continue;
    const absl::Status status =
        s3::Buckets(call.client).Change(listed.name, [&](s3::Bucket& bucket) {
          bucket.policy = s3::iam::RevokePrincipals(bucket.policy, is_user);
        });
    if (!absl::IsNotFound(status)) RETURN_IF_ERROR(status);
  }
  return absl::OkStatus();
}

absl::StatusOr<api::RemoveUserResponse> RemoveUser(Call& call,
                                                   const api::RemoveUserRequest& request) {
  const std::string& name = request.name();
  ASSIGN_OR_RETURN(const std::vector<s3::Bucket> buckets, s3::Buckets(call.client).List());
  client::Users users(call.client);
  const absl::StatusOr<client::User> user = users.Find(name);
  if (const auto owned = BucketsOf(buckets, user.value_or(client::User())); !owned.empty()) {
    return absl::FailedPreconditionError(
        absl::StrCat("user '", name, "' owns buckets (", absl::StrJoin(owned, ", "),
                     "); delete them, or run 'ballast user assign ballast BUCKET'"));
  }
  RETURN_IF_ERROR(CheckAdministratorRemains(call, name));
  // First, so that the name stays taken if this is interrupted. That of an OpenID subject is never reused.
  if (user.ok() ? user->provider.empty() : !absl::IsNotFound(user.status()))
    RETURN_IF_ERROR(RevokeInBucketPolicies(call, buckets, name));
  RETURN_IF_ERROR(users.Remove(name));
  api::RemoveUserResponse response;
  response.set_removed(name);
  return response;
}

// ListUsers shows no owner without a user record, so such a bucket looks like one of the store.
bool IsOwnerAsRead(Call& call, const s3::Bucket& bucket, const std::string& read) {
  const std::string name(s3::iam::NameOfAccount(s3::OwnerOf(bucket)));
  if (read == name || read != s3::iam::kStoreAccount) return read == name;
  const absl::StatusOr<client::User> user = client::Users(call.client).Find(name);
  return user.ok() ? BucketsOf({bucket}, *user).empty() : absl::IsNotFound(user.status());
}

absl::StatusOr<api::AssignBucketResponse> AssignBucket(Call& call,
                                                       const api::AssignBucketRequest& request) {
  std::string owner = request.user();
  if (owner != s3::iam::kStoreAccount) {
    ASSIGN_OR_RETURN(const client::User user, client::Users(call.client).Find(owner));
    owner = AccountIdOf(user);
  }
  bool publishes = false;
  RETURN_IF_ERROR(s3::Buckets(call.client).TryChange(request.bucket(), [&](s3::Bucket& bucket) {
    RETURN_IF_ERROR(s3::RefuseStaleEdit(
        !request.has_edited() || IsOwnerAsRead(call, bucket, request.edited()), "the owner"));
    s3::SetOwner(bucket, owner);
    publishes = bucket.public_read;
    return absl::OkStatus();
  }));
  api::AssignBucketResponse response;
  response.set_bucket(request.bucket());
  response.set_owner(request.user());
  if (publishes) {
    response.add_warnings(
        "the bucket is public: anyone can read its objects, new ones too, until its ACL is set to "
        "private");
  }
  return response;
}

template <typename Request>
absl::Status CheckPolicyHolder(const Request& request) {
  return request.has_user() != request.has_bucket() &&
                 request.user().empty() != request.bucket().empty()
             ? absl::OkStatus()
             : absl::InvalidArgumentError("give either --user or --bucket");
}

template <typename Response>
void AddPolicyWarnings(const std::string& text, const std::string& bucket, Response& response) {
  for (const std::string& warning : s3::iam::PolicyWarnings(text, bucket))
    response.add_warnings(absl::StrCat("warning: ", warning));
}

// An empty text removes the policy.
template <typename Request>
absl::StatusOr<api::ChangedPolicy> StorePolicy(Call& call, const Request& request,
                                               const std::string& text) {
  RETURN_IF_ERROR(CheckPolicyHolder(request));
  api::ChangedPolicy changed;
  if (request.has_bucket()) {
    bool widens = false;
    RETURN_IF_ERROR(s3::Buckets(call.client).TryChange(request.bucket(), [&](s3::Bucket& bucket) {
      RETURN_IF_ERROR(CheckEditedPolicy(request, bucket.policy));
      widens = bucket.policy_for_anonymous && !bucket.policy.empty() && !text.empty();
      bucket.policy_for_anonymous = false;
      return s3::SetPolicy(bucket, text);
    }));
    changed.set_bucket(request.bucket());
    if (widens) {
      changed.add_warnings(
          "warning: the previous policy applied to anonymous requests only, as in MinIO; this one "
          "applies to signed requests too");
    }
  } else {
    if (!text.empty()) RETURN_IF_ERROR(s3::iam::ParsePolicy(text).status());
    const auto change = [&](client::User& user) {
      return CheckEditedPolicy(request, std::exchange(user.policy, text));
    };
    RETURN_IF_ERROR(client::Users(call.client).Change(request.user(), change).status());
    changed.set_user(request.user());
  }
  changed.set_has_policy(!text.empty());
  AddPolicyWarnings(text, request.bucket(), changed);
  return changed;
}

absl::StatusOr<api::ChangedPolicy> SetPolicy(Call& call, const api::SetPolicyRequest& request) {
  if (request.policy().empty()) return absl::InvalidArgumentError("the policy is empty");
  return StorePolicy(call, request, request.policy());
}

absl::StatusOr<api::ChangedPolicy> RemovePolicy(Call& call,
                                                const api::RemovePolicyRequest& request) {
  return StorePolicy(call, request, "");
}

absl::StatusOr<api::GetPolicyResponse> GetPolicy(Call& call, const api::GetPolicyRequest& request) {
  RETURN_IF_ERROR(CheckPolicyHolder(request));
  api::GetPolicyResponse response;
  if (request.has_bucket()) {
    ASSIGN_OR_RETURN(const s3::Bucket bucket, s3::Buckets(call.client).Find(request.bucket()));
    response.set_policy(bucket.policy);
    if (bucket.policy_for_anonymous) {
      response.add_warnings(
          "as in MinIO, this policy applies to anonymous requests only; 'ballast policy set' "
          "applies one to all");
    }
  } else {
    ASSIGN_OR_RETURN(const client::User user, client::Users(call.client).Find(request.user()));
    response.set_policy(user.policy);
  }
  if (response.policy().empty()) {
    return absl::NotFoundError(
        absl::StrCat("'", request.user(), request.bucket(), "' has no policy"));
  }
  AddPolicyWarnings(response.policy(), request.bucket(), response);
  return response;
}

s3::oidc::Provider OpenIdProviderOf(const api::PutOpenIdProviderRequest& request) {
  s3::oidc::Provider provider{
      .name = request.name(),
      .display_name = request.display_name(),
      .config_url = request.config_url(),
      .issuer = request.issuer(),
      .jwks = request.jwks(),
      .certificates = request.authorities(),
      .client_id = request.client_id(),
      .client_secret = request.client_secret(),
      .scopes = {request.scopes().begin(), request.scopes().end()},
      .redirect_uri = request.redirect_uri(),
      .claim_userinfo = request.claim_userinfo(),
      .policy_claim = request.policy_claim(),
      .role_policies = {request.role_policies().begin(), request.role_policies().end()},
      .groups_claim = request.groups_claim(),
      .any_subject = request.any_subject()};
  if (provider.policy_claim.empty() && provider.role_policies.empty())
    provider.policy_claim = s3::oidc::kDefaultPolicyClaim;
  for (const api::OpenIdCondition& condition : request.conditions()) {
    std::vector<std::string>& patterns = provider.conditions[condition.claim()];
    patterns.insert(patterns.end(), condition.patterns().begin(), condition.patterns().end());
  }
  return provider;
}

api::OpenIdProvider OpenIdProviderView(const s3::oidc::Provider& provider) {
  api::OpenIdProvider view;
  view.set_name(provider.name);
  view.set_role_arn(s3::oidc::RoleArnOf(provider));
  view.set_config_url(provider.config_url);
  view.set_issuer(provider.issuer);
  view.set_client_id(provider.client_id);
  view.mutable_scopes()->Assign(provider.scopes.begin(), provider.scopes.end());
  view.set_redirect_uri(provider.redirect_uri);
  view.set_display_name(provider.display_name);
  view.set_policy_claim(provider.policy_claim);
  view.mutable_role_policies()->Assign(provider.role_policies.begin(),
                                       provider.role_policies.end());
  view.set_groups_claim(provider.groups_claim);
  for (const auto& [claim, patterns] : provider.conditions) {
    api::OpenIdCondition& condition = *view.add_conditions();
    condition.set_claim(claim);
    condition.mutable_patterns()->Assign(patterns.begin(), patterns.end());
  }
  view.set_any_subject(provider.any_subject);
  view.set_claim_userinfo(provider.claim_userinfo);
  for (const auto& [accounts, policies] : provider.service_accounts)
    view.add_service_accounts(absl::StrCat(accounts, "=", absl::StrJoin(policies, ",")));
  return view;
}

absl::StatusOr<api::OpenIdProvider> PutOpenIdProvider(
    Call& call, const api::PutOpenIdProviderRequest& request) {
  const s3::oidc::Provider provider = OpenIdProviderOf(request);
  RETURN_IF_ERROR(s3::oidc::ProviderStore(call.client).Add(provider, request.replace()));
  api::OpenIdProvider view = OpenIdProviderView(provider);
  for (const std::string& name : provider.role_policies) {
    if (absl::IsNotFound(client::NamedPolicies(call.client).Find(name).status()))
      view.add_warnings(absl::StrCat("the policy '", name, "' does not exist"));
  }
  const auto metadata = s3::oidc::Discovery(s3::oidc::Fetch, RealClock()).Get(provider);
  if (!metadata.ok()) view.add_warnings(std::string(metadata.status().message()));
  return view;
}

absl::StatusOr<api::ListOpenIdProvidersResponse> ListOpenIdProviders(
    Call& call, const api::ListOpenIdProvidersRequest&) {
  s3::oidc::ProviderStore store(call.client);
  ASSIGN_OR_RETURN(const std::vector<std::string> names, store.Names());
  api::ListOpenIdProvidersResponse response;
  for (const std::string& name : names) {
    const absl::StatusOr<s3::oidc::StoredProvider> stored = store.Read(name);
    if (absl::IsNotFound(stored.status())) continue;
    RETURN_IF_ERROR(stored.status());
    if (stored->session_secret.empty()) {
      response.add_warnings(
          absl::StrCat("the record of OpenID provider '", name,
                       "' is damaged or has another sealing key; add it again with "
                       "'ballast openid add --replace'"));
      continue;
    }
    api::OpenIdProvider& view = *response.add_providers() = OpenIdProviderView(stored->settings);
    view.set_from_variables(!stored->nodes.empty());
    view.set_has_jwks(!stored->settings.jwks.empty());
    view.set_has_authorities(!stored->settings.certificates.empty());
    view.set_has_client_secret(!stored->settings.client_secret.empty());
  }
  return response;
}

absl::StatusOr<api::RemoveOpenIdProviderResponse> RemoveOpenIdProvider(
    Call& call, const api::RemoveOpenIdProviderRequest& request) {
  s3::oidc::ProviderStore store(call.client);
  api::RemoveOpenIdProviderResponse response;
  if (const auto stored = store.Read(request.name()); stored.ok() && !stored->nodes.empty()) {
    return absl::FailedPreconditionError(
        "the next start would bring this provider back; restart the machines without its "
        "MINIO_IDENTITY_OPENID_* variables or --service-accounts, or remove it with 'mc admin "
        "config', and then run this command to remove its users");
  }
  ASSIGN_OR_RETURN(const uint64_t users, store.Remove(request.name()));
  response.set_removed(request.name());
  response.set_removed_users(users);
  return response;
}

}  // namespace

void AddIdentityMethods(Handlers& handlers) {
  handlers.Add(CreateUser, GetUser, UpdateUser, SetUserLimits, ListUsers, RemoveUser, AssignBucket,
               SetPolicy, RemovePolicy, GetPolicy, PutOpenIdProvider, ListOpenIdProviders,
               RemoveOpenIdProvider);
}

}  // namespace ballast::admin
