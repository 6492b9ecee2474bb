// SPDX-License-Identifier: Apache-2.0
#include "gateway/s3/api/ldap_login.h"

#include "absl/strings/str_cat.h"
#include "common/base/status_macros.h"
#include "common/env/clock.h"
#include "gateway/s3/api/sts.h"
#include "gateway/s3/ldap/accounts.h"
#include "gateway/s3/ldap/directory.h"
#include "gateway/s3/model/errors.h"

namespace ballast::s3 {
namespace {

absl::StatusOr<LdapLogin> AdmitLdapUser(Rights& rights, const Request& request,
                                        const client::User& user) {
  if (user.disabled) return MakeError(kAccessDenied, "access denied: the user is disabled");
  ASSIGN_OR_RETURN(const iam::Principal principal, rights.PrincipalOf(user));
  if (principal.attached.empty()) {
    return MakeError(kAccessDenied, absl::StrCat("access denied: no policy is attached to '",
                                                 user.subject, "' or its groups"));
  }
  RETURN_IF_ERROR(
      AuthorizeLogin(kAssumeRoleWithLdapIdentity, principal, request, RealClock().WallNow()));
  return LdapLogin{principal, user.display_name};
}

// A refused login creates no user, but updates an existing one, whose keys then lose their rights.
absl::StatusOr<LdapLogin> StoreLdapLogin(Rights& rights, const Request& request,
                                         const ldap::Person& person) {
  client::Client& client = rights.directory().client();
  const absl::StatusOr<client::User> before =
      client::Users(client).Find(ldap::AccountOf(person.dn));
  if (!before.ok()) RETURN_IF_ERROR(AdmitLdapUser(rights, request, ldap::UserOf(person)).status());
  ASSIGN_OR_RETURN(const client::User user,
                   ldap::Accounts(client).Update(person, RealClock().WallNow()));
  // The sync job may have changed the user within the last second.
  const absl::StatusOr<iam::Principal> cached = rights.IdentifyUser(user.name);
  if (!before.ok() || *before != user || !cached.ok() || cached->directory == nullptr ||
      cached->directory->groups != ldap::PersonOf(user).groups)
    rights.Forget();
  return AdmitLdapUser(rights, request, user);
}

}  // namespace

absl::StatusOr<LdapLogin> LogInWithLdap(Rights& rights, const Request& request,
                                        const std::string& name, const std::string& password,
                                        std::string& detail) {
  const auto person = rights.directory().Authenticate(name, password, request.peer);
  if (!person.ok()) return ToS3(person.status());
  detail = absl::StrCat("LDAP user ", person->dn);
  absl::StatusOr<LdapLogin> login = StoreLdapLogin(rights, request, *person);
  if (!login.ok()) return ToS3(login.status());
  return login;
}

}  // namespace ballast::s3
