// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"

// An undo window as people write it. Pure.

namespace ballast::s3 {

// In milliseconds. Absent: it follows the cluster's grace period.
using UndoWindow = std::optional<uint64_t>;

// "default", "0", "90m", "12h" or "7d". INVALID_ARGUMENT, also beyond the limit.
absl::StatusOr<UndoWindow> ParseUndoWindow(absl::string_view text);
std::string UndoWindowText(uint64_t window_ms);

}  // namespace ballast::s3
