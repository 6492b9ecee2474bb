// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "catalog/documents/acl.h"
#include "catalog/identity/access_keys.h"
#include "catalog/identity/users.h"
#include "catalog/policy/evaluator.h"
#include "client/master/recent_values.h"
#include "s3/api/access/user_cache.h"
#include "s3/auth/sessions.h"

namespace ballast::s3 {
namespace oidc {
class Providers;
struct Identity;
struct StoredProvider;
}  // namespace oidc

// Who is behind credentials and grantees: access keys, sessions and users. What it says of them is at
// most a second old. Thread-safe; `client` outlives it.
class Rights {
 public:
  explicit Rights(client::Client& client);
  ~Rights();

  // NOT_FOUND if there is no such key. InvalidToken.
  absl::StatusOr<std::string> SecretOf(absl::string_view access_key_id, absl::string_view token);
  // An empty id is anonymous. InvalidAccessKeyId, also for an expired or disabled key or user;
  // InvalidToken, ExpiredToken.
  absl::StatusOr<iam::Principal> Identify(absl::string_view access_key_id, absl::string_view token,
                                          absl::Time now);
  // The same for a key that has been read.
  absl::StatusOr<iam::Principal> IdentifyKey(client::AccessKey key, absl::Time now);
  // NOT_FOUND; InvalidAccessKeyId if the user is disabled.
  absl::StatusOr<iam::Principal> IdentifyUser(absl::string_view name);
  // A principal with this user's attributes, named policies and groups. The user need not be stored.
  absl::StatusOr<iam::Principal> PrincipalOf(const client::User& user);
  // The subject of an OpenID provider, with the rights of its claims. AccessDenied if its user is disabled.
  absl::StatusOr<iam::Principal> IdentifySubject(const std::string& provider,
                                                 const oidc::Identity& identity);
  // Makes earlier changes of keys, users, groups, policies and providers take effect here at once.
  void Forget();
  // When the access key expires; the infinite future if it never does.
  absl::StatusOr<absl::Time> ExpiryOf(absl::string_view access_key_id);
  // The stored key, whether or not it works. NOT_FOUND.
  absl::StatusOr<client::AccessKey> FindKey(absl::string_view id) { return keys_.Find(id); }
  // Draws the session's id, and shortens it to the lifetime of its parent key.
  absl::StatusOr<SessionCredentials> StartSession(Session& session);
  // The same for a stored user of the directory, whose password has been verified.
  absl::StatusOr<SessionCredentials> StartLdapSession(Session& session, const std::string& account);
  // Draws the id of a session that the provider is the parent of.
  static SessionCredentials StartSession(Session& session, const oidc::StoredProvider& provider,
                                         absl::string_view epoch = "");
  // See catalog/identity/session_epoch.h.
  absl::StatusOr<std::string> SessionEpoch();

  oidc::Providers& providers() { return *providers_; }
  ldap::Directory& directory() { return known_users_.directory(); }

  // How responses name a stored owner or grantee: by name, and marked as removed if the user is gone.
  std::string ShownAccount(absl::string_view id);
  // The account's own name if the user cannot be read.
  std::string DisplayName(absl::string_view account);
  // The grants of an ACL for a resource of `owner`. InvalidArgument and UnresolvableGrantByEmailAddress
  // for an unknown grantee; AccessDenied if the ACL names another owner.
  absl::StatusOr<iam::Grants> Resolve(const RequestedAcl& acl, absl::string_view owner,
                                      absl::string_view bucket_owner);

 private:
  struct OpenedSession {
    Session session;
    std::string provider;  // the parent, if it is not a key
    client::AccessKey parent;
    std::string secret;
  };

  absl::StatusOr<OpenedSession> OpenSession(absl::string_view id, absl::string_view token);
  absl::StatusOr<iam::Principal> IdentifyParent(OpenedSession& opened, absl::Time now);
  std::shared_ptr<const iam::Policy> SessionPolicy(const std::string& text);

  client::Client& client_;
  client::RecordCache epoch_;
  client::AccessKeys keys_;
  client::Users users_;
  UserCache known_users_;
  const std::unique_ptr<oidc::Providers> providers_;
  client::RecentValues<std::shared_ptr<const iam::Policy>> session_policies_;  // by their text
};

}  // namespace ballast::s3
