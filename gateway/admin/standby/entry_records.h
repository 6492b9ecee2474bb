// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "client/public/client.h"
#include "gateway/admin/standby/entries.h"

namespace ballast::admin::standby {

absl::StatusOr<Entries> ReadEntries(client::Client& client);
// Whether there is any. It reads none.
absl::StatusOr<bool> HasEntries(client::Client& client, client::Cancellation* cancel);
// Replaces the record of `entry.generation`.
absl::Status WriteEntry(client::Client& client, const EntryName& name, const Entry& entry);

}  // namespace ballast::admin::standby
