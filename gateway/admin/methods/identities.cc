// SPDX-License-Identifier: Apache-2.0
#include <map>
#include <string>
#include <vector>
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/time/time.h"
#include "client/admin/access_keys.h"
#include "client/admin/users.h"
#include "common/base/status_macros.h"
#include "common/env/clock.h"
#include "gateway/admin/methods/call.h"
#include "gateway/admin/methods/effective_rights.h"
#include "gateway/admin/request_checks.h"
#include "gateway/admin/views.h"
#include "gateway/s3/api/rights.h"
#include "gateway/s3/http/request.h"
#include "gateway/s3/http/response.h"
#include "gateway/s3/http/s3_error.h"
#include "gateway/s3/model/buckets.h"
#include "gateway/s3/model/stored_access.h"
#include "gateway/s3/policy/evaluator.h"
#include "gateway/s3/policy/grants.h"
#include "gateway/s3/policy/policy.h"
#include "protos/admin_s3.pb.h"

namespace ballast::admin {
namespace {

std::vector<std::string> BucketsOf(const std::vector<s3::Bucket>& buckets,
                                   const std::string& user) {
  std::vector<std::string> names;
  for (const s3::Bucket& bucket : buckets) {
    if (s3::OwnerOf(bucket) == user) names.push_back(bucket.name);
  }
  return names;
}

void AddRights(const std::vector<s3::BucketRights>& rights,
               google::protobuf::RepeatedPtrField<api::BucketRights>& out) {
  for (const s3::BucketRights& one : rights) {
    api::BucketRights& message = *out.Add();
    message.set_bucket(one.bucket);
    message.mutable_all_keys()->Add(one.everywhere.begin(), one.everywhere.end());
    message.mutable_some_keys()->Add(one.in_part.begin(), one.in_part.end());
  }
}

absl::StatusOr<api::AccessKey> CreateKey(Call& call, const api::CreateKeyRequest& request) {
  // An unset variable must not create a key with all rights.
  if (request.has_user() && request.user().empty())
    return absl::InvalidArgumentError("--user must not be empty");
  client::AccessKey wanted{.id = request.id(),
                           .secret = request.secret(),
                           .read_only = request.read_only(),
                           .buckets = {request.buckets().begin(), request.buckets().end()},
                           .user = request.user(),
                           .expires_unix_ms = request.expires_unix_ms()};
  const absl::Time now = RealClock().WallNow();
  if (request.has_expires()) {
    ASSIGN_OR_RETURN(wanted.expires_unix_ms, ParseKeyExpiry(request.expires(), now));
  } else if (request.has_expires_unix_ms()) {
    RETURN_IF_ERROR(
        CheckKeyExpiry(absl::FromUnixMillis(static_cast<int64_t>(wanted.expires_unix_ms)), now));
  }
  if (request.has_user()) RETURN_IF_ERROR(client::Users(call.client).Find(wanted.user).status());
  ASSIGN_OR_RETURN(client::AccessKey key, client::AccessKeys(call.client).Create(wanted));
  if (!request.secret().empty()) key.secret.clear();
  return KeyMessage(key, /*with_secret=*/true);
}

absl::StatusOr<api::ListKeysResponse> ListKeys(Call& call, const api::ListKeysRequest&) {
  ASSIGN_OR_RETURN(const auto keys, client::AccessKeys(call.client).List());
  ASSIGN_OR_RETURN(const std::vector<client::User> users, client::Users(call.client).List());
  ASSIGN_OR_RETURN(const std::vector<s3::Bucket> buckets, s3::Buckets(call.client).List());
  std::map<std::string, std::string> policies;
  for (const client::User& user : users) policies[user.name] = user.policy;
  s3::Rights accounts(call.client);
  const absl::Time now = RealClock().WallNow();
  api::ListKeysResponse response;
  response.set_bucket_count(buckets.size());
  for (const client::AccessKey& key : keys) {
    api::AccessKey& message = *response.add_keys() = KeyMessage(key, /*with_secret=*/false);
    const absl::StatusOr<s3::iam::Principal> principal = accounts.IdentifyKey(key, now);
    // An expired key, or one of a removed user, may do nothing.
    if (principal.ok()) {
      AddRights(s3::EffectiveRights(*principal, policies[key.user], buckets, now),
                *message.mutable_rights());
    } else if (s3::ErrorOf(principal.status()).http_status >= 500) {
      return principal.status();
    }
  }
  return response;
}

absl::StatusOr<api::RemoveKeyResponse> RemoveKey(Call& call, const api::RemoveKeyRequest& request) {
  RETURN_IF_ERROR(client::AccessKeys(call.client).Remove(request.id()));
  return api::RemoveKeyResponse();
}

api::User UserMessage(const client::User& user) {
  api::User message;
  message.set_name(user.name);
  message.set_display_name(user.display_name);
  message.set_email(user.email);
  message.set_creates_buckets(user.creates_buckets);
  message.set_has_policy(!user.policy.empty());
  message.set_created_unix_ms(user.created_unix_ms);
  return message;
}

absl::StatusOr<api::User> CreateUser(Call& call, const api::CreateUserRequest& request) {
  client::User wanted;
  wanted.name = request.name();
  wanted.display_name = request.display_name();
  wanted.email = request.email();
  wanted.creates_buckets = request.create_buckets();
  ASSIGN_OR_RETURN(const client::User user, client::Users(call.client).Create(wanted));
  return UserMessage(user);
}

absl::StatusOr<api::ListUsersResponse> ListUsers(Call& call, const api::ListUsersRequest&) {
  ASSIGN_OR_RETURN(const std::vector<client::User> users, client::Users(call.client).List());
  ASSIGN_OR_RETURN(const std::vector<s3::Bucket> buckets, s3::Buckets(call.client).List());
  s3::Rights accounts(call.client);
  api::ListUsersResponse response;
  response.set_bucket_count(buckets.size());
  for (const client::User& user : users) {
    const absl::StatusOr<s3::iam::Principal> principal = accounts.IdentifyUser(user.name);
    if (absl::IsNotFound(principal.status())) continue;  // removed meanwhile
    RETURN_IF_ERROR(principal.status());
    api::User& message = *response.add_users() = UserMessage(user);
    for (const std::string& name : BucketsOf(buckets, user.name)) message.add_buckets(name);
    AddRights(s3::EffectiveRights(*principal, user.policy, buckets, RealClock().WallNow()),
              *message.mutable_rights());
  }
  return response;
}

absl::StatusOr<api::RemoveUserResponse> RemoveUser(Call& call,
                                                   const api::RemoveUserRequest& request) {
  const std::string& name = request.name();
  ASSIGN_OR_RETURN(const std::vector<s3::Bucket> buckets, s3::Buckets(call.client).List());
  client::Users users(call.client);
  if (const auto owned = BucketsOf(buckets, name); !owned.empty() && users.Find(name).ok()) {
    return absl::FailedPreconditionError(
        absl::StrCat("user '", name, "' owns buckets (", absl::StrJoin(owned, ", "),
                     "); delete them, or run 'ballast user assign ballast BUCKET'"));
  }
  RETURN_IF_ERROR(users.Remove(name));
  api::RemoveUserResponse response;
  response.set_removed(name);
  return response;
}

absl::StatusOr<api::AssignBucketResponse> AssignBucket(Call& call,
                                                       const api::AssignBucketRequest& request) {
  if (request.user() != s3::iam::kStoreAccount)
    RETURN_IF_ERROR(client::Users(call.client).Find(request.user()).status());
  bool publishes = false;
  RETURN_IF_ERROR(s3::Buckets(call.client).Change(request.bucket(), [&](s3::Bucket& bucket) {
    s3::SetOwner(bucket, request.user());
    publishes = bucket.public_read;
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
    RETURN_IF_ERROR(s3::Buckets(call.client).TryChange(request.bucket(), [&](s3::Bucket& bucket) {
      return s3::SetPolicy(bucket, text);
    }));
    changed.set_bucket(request.bucket());
  } else {
    if (!text.empty()) RETURN_IF_ERROR(s3::iam::ParsePolicy(text).status());
    RETURN_IF_ERROR(client::Users(call.client).SetPolicy(request.user(), text));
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

}  // namespace

void AddIdentityMethods(Handlers& handlers) {
  handlers.Add(CreateKey);
  handlers.Add(ListKeys);
  handlers.Add(RemoveKey);
  handlers.Add(CreateUser);
  handlers.Add(ListUsers);
  handlers.Add(RemoveUser);
  handlers.Add(AssignBucket);
  handlers.Add(SetPolicy);
  handlers.Add(RemovePolicy);
  handlers.Add(GetPolicy);
}

}  // namespace ballast::admin
