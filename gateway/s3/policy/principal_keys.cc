// SPDX-License-Identifier: Apache-2.0
#include "gateway/s3/policy/principal_keys.h"

#include <memory>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "gateway/s3/policy/account_ids.h"
#include "gateway/s3/policy/principal_names.h"

namespace ballast::s3::iam {
namespace {

void AddDirectoryKeys(const Principal& principal, const BucketAccess& access, Context& context) {
  const DirectoryUser& user = *principal.directory;
  context["aws:userid"] = context["ldap:user"] = {user.dn};
  if (!user.username.empty()) {
    context["ldap:username"] = {user.username};
    if (user.username != kStoreAccount) context["aws:username"] = {user.username};
  }
  // There can be hundreds.
  if (!user.groups.empty() && AnyPolicy(principal, access, &Policy::names_groups))
    context["aws:groups"] = context["ldap:groups"] = user.groups;
}

}  // namespace

bool AnyPolicy(const Principal& principal, const BucketAccess& access, bool Policy::*trait) {
  const auto has = [trait](const std::shared_ptr<const Policy>& policy) {
    return policy != nullptr && (*policy).*trait;
  };
  return has(access.policy) || has(principal.policy) || has(principal.session_policy) ||
         has(principal.key_policy) ||
         absl::c_any_of(principal.attached,
                        [&](const AttachedPolicy& one) { return has(one.policy); });
}

void AddPrincipalKeys(const Principal& principal, const BucketAccess& access, Context& context) {
  context["aws:principaltype"] = {principal.anonymous()  ? "Anonymous"
                                  : principal.in_session ? "AssumedRole"
                                  : principal.is_store() ? "Account"
                                                         : "User"};
  context["aws:userid"] = {principal.anonymous() ? "anonymous" : principal.account};
  context["aws:principalaccount"] = context["aws:userid"];
  if (principal.anonymous()) return;
  context["aws:username"] = {principal.account};
  context["aws:principalarn"] = {ArnOfAccount(principal.account)};
  AddTagKeys(kPrincipalTagPrefix, principal.session_tags, context);
  if (!principal.groups.empty()) context["aws:groups"] = principal.groups;
  if (principal.directory != nullptr) AddDirectoryKeys(principal, access, context);
  for (const auto& [name, values] : principal.claims) {
    if (!values.empty()) context[absl::StrCat(kClaimPrefix, name)] = values;
  }
}

}  // namespace ballast::s3::iam
