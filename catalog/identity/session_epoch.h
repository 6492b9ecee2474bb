// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "client/client.h"

// A session is valid only in the epoch in which it was issued, and each restore begins another.

namespace ballast::client {

// Empty if the store was never restored. Failure: that of Records.
absl::StatusOr<std::string> ReadSessionEpoch(Client& client);

// Ends all temporary credentials and logins to the console, within a second. Repeatable.
// With `is_copy`, the store also becomes an unconfirmed copy (catalog/config/destinations.h).
absl::Status EndAllSessions(Client& client, bool is_copy = false);

// Failure: that of Records.
absl::StatusOr<bool> IsUnconfirmedCopy(Client& client, Cancellation* cancel = nullptr);
// Returns whether it was one.
absl::StatusOr<bool> ConfirmCopy(Client& client);

}  // namespace ballast::client
