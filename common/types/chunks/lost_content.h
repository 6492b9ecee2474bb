// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "absl/status/status.h"
#include "absl/strings/match.h"

namespace ballast {

// The error for a read of an object whose inline value did not survive the salvage of a database.
inline absl::Status LostContentError() {
  return absl::DataLossError(
      "the content of the object was lost with a damaged block of the metadata database; write it "
      "again or delete it");
}

// Also true for the error of a record of the store, which has other advice.
inline bool IsLostContent(const absl::Status& status) {
  return absl::StrContains(status.message(), "lost with a damaged block of the metadata database");
}

}  // namespace ballast
