// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <optional>
#include <string>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "client/public/client.h"

// Vault locks an AppRole for all of its users after five invalid secrets that are under 15 minutes apart.
// So a secret is tried by one machine at a time, and after a refusal by none for 16 minutes.

namespace ballast::s3::vault {

// `login` has all that identifies the attempt. `attempt` returns Vault's text if it finds the secret invalid.
// Returns that text, also without calling `attempt`. Thread-safe.
std::optional<std::string> TryLogin(const std::string& login,
                                    absl::FunctionRef<std::optional<std::string>()> attempt);

// While one exists, TryLogin also uses the store's records, unless they are unavailable. Otherwise it knows only
// of this process. `client` outlives it.
class SharedLogins {
 public:
  explicit SharedLogins(client::Client& client);
  ~SharedLogins();
  SharedLogins(const SharedLogins&) = delete;
  SharedLogins& operator=(const SharedLogins&) = delete;

 private:
  client::Client& client_;
};

}  // namespace ballast::s3::vault
