// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "gateway/s3/model/buckets.h"
#include "gateway/s3/model/undo_window_text.h"

// A bucket's undo window (docs/operations/undo.md), and which deleted entries are its own. Pure.

namespace ballast::s3 {

// Of Bucket::undo. DATA_LOSS.
absl::StatusOr<UndoWindow> UndoWindowOf(const Bucket& bucket);
std::string EncodeUndoWindow(UndoWindow window);

// The masters know a bucket only by its name. A deleted entry belongs to the bucket that had the name when
// the entry was removed. These are the bucket's periods, alternately from and until, both inclusive. The last
// has no end while the bucket exists. Never empty.
std::vector<uint64_t> PeriodsOf(const Bucket& bucket);
bool IsInPeriods(const std::vector<uint64_t>& periods, uint64_t unix_ms);

}  // namespace ballast::s3
