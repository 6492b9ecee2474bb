// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <atomic>
#include <cstdint>
#include <map>
#include <memory>
#include <string>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "common/env/periodic_job.h"
#include "common/types/cluster/nodes.h"

namespace ballast::standalone {

// Keeps measuring what the store's files other than chunks take in each directory of a node.
// Thread-safe. Nothing waits for a disk, not even the destructor.
class MetadataMeter {
 public:
  explicit MetadataMeter(NodeStorageSource directories);

  // Sets metadata_bytes of the directories that work.
  void Describe(NodeStorage& storage);

 private:
  struct Reading {
    std::atomic<uint64_t> bytes{0};
    std::atomic<bool> in_flight{false};
  };

  std::shared_ptr<Reading> ReadingOf(const std::string& directory);
  void StartMeasuring(const std::string& directory);

  absl::Mutex mu_;
  std::map<std::string, std::shared_ptr<Reading>> readings_ ABSL_GUARDED_BY(mu_);
  PeriodicJob job_;
};

}  // namespace ballast::standalone
