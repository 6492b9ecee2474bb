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
// From the form in a bucket's record. DATA_LOSS.
absl::StatusOr<UndoWindow> DecodeUndoWindow(const std::string& stored, absl::string_view bucket);

}  // namespace ballast::s3
