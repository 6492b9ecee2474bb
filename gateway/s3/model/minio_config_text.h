// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "gateway/s3/model/minio_config.h"

// The lines of `mc admin config`. Pure. Errors are INVALID_ARGUMENT, and quote no value.

namespace ballast::s3::config {

// Applies lines of "ENTRY KEY=VALUE ...". As in MinIO, a line enables its entry unless it says
// otherwise. The result is normalized.
absl::StatusOr<Settings> SetLines(Settings settings, absl::string_view text);
// Applies lines of "ENTRY [KEY ...]". NOT_FOUND for a target that does not exist.
absl::StatusOr<Settings> ResetLines(Settings settings, absl::string_view text);

// The entries that `selector` names, each after its variables as comments. It is an entry, a
// subsystem, "SUBSYSTEM:" for the unnamed target, or empty for all. Secrets of variables are never shown.
absl::StatusOr<std::string> FormatLines(const Settings& settings, const Settings& variables,
                                        const std::string& selector, bool with_secrets);

}  // namespace ballast::s3::config
