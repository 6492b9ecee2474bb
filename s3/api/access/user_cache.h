// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "catalog/identity/users.h"
#include "catalog/policy/evaluator.h"
#include "catalog/records/records.h"
#include "client/master/recent_values.h"

namespace ballast::s3 {
namespace ldap {
class Directory;
class Member;
}  // namespace ldap

// Users, groups and named policies, each at most a second old. A principal is put together for each request, so
// that their ages do not add up. Thread-safe; `client` outlives it.
class UserCache {
 public:
  struct Entry {
    client::User user;
    std::shared_ptr<const iam::Policy> policy;       // the user's own
    std::shared_ptr<ldap::Member> member = nullptr;  // saves work for a user of the directory
  };

  explicit UserCache(client::Client& client);
  ~UserCache();

  // Null if there is none.
  absl::StatusOr<std::shared_ptr<const Entry>> Find(absl::string_view name);
  // Names of policies and groups that do not exist are ignored.
  absl::StatusOr<iam::Principal> PrincipalOf(const Entry& entry);
  // Null for an empty text.
  std::shared_ptr<const iam::Policy> KeyPolicy(const std::string& text);
  // Later calls see the changes that were made before this one.
  void Forget();

  ldap::Directory& directory() { return *directory_; }

 private:
  absl::Status AttachMapped(const Entry& entry, iam::Principal& principal);
  absl::Status Attach(const std::string& name, const std::string& group, iam::Principal& principal);

  client::Client& client_;
  client::RecordCache users_;
  client::RecordCache groups_;
  client::RecordCache policies_;
  const std::unique_ptr<ldap::Directory> directory_;
  client::RecentValues<std::shared_ptr<const iam::Policy>> key_policies_;  // by their text
};

}  // namespace ballast::s3
