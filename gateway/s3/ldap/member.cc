// SPDX-License-Identifier: Apache-2.0
#include "gateway/s3/ldap/member.h"

#include <utility>

#include "gateway/s3/ldap/dn.h"

namespace ballast::s3::ldap {

Member::Member(const client::User& stored) {
  Person person = PersonOf(stored);
  user_ = std::make_shared<const iam::DirectoryUser>(
      iam::DirectoryUser{stored.subject, std::move(person.username), std::move(person.groups)});
}

std::shared_ptr<const Member::Policies> Member::PoliciesUnder(
    const std::shared_ptr<const Mappings>& mappings) {
  const absl::MutexLock lock(&mu_);
  if (mappings_.lock() == mappings) return policies_;
  Policies policies;
  const auto add = [&](const MappingTable& table, const std::string& dn, const std::string& group) {
    const auto found = table.find(DnKey(dn));
    if (found == table.end()) return;
    for (const std::string& name : found->second.policies) policies.emplace(name, group);
  };
  add(mappings->users, user_->dn, "");
  for (const std::string& group : user_->groups) add(mappings->groups, group, group);
  mappings_ = mappings;
  policies_ = std::make_shared<const Policies>(std::move(policies));
  return policies_;
}

}  // namespace ballast::s3::ldap
