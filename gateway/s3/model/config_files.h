// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "absl/status/statusor.h"
#include "gateway/s3/model/minio_config.h"

// The files that a node's own settings name. Never call these with settings from a request.
// Errors are INVALID_ARGUMENT, and quote no value.

namespace ballast::s3::config {

// Replaces the paths in the entry's PEM keys with the contents, if the entry is in use.
absl::Status ReadPemFiles(Settings& settings, const std::string& entry);

// The same for variables. It also replaces SECRET_FILE[_TARGET] of an integration with SECRET[_TARGET].
absl::StatusOr<Values> ReadVariableFiles(Values variables);

}  // namespace ballast::s3::config
