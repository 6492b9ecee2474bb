// SPDX-License-Identifier: Apache-2.0
#include "services/chunkserver/store/file_commits.h"

#include "services/chunkserver/store/chunk_writer.h"

namespace ballast::chunkserver {

absl::Status FileCommits::Commit(ChunkWriter& writer) {
  Waiter self{writer};
  std::vector<Waiter*> group;
  {
    absl::MutexLock lock(&mu_);
    waiters_.push_back(&self);
    while (committing_ && !self.done) self.wake.Wait(&mu_);
    if (self.done) return self.status;
    committing_ = true;
    group.swap(waiters_);
  }
  CommitGroup(group);
  absl::MutexLock lock(&mu_);
  committing_ = false;
  if (!waiters_.empty()) waiters_.front()->wake.Signal();
  for (Waiter* const waiter : group) {
    waiter->done = true;
    waiter->wake.Signal();
  }
  return self.status;
}

void FileCommits::CommitGroup(const std::vector<Waiter*>& group) {
  for (Waiter* const waiter : group) waiter->writer.StartSync();
  // The last file's data is written last, so waiting for it, or its sync, covers the others.
  for (auto it = group.rbegin(); it != group.rend(); ++it) {
    (*it)->status = (*it)->writer.BeforeRename();
  }
  for (Waiter* const waiter : group) {
    if (waiter->status.ok()) waiter->status = waiter->writer.RenameFile();
  }
  for (Waiter* const waiter : group) {
    if (waiter->status.ok()) waiter->status = waiter->writer.AfterRename();
  }
}

}  // namespace ballast::chunkserver
