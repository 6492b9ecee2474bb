// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"

namespace ballast {

// Expands MinIO's ranges: "disk{1...4}", "disk{01...16}", "bay{a...f}", several in one argument,
// and the shell's "{1..4}" where no shell has expanded it. An argument for which `is_disk` is true
// is kept as it is, because earlier releases took every name literally. Pure.
//   INVALID_ARGUMENT   a URL, a malformed range, or more than 1024 disks
absl::StatusOr<std::vector<std::string>> ExpandDisks(
    const std::vector<std::string>& arguments, absl::FunctionRef<bool(const std::string&)> is_disk);

}  // namespace ballast
