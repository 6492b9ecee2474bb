// SPDX-License-Identifier: Apache-2.0
#include "services/chunkserver/store/folder_audit.h"

#include <algorithm>
#include <string>
#include <utility>

#include "absl/strings/numbers.h"
#include "common/base/log.h"
#include "common/base/status_macros.h"
#include "services/chunkserver/store/recovery.h"

namespace ballast::chunkserver {
namespace {

constexpr size_t kPageChunks = 4096;

}  // namespace

absl::Status FolderAudit::ListFiles(const std::atomic<bool>& stop,
                                    std::vector<ChunkHandle>* files) {
  FileSystem& fs = store_.file_system();
  const StoreLayout& layout = store_.layout();
  ASSIGN_OR_RETURN(const std::vector<std::string> folders, fs.List(layout.ChunksFolder()));
  for (const std::string& digits : folders) {
    if (stop.load()) {
      return absl::CancelledError("the server is stopping");
    }
    uint64_t number = 0;
    const std::string folder = JoinPath(layout.ChunksFolder(), digits);
    if (!absl::SimpleHexAtoi(digits, &number) ||
        layout.ChunkFolder(ChunkHandle(number)) != folder) {
      continue;
    }
    const absl::StatusOr<std::vector<std::string>> names = fs.List(folder);
    if (absl::IsUnavailable(names.status())) {
      return names.status();
    }
    if (!names.ok()) {
      continue;  // gone, or not to be read: its chunks are looked for one by one
    }
    for (const std::string& name : *names) {
      uint64_t value = 0;
      if (absl::SimpleHexAtoi(name, &value) && value != 0 && (value & 0xff) == number &&
          ChunkHandle(value).ToString() == name) {
        files->emplace_back(value);
      }
    }
  }
  std::sort(files->begin(), files->end());
  return absl::OkStatus();
}

void FolderAudit::Run(const std::atomic<bool>& stop) {
  if (const absl::Status scanned = store_.ScanContainers({}, &stop).status();
      !scanned.ok() && !stop.load()) {
    LogWarning("folder_audit.not_listed", {{"error", scanned.ToString()}});
  }
  std::vector<ChunkHandle> files;
  if (const absl::Status listed = ListFiles(stop, &files); !listed.ok()) {
    if (!stop.load()) {
      LogWarning("folder_audit.not_listed", {{"error", listed.ToString()}});
    }
    return;
  }
  const uint64_t count = store_.Usage().chunk_count;
  const uint64_t samples = std::min<uint64_t>(count, kSampleMax);
  uint64_t position = 0;
  sample_.clear();
  std::vector<ChunkHandle> missing;
  std::vector<ChunkHandle> unknown;
  auto file = files.begin();
  ChunkHandle after(0);
  while (true) {
    const auto page = store_.ListChunks(after, kPageChunks);
    for (const auto& [handle, facts, place, verified_s] : page) {
      if (sample_.size() < samples && position++ == sample_.size() * count / samples) {
        sample_.push_back(handle);
      }
      if (place.packed()) {
        continue;
      }
      for (; file != files.end() && *file < handle; ++file) {
        unknown.push_back(*file);
      }
      if (file != files.end() && *file == handle) {
        ++file;
      } else {
        missing.push_back(handle);
      }
    }
    if (page.size() < kPageChunks) {
      break;
    }
    after = page.back().handle;
  }
  unknown.insert(unknown.end(), file, files.end());
  // Written, or deleted, since the folders were listed: both are looked at once more.
  size_t lost = 0;
  for (const ChunkHandle handle : missing) {
    lost += !stop.load() && store_.DropIfMissing(handle) ? 1 : 0;
  }
  uint64_t found = 0;
  for (const ChunkHandle handle : unknown) {
    if (stop.load() || left_alone_.contains(handle) || store_.Stat(handle).ok()) {
      continue;
    }
    const RecoveryReport report = RecoverChunk(store_, handle);
    found += report.chunks;
    if (report.unknown_version > 0 || report.quarantined > 0) {
      left_alone_.insert(handle);
    }
  }
  if (lost > 0 || found > 0) {
    LogWarning("folder_audit.changed", {{"missing", lost}, {"found", found}});
  }
}

}  // namespace ballast::chunkserver
