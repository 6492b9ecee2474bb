// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"

// The command line of a distributed MinIO (docs/start/from_minio.md#several-machines). Pure.

namespace ballast::standalone {

struct MinioHosts {
  std::vector<std::string> peers;  // cluster addresses, the same list on every machine
  size_t own = 0;                  // index in `peers`
  std::vector<std::string> disks;  // of this machine
};

// Whether a positional argument is an http or https URL.
bool IsDiskUrl(const std::string& argument);

// `urls` may have ranges. `listen` is the S3 address, and `cluster_address` that flag's value or empty.
// `is_own` takes a host without a port. INVALID_ARGUMENT, which quotes no credentials.
absl::StatusOr<MinioHosts> PlanMinioHosts(const std::vector<std::string>& urls,
                                          const std::string& listen,
                                          const std::string& cluster_address,
                                          absl::FunctionRef<bool(const std::string&)> is_own);

}  // namespace ballast::standalone
