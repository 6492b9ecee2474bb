// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"

// The bucket names that stand for an earlier state of another bucket (docs/s3/snapshots.md). Pure.

namespace ballast::s3 {

struct ViewName {
  std::string bucket;
  std::string snapshot = "";  // empty: the view is of a time
  uint64_t at_unix_ms = 0;
};

// BUCKET--snap-NAME, or BUCKET--at-20261229t080000z with optionally three more digits before the z. Such a name may be
// longer than that of a bucket.
std::optional<ViewName> ParseViewName(absl::string_view name);
std::string SnapshotViewName(absl::string_view bucket, absl::string_view snapshot);

// "20261229t080000z".
std::string CompactTime(uint64_t unix_ms);

// INVALID_ARGUMENT.
absl::Status CheckSnapshotName(absl::string_view name);

}  // namespace ballast::s3
