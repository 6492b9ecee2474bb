// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <algorithm>
#include <cstddef>
#include <string>

#include "absl/status/status.h"
#include "absl/strings/ascii.h"
#include "common/types/error.h"
#include "common/types/limits.h"
#include "protos/versions.pb.h"

// What masters and clients know of the write fence (docs/design/replication.md#switching-stores).
// All of it is part of what the log means.

namespace ballast {

// The name under which shards keep the fence among their bucket rules.
inline constexpr char kWriteFenceRules[] = ".ballast";
inline constexpr int kFencedBucketsMax = 1000;
inline constexpr size_t kOtherStoreBytesMax = 1024;

// For the message of a request or that of the log. INVALID_ARGUMENT.
template <typename Message>
absl::Status CheckWriteFence(const Message& fence) {
  if (!v1::WriteFence::State_IsValid(static_cast<int>(fence.state())))
    return InvalidArgument("fence: the state is unknown");
  if (fence.other_store().size() > kOtherStoreBytesMax ||
      !std::ranges::all_of(fence.other_store(), absl::ascii_isprint)) {
    return InvalidArgument("fence: other_store must have at most 1024 printable ASCII characters");
  }
  if (!fence.buckets().empty() && !fence.open_buckets().empty())
    return InvalidArgument("fence: give buckets or open_buckets, not both");
  const auto& names = fence.buckets().empty() ? fence.open_buckets() : fence.buckets();
  const auto is_name = [](const std::string& name) {
    return !name.empty() && name.size() <= kBucketNameBytesMax;
  };
  if (names.size() > kFencedBucketsMax || !std::is_sorted(names.begin(), names.end()) ||
      !std::all_of(names.begin(), names.end(), is_name)) {
    return InvalidArgument("fence: at most 1000 sorted bucket names are allowed");
  }
  return absl::OkStatus();
}

}  // namespace ballast
