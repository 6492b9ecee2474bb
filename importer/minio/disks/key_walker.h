// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <deque>
#include <map>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/synchronization/mutex.h"
#include "importer/minio/disks/deployment.h"
#include "importer/minio/disks/disk_files.h"
#include "importer/minio/disks/stored_key.h"

namespace ballast::s3::importer::minio {

// Visits the directories of a bucket on all disks, in the order of their keys. Its threads read a few
// directories ahead. It holds the names in the directories on the current path. For one thread.
class KeyWalker {
 public:
  KeyWalker(const Deployment& deployment, std::string bucket, std::string prefix);
  ~KeyWalker();

  // The next directory whose key starts with the prefix, also if it has no version; null at the end.
  // Errors: those of LoadDirectories.
  absl::StatusOr<std::shared_ptr<const StoredKey>> Next();

 private:
  struct Load {
    DirectoryName name;  // until a thread takes it
    bool is_requested = false;
    std::unique_ptr<absl::StatusOr<KeyDirectory>> result = nullptr;  // guarded by mu_
  };

  absl::StatusOr<KeyDirectory> TakeFirst();
  void RunLoads();

  const Deployment& deployment_;
  const std::string bucket_;
  const std::string prefix_;
  // By key. The keys below a directory follow its own, so the first entry is the next in order.
  std::multimap<std::string, Load> pending_;
  size_t taken_ = 0;
  std::vector<std::thread> threads_;

  absl::Mutex mu_;
  absl::CondVar requested_;
  absl::CondVar loaded_;
  std::deque<Load*> queue_ ABSL_GUARDED_BY(mu_);
  bool closed_ ABSL_GUARDED_BY(mu_) = false;
};

// FAILED_PRECONDITION if RemoveKey would delete more than `stored.versions`.
absl::Status CheckNoStaleVersions(const StoredKey& stored);

// Deletes the files of all versions of a key, and directories that become empty, but not the bucket's.
// Needs no free space. If it stops at any step, the key is either whole or `is_consumed`, and a call
// for what is then loaded finishes. ABORTED, and nothing is deleted, if the key has changed.
absl::Status RemoveKey(const StoredKey& stored);

// The two halves of RemoveKey. With FileStep::kSync between them, its guarantee also holds if a
// machine loses power.
absl::Status MarkKey(const StoredKey& stored);
absl::Status RemoveMarkedKey(const StoredKey& stored);

}  // namespace ballast::s3::importer::minio
