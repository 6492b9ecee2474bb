// SPDX-License-Identifier: Apache-2.0
#include "s3/api/access/rights.h"

#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

#include "absl/algorithm/container.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "catalog/documents/tags.h"
#include "catalog/identity/session_epoch.h"
#include "catalog/policy/grants.h"
#include "catalog/protocol/errors.h"
#include "common/base/status_macros.h"
#include "common/env/clock.h"
#include "common/security/crypto.h"
#include "s3/auth/signature_v4.h"
#include "s3/integrations/ldap/accounts.h"
#include "s3/integrations/ldap/directory.h"
#include "s3/integrations/oidc/accounts.h"
#include "s3/integrations/oidc/provider.h"
#include "s3/integrations/oidc/providers.h"

namespace ballast::s3 {
namespace {

constexpr size_t kSessionIdBytes = 8;

bool HasPassed(uint64_t unix_ms, absl::Time now) {
  return static_cast<uint64_t>(absl::ToUnixMillis(now)) >= unix_ms;
}

absl::Status AsKeyError(const absl::Status& status) {
  return absl::IsNotFound(status) ? MakeError(kInvalidAccessKeyId, "the access key does not exist")
                                  : status;
}

// As VerifySessionToken, whose three HMACs are a noticeable part of a small request. The result
// depends only on the token and the parent, so a process needs one table.
absl::StatusOr<std::string> VerifyRecentToken(absl::string_view token, const Session& claimed,
                                              const SessionParent& parent) {
  struct Verified {
    SessionCredentials credentials;
    std::string parent_secret;
    uint64_t parent_created_unix_ms;
    std::string epoch;
  };
  constexpr size_t kTokenBytesMax = 512;
  static auto* const kVerified = new client::RecentValues<std::shared_ptr<const Verified>>();
  const SteadyTime now = RealClock().SteadyNow();
  const auto known = kVerified->Find(claimed.id, now).value_or(nullptr);
  if (known != nullptr && known->parent_created_unix_ms == parent.created_unix_ms &&
      known->epoch == parent.epoch && EqualSecrets(known->parent_secret, parent.secret) &&
      EqualSecrets(known->credentials.token, token)) {
    return known->credentials.secret;
  }
  ASSIGN_OR_RETURN(std::string secret, VerifySessionToken(token, claimed, parent));
  if (token.size() > kTokenBytesMax) return secret;
  Verified verified{{secret, std::string(token)},
                    std::string(parent.secret),
                    parent.created_unix_ms,
                    std::string(parent.epoch)};
  kVerified->Keep(claimed.id, now, std::make_shared<const Verified>(std::move(verified)));
  return secret;
}

// Invalid settings count as an outage, which stops no key of a user whom a directory has identified.
absl::Status CheckDirectoryUser(ldap::Directory& directory, const client::User& user) {
  if (ldap::SuspendedSince(user) != 0)
    return MakeError(kInvalidAccessKeyId, "the user is missing or disabled in the LDAP directory");
  const auto settings = directory.FindSettings();
  if (settings.ok() && *settings == nullptr)
    return MakeError(kInvalidAccessKeyId, "the user's LDAP directory is not enabled");
  if (!absl::IsInvalidArgument(settings.status())) return settings.status();
  if (!ldap::PersonOf(user).id.empty()) return absl::OkStatus();
  return MakeError(kInvalidAccessKeyId,
                   "the LDAP settings are invalid, and no directory has confirmed the user");
}

}  // namespace

Rights::Rights(client::Client& client)
    : client_(client),
      epoch_(client, "start"),
      keys_(client),
      users_(client),
      known_users_(client),
      providers_(std::make_unique<oidc::Providers>(client)) {}

Rights::~Rights() = default;

void Rights::Forget() {
  keys_.Forget();
  known_users_.Forget();
  providers_->Forget();
  epoch_.Forget();
}

absl::StatusOr<std::string> Rights::SessionEpoch() {
  const auto read = [this](uint64_t&) { return client::ReadSessionEpoch(client_); };
  ASSIGN_OR_RETURN(const auto epoch,
                   epoch_.Find<std::string>("restore", RealClock().SteadyNow(), read));
  return *epoch;
}

absl::StatusOr<Rights::OpenedSession> Rights::OpenSession(absl::string_view id,
                                                          absl::string_view token) {
  OpenedSession opened;
  ASSIGN_OR_RETURN(opened.session, ReadSessionToken(token));
  if (opened.session.id != id)
    return MakeError(kInvalidToken, "the session token belongs to another access key");
  ASSIGN_OR_RETURN(const std::string epoch, SessionEpoch());
  if (absl::StartsWith(opened.session.parent_id, kProviderParent)) {
    opened.provider = opened.session.parent_id.substr(kProviderParent.size());
    ASSIGN_OR_RETURN(const oidc::ProviderPtr provider, providers_->Find(opened.provider));
    if (provider == nullptr) return absl::NotFoundError("no such OpenID provider");
    ASSIGN_OR_RETURN(opened.secret, VerifyRecentToken(token, opened.session,
                                                      {provider->session_secret, 0, epoch}));
    return opened;
  }
  ASSIGN_OR_RETURN(opened.parent, keys_.Find(opened.session.parent_id));
  ASSIGN_OR_RETURN(opened.secret,
                   VerifyRecentToken(token, opened.session,
                                     {opened.parent.secret, opened.parent.created_unix_ms, epoch}));
  return opened;
}

absl::StatusOr<std::string> Rights::SecretOf(absl::string_view id, absl::string_view token) {
  if (IsSessionId(id)) {
    ASSIGN_OR_RETURN(OpenedSession opened, OpenSession(id, token));
    return std::move(opened.secret);
  }
  ASSIGN_OR_RETURN(client::AccessKey key, keys_.Find(id));
  return std::move(key.secret);
}

absl::StatusOr<iam::Principal> Rights::Identify(absl::string_view id, absl::string_view token,
                                                absl::Time now) {
  if (id.empty()) return iam::Principal();
  if (!IsSessionId(id)) {
    absl::StatusOr<client::AccessKey> key = keys_.Find(id);
    if (!key.ok()) return AsKeyError(key.status());
    return IdentifyKey(*std::move(key), now);
  }
  absl::StatusOr<OpenedSession> opened = OpenSession(id, token);
  if (!opened.ok()) return AsKeyError(opened.status());
  RETURN_IF_ERROR(CheckSessionTime(opened->session, absl::ToUnixMillis(now)));
  ASSIGN_OR_RETURN(iam::Principal principal, IdentifyParent(*opened, now));
  principal.in_session = true;
  principal.by_password = principal.directory != nullptr &&
                          absl::StartsWith(opened->session.parent_id, kLdapSessionKeyPrefix);
  principal.session_id = opened->session.id;
  if (opened->provider.empty()) principal.session_key_id = opened->session.parent_id;
  principal.session_tags = DecodeTags(opened->session.tags);
  principal.session_policy = SessionPolicy(opened->session.policy);
  return principal;
}

absl::StatusOr<iam::Principal> Rights::IdentifyParent(OpenedSession& opened, absl::Time now) {
  if (opened.provider.empty()) return IdentifyKey(std::move(opened.parent), now);
  std::optional<oidc::Identity> identity = oidc::DecodeIdentity(opened.session.identity);
  if (!identity.has_value()) return MakeError(kInvalidToken, "the session token has no subject");
  ASSIGN_OR_RETURN(const oidc::ProviderPtr provider, providers_->Find(opened.provider));
  if (provider == nullptr) return AsKeyError(absl::NotFoundError("no such OpenID provider"));
  if (const auto& rules = provider->settings.service_accounts; !rules.empty())
    RETURN_IF_ERROR(oidc::ApplyServiceAccountRules(rules, *identity));
  return IdentifySubject(opened.provider, *identity);
}

absl::StatusOr<iam::Principal> Rights::IdentifySubject(const std::string& provider,
                                                       const oidc::Identity& identity) {
  client::User user = oidc::UserOf(provider, identity);
  ASSIGN_OR_RETURN(const auto stored, known_users_.Find(user.name));
  if (stored != nullptr) {
    if (stored->user.disabled)
      return MakeError(kAccessDenied, "access denied: the user is disabled");
    // Release 0.3 did not reserve such names.
    if (stored->user.provider != provider)
      return MakeError(kAccessDenied, "access denied: a local user has the subject's account name");
    user.limits = stored->user.limits;
  }
  // An administrator can give the stored user a policy of its own, such as a Deny.
  return known_users_.PrincipalOf({std::move(user), stored == nullptr ? nullptr : stored->policy});
}

absl::StatusOr<iam::Principal> Rights::IdentifyKey(client::AccessKey key, absl::Time now) {
  if (key.expires_unix_ms != 0 && HasPassed(key.expires_unix_ms, now))
    return MakeError(kInvalidAccessKeyId, "the access key has expired");
  if (key.disabled) return MakeError(kInvalidAccessKeyId, "the access key is disabled");
  iam::Principal principal;
  principal.account = iam::kStoreAccount;
  if (!key.user.empty()) {
    absl::StatusOr<iam::Principal> user = IdentifyUser(key.user);
    if (!user.ok()) return AsKeyError(user.status());
    principal = *std::move(user);
  }
  principal.read_only = key.read_only;
  principal.buckets = std::move(key.buckets);
  principal.key_policy = known_users_.KeyPolicy(key.policy);
  return principal;
}

absl::StatusOr<iam::Principal> Rights::IdentifyUser(absl::string_view name) {
  ASSIGN_OR_RETURN(const auto entry, known_users_.Find(name));
  if (entry == nullptr) return absl::NotFoundError(absl::StrCat("no such user: '", name, "'"));
  if (entry->user.disabled) return MakeError(kInvalidAccessKeyId, "the user is disabled");
  if (ldap::IsDirectoryUser(entry->user)) {
    RETURN_IF_ERROR(CheckDirectoryUser(directory(), entry->user));
  } else if (!entry->user.provider.empty()) {
    ASSIGN_OR_RETURN(const oidc::ProviderPtr provider, providers_->Find(entry->user.provider));
    if (provider == nullptr)
      return MakeError(kInvalidAccessKeyId, "the user's OpenID provider has been removed");
  }
  return known_users_.PrincipalOf(*entry);
}

absl::StatusOr<iam::Principal> Rights::PrincipalOf(const client::User& user) {
  return known_users_.PrincipalOf({user, iam::LoadPolicy(user.policy)});
}

std::shared_ptr<const iam::Policy> Rights::SessionPolicy(const std::string& text) {
  if (text.empty()) return nullptr;
  const SteadyTime now = RealClock().SteadyNow();
  if (auto known = session_policies_.Find(text, now)) return *std::move(known);
  std::shared_ptr<const iam::Policy> policy = iam::LoadPolicy(text);
  session_policies_.Keep(text, now, policy);
  return policy;
}

absl::StatusOr<absl::Time> Rights::ExpiryOf(absl::string_view access_key_id) {
  const absl::StatusOr<client::AccessKey> key = keys_.Find(access_key_id);
  if (!key.ok()) return AsKeyError(key.status());
  return key->expires_unix_ms == 0
             ? absl::InfiniteFuture()
             : absl::FromUnixMillis(static_cast<int64_t>(key->expires_unix_ms));
}

absl::StatusOr<SessionCredentials> Rights::StartSession(Session& session) {
  const absl::StatusOr<client::AccessKey> parent = keys_.Find(session.parent_id);
  if (!parent.ok()) return AsKeyError(parent.status());
  session.id = MakeSessionId(security::RandomBytes(kSessionIdBytes));
  if (parent->expires_unix_ms != 0)
    session.expires_unix_ms = std::min(session.expires_unix_ms, parent->expires_unix_ms);
  ASSIGN_OR_RETURN(const std::string epoch, SessionEpoch());
  return IssueSession(session, {parent->secret, parent->created_unix_ms, epoch});
}

absl::StatusOr<SessionCredentials> Rights::StartLdapSession(Session& session,
                                                            const std::string& account) {
  ASSIGN_OR_RETURN(const client::AccessKey key,
                   ldap::Accounts(directory().client()).SessionKey(account));
  RETURN_IF_ERROR(IdentifyKey(key, RealClock().WallNow()).status());
  if (const auto known = keys_.Find(key.id); !known.ok() || *known != key) keys_.Forget();
  session.parent_id = key.id;
  return StartSession(session);
}

SessionCredentials Rights::StartSession(Session& session, const oidc::StoredProvider& provider,
                                        absl::string_view epoch) {
  session.id = MakeSessionId(security::RandomBytes(kSessionIdBytes));
  session.parent_id = absl::StrCat(kProviderParent, provider.settings.name);
  return IssueSession(session, {provider.session_secret, 0, epoch});
}

std::string Rights::ShownAccount(absl::string_view id) {
  const absl::string_view name = iam::NameOfAccount(id);
  // An OpenID subject needs no stored user.
  if (id == iam::kStoreAccount || !client::CanBeUser(name) || absl::StartsWith(name, "oidc$"))
    return std::string(id);
  const auto found = known_users_.Find(name);
  const bool removed = found.ok() && (*found == nullptr ||
                                      (*found)->user.incarnation != iam::IncarnationOfAccount(id));
  return absl::StrCat(removed ? iam::kRemovedUserPrefix : "", name);
}

std::string Rights::DisplayName(absl::string_view account) {
  const auto user =
      account == iam::kStoreAccount ? nullptr : known_users_.Find(account).value_or(nullptr);
  return user == nullptr ? std::string(account) : user->user.display_name;
}

absl::StatusOr<iam::Grants> Rights::Resolve(const RequestedAcl& acl, absl::string_view owner,
                                            absl::string_view bucket_owner) {
  if (!acl.owner.empty() && acl.owner != ShownAccount(owner))
    return MakeError(kAccessDenied, "an ACL cannot change the owner");
  if (!acl.canned.empty()) return CannedGrants(acl.canned, owner, bucket_owner);
  iam::Grants grants;
  std::optional<std::vector<client::User>> users;
  for (const RequestedAcl::Entry& entry : acl.entries) {
    iam::Grant& grant = grants.emplace_back(entry.grant);
    if (entry.by_email) {
      if (!users.has_value()) {
        ASSIGN_OR_RETURN(users, users_.List());
      }
      const auto found = absl::c_find_if(*users, [&](const client::User& user) {
        return absl::EqualsIgnoreCase(user.email, grant.grantee);
      });
      if (found == users->end())
        return MakeError(kUnresolvableEmail, "no user has the email address of a grantee");
      grant.grantee = iam::AccountId(found->name, found->incarnation);
    } else if (grant.grantee == ShownAccount(owner)) {
      grant.grantee = std::string(owner);
    } else if (absl::StartsWith(grant.grantee, iam::kRemovedUserPrefix)) {
      grants.pop_back();  // clients send back the ACL that they have read
    } else if (!grant.is_group() && grant.grantee != iam::kStoreAccount) {
      ASSIGN_OR_RETURN(const auto user, known_users_.Find(grant.grantee));
      if (user == nullptr)
        return MakeError(kInvalidArgument, absl::StrCat("no such user: '", grant.grantee, "'"));
      grant.grantee = iam::AccountId(user->user.name, user->user.incarnation);
    }
  }
  return grants;
}

}  // namespace ballast::s3
