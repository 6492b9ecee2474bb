// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "client/admin/access_keys.h"
#include "client/admin/users.h"
#include "gateway/s3/ldap/person.h"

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

}  // namespace ballast::s3::ldap
