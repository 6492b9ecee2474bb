// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "absl/synchronization/mutex.h"
#include "absl/time/time.h"
#include "catalog/identity/access_keys.h"
#include "catalog/identity/users.h"
#include "catalog/policy/evaluator.h"
#include "client/client.h"
#include "s3/integrations/ldap/person.h"

namespace ballast::s3::ldap {

// The stored users of the directory. Never contacts it. Thread-safe. Failure: the client's.
class Accounts {
 public:
  explicit Accounts(client::Client& client) : users_(client), keys_(client) {}

  // For a person whom the directory has just returned: creates, updates or resumes the user. An
  // earlier namesake is removed with its keys.
  absl::StatusOr<client::User> Update(const Person& person, absl::Time now);
  // Applies PlanAccount. GENERATION_MISMATCH if the user has changed since it was read.
  absl::Status Follow(const client::User& user, const std::optional<Person>& found, absl::Time now);
  absl::StatusOr<std::vector<client::User>> List();

  // The key that the account's STS sessions derive from. It is created on demand.
  absl::StatusOr<client::AccessKey> SessionKey(const std::string& account);
  // Ends its STS sessions and console logins.
  absl::Status EndSessions(const std::string& account);

 private:
  client::Users users_;
  client::AccessKeys keys_;
};

// The named policies of the directory's users and groups. They are one record, so that a user in
// hundreds of groups costs one read. Thread-safe. Failure: the client's, and DATA_LOSS.

inline constexpr char kMappingsKey[] = ".ballast/s3/ldap/policies";

struct Mapping {
  std::string dn;                     // normalized
  std::vector<std::string> policies;  // sorted; unknown names are ignored

  bool operator==(const Mapping&) const = default;
};
using MappingTable = std::map<std::string, Mapping>;  // by DnKey

struct Mappings {
  MappingTable users;
  MappingTable groups;

  bool operator==(const Mappings&) const = default;
};

// The DN's entry, which is added if it is missing. INVALID_ARGUMENT.
absl::StatusOr<Mapping*> MappingOf(MappingTable& table, absl::string_view dn);

std::string EncodeMappings(const Mappings& mappings);
absl::StatusOr<Mappings> DecodeMappings(absl::string_view text);

absl::StatusOr<Mappings> ReadMappings(client::Client& client);
// Writes the result of `change` if it differs, with sorted policies and without empty entries.
// Repeats that if another writer was faster.
absl::Status ChangeMappings(client::Client& client,
                            absl::FunctionRef<absl::Status(Mappings&)> change);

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
