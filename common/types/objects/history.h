// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <cstdint>

#include "absl/strings/string_view.h"

// What masters and endpoints know of undo, snapshots and replication to
// other stores (docs/design/replication.md#pending-keys). The limits are part of what the log means.

namespace ballast {

// Of one bucket.
inline constexpr uint64_t kUndoWindowMsMax = uint64_t{366} * 24 * 3'600'000;
inline constexpr size_t kSnapshotsMax = 256;
inline constexpr size_t kSnapshotNameBytesMax = 63;
inline constexpr size_t kReplicationTargetsMax = 8;
inline constexpr size_t kReplicationTargetsBytesMax = 16384;
inline constexpr size_t kTargetPrefixesMax = 100;

// Of FetchPendingKeys and AcknowledgePendingKeys.
inline constexpr size_t kPendingKeysMax = 1024;
inline constexpr size_t kSkippedKeysMax = 4096;
inline constexpr size_t kPendingEntriesMax = 64;  // of one key; likewise its removals
inline constexpr size_t kRemoteVersionIdBytesMax = 1024;
inline constexpr size_t kPendingErrorBytesMax = 512;

// Objects below this describe other stores, with their credentials. Role client may not read them.
inline constexpr absl::string_view kDestinationsPrefix = ".ballast/s3/destinations/";

}  // namespace ballast
