// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <atomic>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "client/admin/findings.h"
#include "client/public/cancellation.h"
#include "client/public/client.h"

// A copy of a store, or a restored one, has the original's destinations and event targets, and may run
// beside it. So it sends nothing until someone confirms it (docs/operations/backup.md#confirming-a-copy).

namespace ballast::s3 {

// True while this process runs on a copy whose metadata does not say so yet, for example because it is full.
inline std::atomic<bool> runs_on_unrecorded_copy = false;

// Failure: as Records::Read.
absl::StatusOr<bool> NeedsConfirmation(client::Client& client, client::Cancellation* cancel);
// The same, but FAILED_PRECONDITION, with the remedy, in an unconfirmed copy.
absl::Status CheckConfirmed(client::Client& client, client::Cancellation* cancel = nullptr);

// Fails `status --check` if an unconfirmed copy has a destination or an event target.
client::Findings FindUnconfirmedCopy(client::Client& client, client::Cancellation* cancel);

}  // namespace ballast::s3
