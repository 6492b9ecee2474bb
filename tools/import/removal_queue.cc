// SPDX-License-Identifier: Apache-2.0
#include "tools/import/removal_queue.h"

#include <algorithm>
#include <atomic>
#include <thread>

#include "absl/functional/function_ref.h"
#include "absl/strings/str_cat.h"
#include "common/base/status_macros.h"
#include "tools/import/disk_versions.h"
#include "tools/import/minio/key_removal.h"

namespace ballast::s3::importer {
namespace {

constexpr uint64_t kQueuedMemoryBytesMax = MiB(128);
constexpr uint64_t kParsedRecordBytes = KiB(2);
constexpr size_t kRemovalThreadsMax = 16;

// Runs `step` in parallel for each index whose status is still OK.
void AdvanceEach(std::vector<absl::Status>& statuses,
                 absl::FunctionRef<absl::Status(size_t)> step) {
  std::atomic<size_t> next = 0;
  std::vector<std::thread> threads(std::min(statuses.size(), kRemovalThreadsMax));
  for (std::thread& thread : threads) {
    thread = std::thread([&] {
      for (size_t i = next++; i < statuses.size(); i = next++) {
        if (statuses[i].ok()) statuses[i] = step(i);
      }
    });
  }
  for (std::thread& thread : threads) thread.join();
}

}  // namespace

absl::Status RemovalQueue::Add(const History& history) {
  const std::shared_ptr<const minio::StoredKey>& stored = history.front().stored->key;
  RETURN_IF_ERROR(minio::CheckNoStaleVersions(*stored));
  const absl::MutexLock lock(&mu_);
  keys_.push_back(stored);
  for (const minio::StoredKey::MetaFile& file : stored->files)
    memory_bytes_ += file.bytes.size() + kParsedRecordBytes * history.size();
  return absl::OkStatus();
}

void RemovalQueue::BeginListing(const std::string& bucket) {
  Flush();
  bucket_ = bucket;
}

void RemovalQueue::FlushIfLong() {
  {
    const absl::MutexLock lock(&mu_);
    if (memory_bytes_ < kQueuedMemoryBytesMax) return;
  }
  Flush();
}

void RemovalQueue::Flush() {
  std::vector<std::shared_ptr<const minio::StoredKey>> keys;
  {
    const absl::MutexLock lock(&mu_);
    keys.swap(keys_);
    memory_bytes_ = 0;
  }
  if (keys.empty()) return;
  std::vector<absl::Status> statuses(keys.size(), await_safety_());
  AdvanceEach(statuses, [&](size_t i) { return minio::MarkKey(*keys[i]); });
  const absl::Status synced = SyncDisks();
  AdvanceEach(statuses,
              [&](size_t i) { return synced.ok() ? minio::RemoveMarkedKey(*keys[i]) : synced; });
  for (size_t i = 0; i < keys.size(); ++i) {
    if (statuses[i].ok()) continue;
    --report_.counts.consumed;
    report_.AddNote(bucket_, keys[i]->key, absl::StrCat("not deleted: ", statuses[i].message()));
  }
}

absl::Status RemovalQueue::SyncDisks() const {
  std::vector<std::string> disks;
  for (const minio::ErasureSet& set : deployment_.sets)
    disks.insert(disks.end(), set.disks.begin(), set.disks.end());
  std::vector<absl::Status> statuses(disks.size());
  AdvanceEach(statuses, [&](size_t i) {
    return minio::RunStep(deployment_.files, {minio::FileStep::kSync, disks[i]}).status;
  });
  for (const absl::Status& status : statuses) RETURN_IF_ERROR(status);
  return absl::OkStatus();
}

}  // namespace ballast::s3::importer
