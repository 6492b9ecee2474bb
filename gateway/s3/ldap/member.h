// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <memory>
#include <string>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "gateway/s3/ldap/mappings.h"
#include "gateway/s3/ldap/person.h"
#include "gateway/s3/policy/evaluator.h"

namespace ballast::s3::ldap {

// What requests need of a stored user, so that their cost does not grow with its groups. Thread-safe.
class Member {
 public:
  // Each name, with a group that gives it; empty if the user has it directly.
  using Policies = std::map<std::string, std::string>;

  explicit Member(const client::User& stored);

  const std::shared_ptr<const iam::DirectoryUser>& user() const { return user_; }
  std::shared_ptr<const Policies> PoliciesUnder(const std::shared_ptr<const Mappings>& mappings);

 private:
  std::shared_ptr<const iam::DirectoryUser> user_;
  absl::Mutex mu_;
  std::weak_ptr<const Mappings> mappings_ ABSL_GUARDED_BY(mu_);  // that `policies_` are from
  std::shared_ptr<const Policies> policies_ ABSL_GUARDED_BY(mu_);
};

}  // namespace ballast::s3::ldap
