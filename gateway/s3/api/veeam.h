// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "absl/status/statusor.h"
#include "gateway/s3/api/call.h"

// The two files of Veeam's Smart Object Storage API, which every bucket appears to have.

namespace ballast::s3 {

// Whether a read that found no object names one of them, and is signed by a caller who may list it.
bool AsksForVeeamFile(const Call& call);
// Its content. Requires: AsksForVeeamFile.
absl::StatusOr<std::string> VeeamFile(Call& call);

}  // namespace ballast::s3
