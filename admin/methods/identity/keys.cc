// SPDX-License-Identifier: Apache-2.0
#include "admin/methods/identity/keys.h"

#include <algorithm>
#include <map>
#include <set>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "admin/methods/edited.h"
#include "admin/methods/identity/effective_rights.h"
#include "admin/methods/identity/identity_plan.h"
#include "admin/request_checks.h"
#include "admin/views.h"
#include "catalog/buckets/buckets.h"
#include "catalog/identity/users.h"
#include "catalog/policy/evaluator.h"
#include "catalog/policy/grants.h"
#include "catalog/protocol/s3_error.h"
#include "catalog/records/parallel_calls.h"
#include "catalog/records/records.h"
#include "common/base/status_macros.h"
#include "common/env/clock.h"
#include "protos/admin_s3.pb.h"
#include "s3/api/access/rights.h"
#include "s3/integrations/ldap/person.h"
#include "s3/integrations/oidc/accounts.h"

namespace ballast::admin {

// The methods for access keys, and who may use them for which key.

namespace {

constexpr size_t kOwnKeysMax = 1000;
// Fewer keys are evaluated sooner than a thread starts.
constexpr size_t kListedKeysPerThread = 16;

// `user` is empty for the store's own account.
absl::Status CheckMayManage(const Call& call, const Message& request, const std::string& user) {
  if (call.reach == Reach::kOwnKeys && user != call.account) {
    return absl::PermissionDeniedError(absl::StrCat(
        "without ",
        call.grant.action.empty() ? Method::Of(request).access().action() : call.grant.action,
        ", users manage only their own keys, with --user ", call.account));
  }
  return call.reach != Reach::kStore && user.empty() ? StoreKeyDenied() : absl::OkStatus();
}

using s3::IsLoginKey;

// The access key of the caller or of its session. Empty for a certificate, a local user, and a session
// of an OpenID provider.
std::string KeyBehindCall(const Call& call) {
  const auto& caller = call.grant.principal;
  return caller != nullptr && caller->in_session ? caller->session_key_id : call.access_key_id;
}

// The latest expiry that the caller may give a key of this user; 0: any. A key that expires must not make one that
// outlives it, and a user who has left the provider must not keep access unless an administrator has chosen so.
absl::StatusOr<uint64_t> LatestExpiry(Call& call, const std::string& name,
                                      uint64_t requested_unix_ms = 0) {
  if (name.empty()) return 0;
  ASSIGN_OR_RETURN(const client::User user, client::Users(call.client).Find(name));
  // The sync job ends the keys of an LDAP user.
  const bool synced = s3::ldap::IsDirectoryUser(user);
  if (synced && (IsLoginKey(call.access_key_id) || s3::IsSessionId(call.access_key_id))) return 0;
  const uint64_t by_login = user.provider.empty() || synced ? 0 : s3::oidc::KeyExpiryOf(user);
  if (by_login != 0 && requested_unix_ms > by_login) {
    if (call.reach != Reach::kOwnKeys && name != call.account) return 0;
    return absl::InvalidArgumentError(
        "your keys expire at most 30 days after your last login; omit the expiry, so that each "
        "login extends the key, or ask an administrator");
  }
  if (call.reach != Reach::kOwnKeys || (by_login != 0 && IsLoginKey(call.access_key_id)))
    return by_login;
  ASSIGN_OR_RETURN(const client::AccessKey own,
                   client::AccessKeys(call.client).Get(call.access_key_id));
  return by_login == 0 || own.expires_unix_ms == 0 ? std::max(by_login, own.expires_unix_ms)
                                                   : std::min(by_login, own.expires_unix_ms);
}

bool Outlives(const client::AccessKey& key, uint64_t latest_unix_ms) {
  return latest_unix_ms != 0 && (key.expires_unix_ms == 0 || key.expires_unix_ms > latest_unix_ms);
}

template <typename Request>
absl::StatusOr<uint64_t> RequestedExpiry(const Request& request) {
  const absl::Time now = RealClock().WallNow();
  if (request.has_expires()) return ParseKeyExpiry(request.expires(), now);
  if (request.has_expires_unix_ms()) {
    RETURN_IF_ERROR(
        CheckKeyExpiry(absl::FromUnixMillis(static_cast<int64_t>(request.expires_unix_ms())), now));
  }
  return request.expires_unix_ms();
}

// A user's name is kept for that user's primary key. Only the store's own account may use the name of a user who
// has no use for one.
absl::Status CheckIdIsNoUser(Call& call, const client::AccessKey& key) {
  const absl::StatusOr<client::User> user = client::Users(call.client).Find(key.id);
  if (!user.ok()) return absl::IsNotFound(user.status()) ? absl::OkStatus() : user.status();
  const bool allowed = key.user == key.id ? call.reach != Reach::kOwnKeys
                                          : call.reach == Reach::kStore && !user->minio_rules;
  return allowed ? absl::OkStatus()
                 : absl::AlreadyExistsError(absl::StrCat("'", key.id, "' is the name of a user"));
}

absl::StatusOr<api::AccessKey> CreateKey(Call& call, const api::CreateKeyRequest& request) {
  RETURN_IF_ERROR(CheckMayManage(call, request, request.user()));
  // An unset variable must not create a key with all rights.
  if (request.has_user() && request.user().empty())
    return absl::InvalidArgumentError("--user must not be empty");
  if (std::ranges::count(request.buckets(), "") > 0)
    return absl::InvalidArgumentError("--bucket must not be empty");
  client::AccessKey wanted{.id = request.id(),
                           .secret = request.secret(),
                           .read_only = request.read_only(),
                           .buckets = {request.buckets().begin(), request.buckets().end()},
                           .user = request.user(),
                           .policy = request.policy(),
                           .name = request.name(),
                           .description = request.description()};
  ASSIGN_OR_RETURN(wanted.expires_unix_ms, RequestedExpiry(request));
  RETURN_IF_ERROR(CheckKeyPolicy(wanted.policy));
  ASSIGN_OR_RETURN(const uint64_t latest, LatestExpiry(call, wanted.user, wanted.expires_unix_ms));
  if (Outlives(wanted, latest)) wanted.expires_unix_ms = latest;
  if (IsLoginKey(wanted.id) && call.reach != Reach::kStore)
    return absl::InvalidArgumentError("this id is reserved for logins to the console");
  RETURN_IF_ERROR(CheckIdIsNoUser(call, wanted));
  if (call.reach == Reach::kOwnKeys) {
    ASSIGN_OR_RETURN(const auto own, client::AccessKeys(call.client).ListOf(wanted.user));
    if (own.size() >= kOwnKeysMax) {
      return absl::FailedPreconditionError(
          absl::StrCat("a user can create up to ", kOwnKeysMax, " keys; remove some first"));
    }
  }
  client::AccessKeys keys(call.client);
  const bool adopts =
      client::Users(call.client).Find(wanted.user).value_or(client::User()).minio_rules;
  if (!adopts) RETURN_IF_ERROR(client::ValidateAccessKey(wanted));
  ASSIGN_OR_RETURN(client::AccessKey key, keys.AdoptFrom(KeyBehindCall(call), wanted));
  if (!request.secret().empty()) key.secret.clear();
  return KeyMessage(key, /*with_secret=*/true);
}

absl::StatusOr<api::AccessKey> GetKey(Call& call, const api::GetKeyRequest& request) {
  ASSIGN_OR_RETURN(const client::AccessKey key, client::AccessKeys(call.client).Get(request.id()));
  RETURN_IF_ERROR(CheckMayManage(call, request, key.user));
  return KeyMessage(key, /*with_secret=*/false);
}

// A key does not change itself or the primary key, except that the primary key changes its own secret.
absl::Status CheckOwnChange(const Call& call, const client::AccessKey& before,
                            client::AccessKey after) {
  const bool itself = before.id == call.access_key_id;
  const bool primary = before.id == before.user;
  after.secret = before.secret;
  return (!itself && !primary) || (itself && primary && after == before)
             ? absl::OkStatus()
             : absl::PermissionDeniedError("a key cannot change itself or its user's primary key");
}

// Whether the key can give any right to another.
bool CanAdminister(const Call& call, s3::Rights& rights, const client::AccessKey& key) {
  if (key.secret.empty()) return false;
  const absl::StatusOr<s3::iam::Principal> principal =
      rights.IdentifyKey(key, RealClock().WallNow());
  if (!principal.ok()) return false;
  return KeyOf(*principal) == api::Access::KEY_UNRESTRICTED ||
         (!principal->narrowed() &&
          s3::iam::EvaluateAdmin(*principal, "admin:*", call.grant.context).allowed);
}

// Whether the caller can administer the store after `change`, which needs no listing.
bool CallerRemains(Call& call, absl::FunctionRef<void(client::AccessKey&)> change) {
  if (KeyBehindCall(call).empty()) return true;
  absl::StatusOr<client::AccessKey> own = client::AccessKeys(call.client).Get(KeyBehindCall(call));
  if (!own.ok()) return false;
  change(*own);
  s3::Rights rights(call.client);
  return CanAdminister(call, rights, *own);
}

// What removing and disabling a key have in common. The caller's own key may stop working meanwhile.
class Revocation {
 public:
  template <typename Request>
  static absl::StatusOr<Revocation> Of(Call& call, const Request& request) {
    Revocation revocation(call, request, request.id());
    revocation.with_created_ = !request.has_disable_created() || request.disable_created();
    if (call.reach == Reach::kOwnKeys) {
      ASSIGN_OR_RETURN(revocation.latest_unix_ms_, LatestExpiry(call, call.account));
    }
    return revocation;
  }

