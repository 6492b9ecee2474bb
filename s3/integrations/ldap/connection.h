// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "client/public/cancellation.h"
#include "s3/integrations/ldap/person.h"
#include "s3/integrations/ldap/settings.h"

namespace ballast::s3::ldap {

struct Search {
  std::string base;
  bool subtree = false;  // otherwise only the base
  std::string filter = "(objectClass=*)";
  std::vector<std::string> attributes = {"1.1"};  // which stands for none
  int limit = 0;                                  // 0: all entries, or an error
};

// The LDAP protocol with one server. It follows no referral or alias. Concurrency: none.
// Failure: UNAVAILABLE, and FAILED_PRECONDITION for what the server refuses.
class Connection {
 public:
  // `cancel` may be null, and outlives it.
  static absl::StatusOr<std::unique_ptr<Connection>> Open(const Settings& settings,
                                                          const Server& server,
                                                          client::Cancellation* cancel);
  ~Connection();

  // Anonymous if the password is empty.
  absl::Status Bind(const std::string& dn, std::string password);
  // NOT_FOUND for the base. INVALID_ARGUMENT for the filter. RESOURCE_EXHAUSTED at the server's limit.
  absl::StatusOr<std::vector<Entry>> Find(Search search);

 private:
  struct State;
  explicit Connection(std::unique_ptr<State> state);

  const std::unique_ptr<State> state_;
};

}  // namespace ballast::s3::ldap
