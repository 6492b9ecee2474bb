// SPDX-License-Identifier: Apache-2.0
#include "services/chunkserver/store/file_commits.h"

#include "common/base/byte_units.h"
#include "services/chunkserver/store/chunk_writer.h"

namespace ballast::chunkserver {
namespace {

// A group takes no further writers once it has this much: a fifth of a second of a hard disk.
constexpr uint64_t kGroupBytesMax = MiB(32);

}  // namespace

absl::Status FileCommits::Commit(ChunkWriter& writer) {
  Waiter self{writer};
  {
    absl::MutexLock lock(&mu_);
    waiters_.push_back(&self);
    while (committing_ && !self.done) self.wake.Wait(&mu_);
    if (self.done) return self.status;
    committing_ = true;
  }
  const std::vector<Waiter*> group = WriteGroup();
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

std::vector<FileCommits::Waiter*> FileCommits::WriteGroup() {
  std::vector<Waiter*> group;
  for (uint64_t bytes = 0; bytes < kGroupBytesMax;) {
    std::vector<Waiter*> arrived;
    {
      absl::MutexLock lock(&mu_);
      arrived.swap(waiters_);
    }
    if (arrived.empty()) break;
    for (Waiter* const waiter : arrived) {
      waiter->writer.StartSync();
      bytes += waiter->writer.length_bytes();
    }
    // The last file's data is written last, so waiting for it, or its sync, covers the others.
    for (auto it = arrived.rbegin(); it != arrived.rend(); ++it) {
      (*it)->status = (*it)->writer.BeforeRename();
    }
    group.insert(group.end(), arrived.begin(), arrived.end());
  }
  return group;
}

void FileCommits::CommitGroup(const std::vector<Waiter*>& group) {
  for (Waiter* const waiter : group) {
    if (waiter->status.ok()) waiter->status = waiter->writer.RenameFile();
  }
  for (Waiter* const waiter : group) {
    if (waiter->status.ok()) waiter->status = waiter->writer.AfterRename();
  }
}

}  // namespace ballast::chunkserver
