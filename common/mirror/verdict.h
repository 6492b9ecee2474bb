// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <vector>

#include "absl/status/status.h"

// Turns the results of one operation on several copies into one result. Pure.

namespace ballast::mirror {

enum class Agreement {
  kStrict,     // a copy that fails where another succeeds is dropped
  kRetryable,  // the same, but lack of space or descriptors is the caller's to handle
  kIfPresent,  // as kRetryable, and the file may be absent from some copies
};

struct Verdict {
  absl::Status status;
  std::vector<size_t> dropped;  // indices of the results; never all of them
};

// `results` is not empty.
Verdict Judge(const std::vector<absl::Status>& results, Agreement agreement);

// Out of space or file descriptors, which does not mean that the disk is faulty.
bool IsShortage(const absl::Status& status);

}  // namespace ballast::mirror
