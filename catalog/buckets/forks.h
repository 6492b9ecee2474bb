// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "catalog/buckets/buckets.h"
#include "catalog/buckets/views.h"
#include "client/public/client.h"

// The records of forks (docs/design/forks.md). Thread-safe. Failure: as Buckets.

namespace ballast::s3 {

// Bucket::fork.
struct Fork {
  ViewName of;               // as requested; without a snapshot or a time, it was the present
  uint64_t snapshot_id = 0;  // of the snapshot that the parent has for it
  bool ending = false;       // it inherits nothing any more; Buckets::SettleRules finishes that
};

// Absent if the bucket is no fork. DATA_LOSS.
absl::StatusOr<std::optional<Fork>> ForkOf(const Bucket& bucket);

// InvalidBucketState if it is one. `refused` is a clause such as "it has no snapshots".
absl::Status CheckNoFork(const Bucket& bucket, absl::string_view refused);

// Creates `fresh` as a fork of `parent`, with its default encryption and compression.
//   InvalidBucketState    the parent cannot have forks
//   InvalidArgument       the parent has no such snapshot, or no state at that time
//   BucketAlreadyOwnedByYou, BucketAlreadyExists   also for a fork, which may have changed since
absl::StatusOr<Bucket> CreateFork(client::Client& client, Buckets& buckets, Bucket fresh,
                                  const Bucket& parent, const ViewName& of);

enum class ForkEnd { kDetached, kDeleted };
// Makes the fork an ordinary bucket, which lacks what it has only inherited. OK if it has ended.
absl::Status EndFork(Buckets& buckets, const Bucket& fork, ForkEnd why);
// For Buckets::SettleRules, once the shards know of the end: removes the whiteouts and the snapshot.
absl::Status CleanUpFork(client::Client& client, Buckets& buckets, const std::string& name,
                         const Fork& fork);

// Whether the record of its fork names the snapshot.
absl::StatusOr<bool> IsUsedByFork(Buckets& buckets, const Snapshot& snapshot);
// Removes the snapshots of forks whose creation failed more than an hour ago.
absl::Status RemoveAbandonedSnapshots(Buckets& buckets, const Bucket& parent, uint64_t now_unix_ms);

// For a record that replaces a lost one: sets what the shards and other records say of its forks.
absl::Status RecoverForks(client::Client& client, Bucket& bucket);

}  // namespace ballast::s3
