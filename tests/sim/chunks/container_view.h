// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "services/chunkserver/core/container_format.h"
#include "tests/support/mem_file_system.h"

namespace ballast::testing {

// The packed replicas that a power loss would leave on one simulated disk. It scans the synced
// bytes of the containers, and uses neither their indexes nor the store's memory.
class ContainerView {
 public:
  struct Replica {
    std::string path;
    chunkserver::ContainerRecord record;
    std::string data;
  };

  ContainerView(const MemFileSystem& fs, const std::string& folder, std::string cluster_id);

  bool IsContainer(absl::string_view path) const;
  // The file, or any file, may have changed by the next call of another method.
  void Invalidate(const std::string& path) { stale_.insert(path); }
  void InvalidateAll();

  // Those that are not marked deleted.
  std::vector<Replica> Find(ChunkHandle handle);
  std::vector<chunkserver::ContainerRecord> RecordsIn(const std::string& path);
  std::set<ChunkHandle> Handles();
  // The chunks that may have changed since the last call.
  std::set<ChunkHandle> TakeChanged();

 private:
  void Refresh();

  const MemFileSystem& fs_;
  const std::string prefix_;
  const std::string cluster_id_;
  std::map<std::string, std::map<ChunkHandle, std::vector<Replica>>> containers_;  // by path
  std::set<std::string> stale_;
  std::set<ChunkHandle> changed_;
};

}  // namespace ballast::testing