  absl::Status CheckAllowed(const client::AccessKey& key) const {
    RETURN_IF_ERROR(CheckMayManage(call_, request_, key.user));
    if (call_.reach != Reach::kOwnKeys) return absl::OkStatus();
    if (key.id == key.user)
      return absl::PermissionDeniedError("users cannot remove their primary key");
    return Outlives(key, latest_unix_ms_)
               ? absl::PermissionDeniedError("a key cannot remove one that outlives it")
               : absl::OkStatus();
  }

  absl::Status CheckNoLockOut() const {
    // The caller's key is never among the created ones, so it decides the usual case without their listing.
    const auto revoke = [this](client::AccessKey& key) { key.disabled |= key.id == id_; };
    if (CallerRemains(call_, revoke)) return absl::OkStatus();
    std::set<std::string> ids = {id_};
    ASSIGN_OR_RETURN(const std::vector<client::AccessKey> created, ListCreated());
    for (const client::AccessKey& key : created) ids.insert(key.id);
    return CheckAdministratorRemains(
        call_, [&ids](client::AccessKey& key) { key.disabled |= ids.contains(key.id); });
  }

  // Those that the caller may not revoke fail the call, after the others are disabled. It repeats,
  // because a key can create others until it is disabled.
  absl::StatusOr<api::RemoveKeyResponse::Created> DisableCreated() const {
    client::AccessKeys keys(call_.client);
    const auto disable = [this](client::AccessKey& key) {
      key.disabled = true;
      return CheckAllowed(key);
    };
    api::RemoveKeyResponse::Created created;
    while (!call_.cancel.cancelled()) {
      const int before = created.disabled_size();
      const absl::StatusOr<std::vector<client::AccessKey>> found = ListCreated();
      absl::Status failure = found.status();
      for (const client::AccessKey& key : found.value_or(std::vector<client::AccessKey>())) {
        const absl::Status status = keys.Change(key.id, disable).status();
        if (status.ok()) created.add_disabled(key.id);
        if (!absl::IsNotFound(status)) failure.Update(status);
      }
      if (created.disabled_size() > before) continue;
      if (failure.ok()) return created;
      return absl::Status(failure.code(),
                          absl::StrCat("the key is revoked, but some that it created still work: ",
                                       failure.message()));
    }
    return absl::CancelledError("cancelled");
  }

