// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/synchronization/mutex.h"
#include "gateway/transfer/job.h"
#include "tools/import/minio/stored_key.h"

namespace ballast::s3::importer {

// Deletes MinIO's files of copied keys in batches, which share one check of the store's redundancy and
// one sync of each disk. A key that is still queued when the process ends is whole in both stores.
// Add is thread-safe; the other methods are for the thread that lists. Its arguments outlive it.
class RemovalQueue {
 public:
  // `await_safety`: as in ConversionOptions.
  RemovalQueue(const minio::Deployment& deployment, Report& report,
               const std::function<absl::Status()>& await_safety)
      : deployment_(deployment), report_(report), await_safety_(await_safety) {}

  // As BucketJob::consume.
  absl::Status Add(const History& history);
  // Before each listing, which must not see a key while that is being deleted.
  void BeginListing(const std::string& bucket);
  void FlushIfLong();
  // A key that is not deleted gets a note in the report.
  void Flush();
  // Also before the first listing, which finishes the keys that a killed process has marked.
  absl::Status SyncDisks() const;

 private:
  const minio::Deployment& deployment_;
  Report& report_;
  const std::function<absl::Status()>& await_safety_;
  std::string bucket_;
  absl::Mutex mu_;
  std::vector<std::shared_ptr<const minio::StoredKey>> keys_ ABSL_GUARDED_BY(mu_);
  uint64_t memory_bytes_ ABSL_GUARDED_BY(mu_) = 0;
};

}  // namespace ballast::s3::importer
