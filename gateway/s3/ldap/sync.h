// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "client/client.h"
#include "gateway/s3/ldap/lookup.h"
#include "gateway/s3/ldap/person.h"
#include "gateway/s3/ldap/settings.h"

namespace ballast::s3::ldap {

// The first failure of each.
struct SyncResult {
  absl::Status directory = absl::OkStatus();
  absl::Status store = absl::OkStatus();
  bool bind_refused = false;
};

// Compares every stored user with the directory. One whom it cannot look up stays as it is. Any number
// of endpoints may do this at once.
SyncResult SyncAccounts(client::Client& client, const Settings& settings,
                        client::Cancellation& cancel, absl::FunctionRef<void()> note_progress);

// Precedes Accounts::Update. FAILED_PRECONDITION if that would remove an earlier namesake while the
// directory seems to have been rebuilt.
absl::Status CheckReplacement(client::Client& client, Lookup& lookup, const Person& found);

}  // namespace ballast::s3::ldap
