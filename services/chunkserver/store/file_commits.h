// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/status/status.h"
#include "absl/synchronization/mutex.h"

namespace ballast::chunkserver {

class ChunkWriter;

// Group commit for the chunk files of one disk. The writers that wait together write their data in one
// run, and then share one or two commits of the file system's journal. Separately, each would move a hard disk's
// head between data and journal, and the others' data would delay each of its syncs.
//
// Guarantees: each file goes through the steps of Prepare and Commit, and fails alone.
// Concurrency: thread-safe. One of the waiting threads does the work of its group.
class FileCommits {
 public:
  // Blocks. Requires: the writer's file is complete.
  absl::Status Commit(ChunkWriter& writer) ABSL_LOCKS_EXCLUDED(mu_);

 private:
  struct Waiter {
    ChunkWriter& writer;
    absl::Status status = {};
    bool done = false;
    absl::CondVar wake = {};
  };

  // Takes the waiters, and those that arrive while their data is being written.
  std::vector<Waiter*> WriteGroup() ABSL_LOCKS_EXCLUDED(mu_);
  static void CommitGroup(const std::vector<Waiter*>& group);

  absl::Mutex mu_;  // a leaf
  bool committing_ ABSL_GUARDED_BY(mu_) = false;
  std::vector<Waiter*> waiters_ ABSL_GUARDED_BY(mu_);
};

}  // namespace ballast::chunkserver
