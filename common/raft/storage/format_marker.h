// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <functional>
#include <utility>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/status/status.h"
#include "absl/synchronization/mutex.h"
#include "common/raft/storage/snapshot_store.h"
#include "common/raft/storage/wal_format.h"

namespace ballast {

// Gives a member's directory kMemberFormatMembership just before a membership record reaches its log
// or a snapshot.
//
// Thread-safe and blocking: the log's and the snapshots' executors both wait for the one write.
// After a failure the caller must not store the record; the next call tries again.
class FormatMarker {
 public:
  // `mark` is durable on return. Null: there is nothing to mark.
  explicit FormatMarker(std::function<absl::Status()> mark) : mark_(std::move(mark)) {}

  absl::Status BeforeWriting(const std::vector<WalRecord>& records);
  absl::Status BeforeCommitting(const std::vector<SnapshotFile>& files);

 private:
  absl::Status Mark();

  absl::Mutex mu_;
  std::function<absl::Status()> mark_ ABSL_GUARDED_BY(mu_);  // null once it has succeeded
};

}  // namespace ballast