 private:
  Revocation(Call& call, const Message& request, std::string id)
      : call_(call), request_(request), id_(std::move(id)) {}

  // Those that are yet to be disabled.
  absl::StatusOr<std::vector<client::AccessKey>> ListCreated() const {
    if (!with_created_) return std::vector<client::AccessKey>();
    ASSIGN_OR_RETURN(auto keys, client::AccessKeys(call_.client).ListCreatedBy(id_));
    std::erase_if(keys, [this](const client::AccessKey& key) {
      return key.disabled || key.id == KeyBehindCall(call_);
    });
    return keys;
  }

  Call& call_;
  const Message& request_;
  std::string id_;
  bool with_created_ = true;
  uint64_t latest_unix_ms_ = 0;  // see LatestExpiry
};

absl::StatusOr<api::AccessKey> UpdateKey(Call& call, const api::UpdateKeyRequest& request) {
  RETURN_IF_ERROR(CheckKeyPolicy(request.policy()));
  if (std::ranges::count(request.buckets().names(), "") > 0)
    return absl::InvalidArgumentError("a bucket's name must not be empty");
  const bool sets_expiry = request.expiry_case() != api::UpdateKeyRequest::EXPIRY_NOT_SET;
  uint64_t expiry = 0;
  if (request.has_expires() ? request.expires() != "never" : request.expires_unix_ms() != 0) {
    ASSIGN_OR_RETURN(expiry, RequestedExpiry(request));
  }
  ASSIGN_OR_RETURN(const Revocation revocation, Revocation::Of(call, request));
  const auto narrow = [&request](client::AccessKey& key) {
    if (key.id != request.id()) return;
    if (request.has_policy()) key.policy = request.policy();
    if (request.has_read_only()) key.read_only = request.read_only();
    if (request.has_buckets())
      key.buckets = {request.buckets().names().begin(), request.buckets().names().end()};
  };
  const auto change = [&](client::AccessKey& key) -> absl::Status {
    RETURN_IF_ERROR(CheckMayManage(call, request, key.user));
    RETURN_IF_ERROR(CheckEdited(request, KeyMessage(key, /*with_secret=*/false),
                                {"created_unix_ms", "disabled", "name", "description", "policy",
                                 "expires_unix_ms", "read_only", "buckets"},
                                "the key"));
    if (request.disabled()) RETURN_IF_ERROR(revocation.CheckNoLockOut());
    if (!request.policy().empty() || request.read_only() || !request.buckets().names().empty())
      RETURN_IF_ERROR(CheckAdministratorRemains(call, narrow));
    const client::AccessKey before = key;
    ASSIGN_OR_RETURN(const uint64_t latest, LatestExpiry(call, key.user, expiry));
    if (call.reach == Reach::kOwnKeys && Outlives(key, latest))
      return absl::PermissionDeniedError("a key cannot change one that outlives it");
    if (IsLoginKey(key.id) && request.has_secret())
      return absl::PermissionDeniedError("the key of a login to the console keeps its secret");
    if (request.has_disabled()) key.disabled = request.disabled();
    if (request.has_secret()) key.secret = request.secret();
    if (request.has_name()) key.name = request.name();
    if (request.has_description()) key.description = request.description();
    narrow(key);
    if (sets_expiry) key.expires_unix_ms = expiry;
    if (sets_expiry && Outlives(key, latest)) key.expires_unix_ms = latest;
    return call.reach == Reach::kOwnKeys ? CheckOwnChange(call, before, key) : absl::OkStatus();
  };
  ASSIGN_OR_RETURN(const client::AccessKey key,
                   client::AccessKeys(call.client).Change(request.id(), change));
  api::AccessKey message = KeyMessage(key, /*with_secret=*/false);
  if (!request.disabled()) return message;
  ASSIGN_OR_RETURN(const api::RemoveKeyResponse::Created created, revocation.DisableCreated());
  if (!created.disabled().empty()) *message.mutable_created() = created;
  return message;
}

absl::StatusOr<std::vector<client::AccessKey>> RequestedKeys(Call& call,
                                                             const api::ListKeysRequest& request) {
  client::AccessKeys store(call.client);
  if (!request.has_user()) {
    if (call.reach == Reach::kOwnKeys) return CheckMayManage(call, request, "");
    ASSIGN_OR_RETURN(std::vector<client::AccessKey> keys, store.List());
    std::erase_if(keys, [&](const client::AccessKey& key) {
      return !CheckMayManage(call, request, key.user).ok();
    });
    return keys;
  }
  const bool of_store = request.user() == s3::iam::kStoreAccount;
  RETURN_IF_ERROR(CheckMayManage(call, request, of_store ? "" : request.user()));
  if (!of_store) RETURN_IF_ERROR(client::Users(call.client).Find(request.user()).status());
  return store.ListOf(of_store ? "" : request.user());
}

absl::StatusOr<api::ListKeysResponse> ListKeys(Call& call, const api::ListKeysRequest& request) {
  ASSIGN_OR_RETURN(const std::vector<client::AccessKey> keys, RequestedKeys(call, request));
  std::vector<s3::Bucket> buckets;
  if (!call.is_brief) {
    ASSIGN_OR_RETURN(buckets, s3::Buckets(call.client).List());
  }
  s3::Rights accounts(call.client);
  const absl::Time now = RealClock().WallNow();
  std::map<std::string, std::vector<std::string>> creators;
  if (request.with_creators()) {
    ASSIGN_OR_RETURN(creators, client::AccessKeys(call.client).ListCreators());
  }
  api::ListKeysResponse response;
  if (call.reach != Reach::kOwnKeys) response.set_bucket_count(buckets.size());
  for (const client::AccessKey& key : keys) {
    api::AccessKey& message = *response.add_keys() = KeyMessage(key, /*with_secret=*/false);
    for (const std::string& id : creators[key.id]) message.mutable_creators()->add_names(id);
  }
  if (request.omit_rights()) return response;
  const auto add_rights = [&](int i) {
    const absl::StatusOr<s3::iam::Principal> principal = accounts.IdentifyKey(keys[i], now);
    // An expired or disabled key, or one of a removed user, may do nothing.
    if (principal.ok()) {
      *response.mutable_keys(i)->mutable_rights() = s3::EffectiveRights(*principal, buckets, now);
    } else if (s3::ErrorOf(principal.status()).http_status >= 500 &&
               !client::IsUnreadableRecord(principal.status())) {
      return principal.status();
    }
    return absl::OkStatus();
  };
  RETURN_IF_ERROR(client::CallInParallel(
      keys.size(), add_rights,
      std::min(1 + keys.size() / kListedKeysPerThread, client::kParallelCallsMax)));
  return response;
}

absl::StatusOr<api::RemoveKeyResponse> RemoveKey(Call& call, const api::RemoveKeyRequest& request) {
  ASSIGN_OR_RETURN(const Revocation revocation, Revocation::Of(call, request));
  client::AccessKeys keys(call.client);
  absl::Status removed;
  if (call.reach != Reach::kStore) {
    const absl::StatusOr<client::AccessKey> key = keys.Get(request.id());
    removed = key.ok() ? revocation.CheckAllowed(*key) : key.status();
  }
  if (removed.ok()) {
    RETURN_IF_ERROR(revocation.CheckNoLockOut());
    removed = keys.Remove(request.id());
  }
  // A repetition finishes a call that was interrupted.
  if (!absl::IsNotFound(removed)) RETURN_IF_ERROR(removed);
  ASSIGN_OR_RETURN(const api::RemoveKeyResponse::Created created, revocation.DisableCreated());
  if (created.disabled().empty()) RETURN_IF_ERROR(removed);
  api::RemoveKeyResponse response;
  if (request.disable_created() || !created.disabled().empty())
    *response.mutable_created() = created;
  return response;
}

}  // namespace

void AddKeyMethods(Handlers& handlers) {
  handlers.Add(CreateKey, GetKey, UpdateKey, ListKeys, RemoveKey);
}

absl::Status CheckAdministratorRemains(Call& call,
                                       absl::FunctionRef<void(client::AccessKey&)> change) {
  if (CallerRemains(call, change)) return absl::OkStatus();
  s3::Rights rights(call.client);
  ASSIGN_OR_RETURN(const auto all, client::AccessKeys(call.client).List());
  bool loses_one = false;
  std::vector<client::AccessKey> afterwards = all;
  for (size_t i = 0; i < all.size(); ++i) {
    change(afterwards[i]);
    loses_one |= afterwards[i] != all[i] && CanAdminister(call, rights, all[i]);
  }
  if (!loses_one) return absl::OkStatus();
  for (const client::AccessKey& key : afterwards) {
    if (CanAdminister(call, rights, key)) return absl::OkStatus();
  }
  return absl::FailedPreconditionError(
      "no access key could administer the store afterwards; create another key with full access "
      "first, and use that one");
}

absl::Status CheckAdministratorRemains(Call& call, const std::string& user) {
  return CheckAdministratorRemains(
      call, [&user](client::AccessKey& key) { key.disabled |= !user.empty() && key.user == user; });
}

}  // namespace ballast::admin
