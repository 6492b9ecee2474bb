// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "absl/status/statusor.h"
#include "absl/types/span.h"
#include "services/master/metadata/results.h"

namespace ballast::master {

// The failure of the log, or else the command's own.
inline absl::Status StatusOfProposal(const absl::StatusOr<mlog::Result>& result) {
  return result.ok() ? ToStatus(*result) : result.status();
}

inline bool WasExecuted(const absl::StatusOr<mlog::Result>& result) {
  return result.ok() && result->code() == 0;
}

// OK if all were applied, whatever their results.
inline absl::Status FirstLogFailure(absl::Span<const absl::StatusOr<mlog::Result>> results) {
  absl::Status status;
  for (const absl::StatusOr<mlog::Result>& result : results) status.Update(result.status());
  return status;
}

}  // namespace ballast::master
