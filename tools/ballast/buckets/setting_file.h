// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "absl/status/statusor.h"
#include "tools/ballast/buckets/settings.h"

namespace ballast::bucket_cli {

// The document of S3 for the text of a file: XML or a policy as it is, or else the JSON that
// `aws s3api` takes. The store validates the result. INVALID_ARGUMENT names a line. Pure.
absl::StatusOr<std::string> DocumentOfFile(const Setting& setting, const std::string& text);

}  // namespace ballast::bucket_cli
