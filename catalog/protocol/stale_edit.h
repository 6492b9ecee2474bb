// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "absl/status/status.h"
#include "absl/strings/cord.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/string_view.h"
#include "catalog/protocol/s3_error.h"

// The refusal of a save whose subject has changed since it was read, in S3 and in the admin API
// (console/README.md#saves). Pure.

namespace ballast::s3 {

inline constexpr ErrorCode kStaleEdit{"StaleEdit", 409};

// FAILED_PRECONDITION and StaleEdit unless `is_unchanged`. Decide that on the record that a
// conditional write replaces, so that no change can come in between.
inline absl::Status RefuseStaleEdit(bool is_unchanged, absl::string_view subject) {
  if (is_unchanged) return absl::OkStatus();
  absl::Status error = absl::FailedPreconditionError(
      absl::StrCat("someone else has changed ", subject, " since it was read; nothing was saved"));
  MakeError(kStaleEdit, "").ForEachPayload([&](absl::string_view url, const absl::Cord& payload) {
    error.SetPayload(url, payload);
  });
  return error;
}

}  // namespace ballast::s3
