// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "client/public/client.h"

namespace ballast::client {

// Encrypts the secrets of all kinds of records, or of the kind with `prefix`, with the current sealing key, if there
// is one. Skips those that are lost. The error of any other record, which still needs its key, is returned
// after the others are done.
absl::Status ResealRecords(Client& client, absl::string_view prefix = "");

// Whether the error concerns the store rather than one record, so that the others would fail too.
bool EndsResealing(const absl::Status& status);

}  // namespace ballast::client
