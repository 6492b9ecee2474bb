// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <iosfwd>

#include "absl/status/statusor.h"
#include "node/options.h"

namespace ballast::standalone {

// --minio-data check (docs/start/short_downtime.md#the-check). Prints the report, and returns the exit
// status. Changes nothing. Requires: the process has no other thread.
absl::StatusOr<int> RunMinioCheck(const Options& options, std::ostream& out);

}  // namespace ballast::standalone
