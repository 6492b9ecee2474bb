// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "client/public/client.h"

namespace ballast::client {

// Encrypts the secrets of all kinds of records, or of the kind with `prefix`, with the current sealing key, if there
// is one. Skips those that are lost. A record that may become readable again still needs its key: its error is
// returned after the others are done.
absl::Status ResealRecords(Client& client, absl::string_view prefix = "");

}  // namespace ballast::client
