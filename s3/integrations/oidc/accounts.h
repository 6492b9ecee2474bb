// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "catalog/identity/access_keys.h"
#include "catalog/identity/users.h"
#include "client/client.h"
#include "s3/auth/sessions.h"
#include "s3/integrations/oidc/provider.h"

namespace ballast::s3::oidc {

// The user that an identity stands for, whether it is stored or not.
client::User UserOf(const std::string& provider, const Identity& identity);

// The latest expiry of the keys that a provider's user creates. Those that have it follow later logins.
inline constexpr absl::Duration kKeyLifetime = absl::Hours(30 * 24);
uint64_t KeyExpiryOf(const client::User& user);

// The stored users of OpenID providers, and the access keys behind their console logins.
// Thread-safe. Failure: the client's.
class Accounts {
 public:
  static constexpr size_t kLoginKeysPerUserMax = 16;

  explicit Accounts(client::Client& client) : client_(client), users_(client), keys_(client) {}

  // Replaces the policies, groups and claims of the identity's user, who stays disabled if that is so.
  // Without `logged_in_at` the login was refused, and creates no user.
  absl::Status Update(const std::string& provider, const Identity& identity,
                      std::optional<absl::Time> logged_in_at);
  // Gives these policies to every user of the provider who has some.
  absl::Status SetRole(const std::string& provider, const std::vector<std::string>& policies);
  // Also removes their keys. Returns their number.
  absl::StatusOr<uint64_t> RemoveAll(const std::string& provider);

  // Also removes everybody's expired login keys, and the user's oldest one at the limit.
  absl::StatusOr<client::AccessKey> CreateLoginKey(const std::string& user, absl::Time now,
                                                   absl::Duration lifetime);
  absl::Status RemoveLoginKey(const std::string& id);

 private:
  absl::Status ExtendKeys(const client::User& user, uint64_t previous_expiry);
  // What follows `prefix` in the keys of the reserved objects that start with it.
  absl::StatusOr<std::vector<std::string>> NamesAfter(const std::string& prefix);
  absl::StatusOr<std::vector<std::string>> UsersOf(const std::string& provider);

  client::Client& client_;
  client::Users users_;
  client::AccessKeys keys_;
};

}  // namespace ballast::s3::oidc
