// SPDX-License-Identifier: Apache-2.0
#include "tests/sim/chunks/container_view.h"

#include <optional>
#include <utility>

#include "absl/strings/match.h"
#include "services/chunkserver/store/container_file.h"

namespace ballast::testing {

ContainerView::ContainerView(const MemFileSystem& fs, const std::string& folder,
                             std::string cluster_id)
    : fs_(fs),
      prefix_(chunkserver::ContainersFolder(folder) + "/"),
      cluster_id_(std::move(cluster_id)) {}

bool ContainerView::IsContainer(absl::string_view path) const {
  return absl::StartsWith(path, prefix_);
}

void ContainerView::InvalidateAll() {
  for (const auto& [path, replicas] : containers_) stale_.insert(path);
  for (const std::string& path : fs_.Files()) {
    if (IsContainer(path)) stale_.insert(path);
  }
}

void ContainerView::Refresh() {
  for (const std::string& path : std::exchange(stale_, {})) {
    for (const auto& [handle, replicas] : containers_[path]) changed_.insert(handle);
    containers_.erase(path);
    const std::optional<std::string> file = fs_.DurableContent(path);
    if (!file.has_value()) continue;
    const chunkserver::ContainerKey key{
        cluster_id_, chunkserver::ParseContainerName(path.substr(prefix_.size())).value()};
    constexpr uint64_t kBegin = chunkserver::kContainerPrefixBytes;
    const auto scan = chunkserver::ScanContainer(key, absl::ClippedSubstr(*file, kBegin), kBegin);
    for (const auto& [record, damaged] : scan.records) {
      if (chunkserver::IsMarkedDeleted(key, record, *file)) continue;
      changed_.insert(record.handle);
      containers_[path][record.handle].push_back(
          {path, record,
           file->substr(record.offset_bytes + chunkserver::kRecordHeaderBytes,
                        record.length_bytes)});
    }
  }
}

std::vector<ContainerView::Replica> ContainerView::Find(ChunkHandle handle) {
  Refresh();
  std::vector<Replica> found;
  for (const auto& [path, replicas] : containers_) {
    if (const auto it = replicas.find(handle); it != replicas.end()) {
      found.insert(found.end(), it->second.begin(), it->second.end());
    }
  }
  return found;
}

std::vector<chunkserver::ContainerRecord> ContainerView::RecordsIn(const std::string& path) {
  Refresh();
  std::vector<chunkserver::ContainerRecord> records;
  for (const auto& [handle, replicas] : containers_[path]) {
    for (const Replica& replica : replicas) records.push_back(replica.record);
  }
  return records;
}

std::set<ChunkHandle> ContainerView::Handles() {
  Refresh();
  std::set<ChunkHandle> handles;
  for (const auto& [path, replicas] : containers_) {
    for (const auto& entry : replicas) handles.insert(entry.first);
  }
  return handles;
}

std::set<ChunkHandle> ContainerView::TakeChanged() {
  Refresh();
  return std::exchange(changed_, {});
}

}  // namespace ballast::testing
