// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <functional>
#include <utility>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/status/status.h"
#include "absl/synchronization/mutex.h"
#include "common/raft/snapshot_store.h"
#include "common/raft/wal_format.h"

namespace ballast {

// Marks a member's directory as unfit for older releases just before a level record or a membership
// record reaches its log or a snapshot. Until then the member can be rolled back.
//
// Thread-safe and blocking: the log's and the snapshots' executors both wait for the one write.
// After a failure the caller must not store the record; the next call tries again.
class FormatMarker {
 public:
  // Both functions are durable on return. Null: there is nothing to mark.
  explicit FormatMarker(std::function<absl::Status()> mark,
                        std::function<absl::Status()> mark_membership = nullptr)
      : mark_(std::move(mark)), mark_membership_(std::move(mark_membership)) {}

  absl::Status BeforeWriting(const std::vector<WalRecord>& records);
  absl::Status BeforeCommitting(const std::vector<SnapshotFile>& files);

 private:
  absl::Status Mark(bool level, bool membership);

  absl::Mutex mu_;
  std::function<absl::Status()> mark_ ABSL_GUARDED_BY(mu_);  // null once it has succeeded
  std::function<absl::Status()> mark_membership_ ABSL_GUARDED_BY(mu_);  // likewise
};

}  // namespace ballast
