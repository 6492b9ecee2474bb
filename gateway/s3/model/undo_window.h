// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "gateway/s3/model/buckets.h"

// A bucket's undo window (docs/operations/undo.md), and which deleted entries are its own. Pure.

namespace ballast::s3 {

// In milliseconds. Absent: it follows the cluster's grace period.
using UndoWindow = std::optional<uint64_t>;

// Of Bucket::undo. DATA_LOSS.
absl::StatusOr<UndoWindow> UndoWindowOf(const Bucket& bucket);
std::string EncodeUndoWindow(UndoWindow window);

// "default", "0", "90m", "12h" or "7d". INVALID_ARGUMENT, also beyond the limit.
absl::StatusOr<UndoWindow> ParseUndoWindow(absl::string_view text);
std::string UndoWindowText(uint64_t window_ms);

// The masters know a bucket only by its name. A deleted entry belongs to the bucket that had the name when
// the entry was removed. These are the bucket's periods, alternately from and until, both inclusive. The last
// has no end while the bucket exists. Never empty.
std::vector<uint64_t> PeriodsOf(const Bucket& bucket);
bool IsInPeriods(const std::vector<uint64_t>& periods, uint64_t unix_ms);

}  // namespace ballast::s3
