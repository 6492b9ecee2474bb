// SPDX-License-Identifier: Apache-2.0
#include "node/hold/change_record.h"

#include <sys/stat.h>

#include <algorithm>
#include <cerrno>

#include "common/base/status_macros.h"

namespace ballast::hold {

absl::StatusOr<ChangeRecord::FileId> ChangeRecord::IdOf(const File& file) {
  struct stat info = {};
  if (fstat(file.descriptor(), &info) != 0) return absl::ErrnoToStatus(errno, "fstat");
  return FileId(info.st_dev, info.st_ino);
}

absl::Status ChangeRecord::Watch(const File& file, uint64_t bytes) {
  ASSIGN_OR_RETURN(const FileId id, IdOf(file));
  absl::MutexLock lock(&mu_);
  watched_[id].bytes = bytes;
  return absl::OkStatus();
}

void ChangeRecord::BeforeOverwrite(File& file, uint64_t begin, uint64_t end) {
  const FileId id = IdOf(file).value_or(FileId());
  {
    absl::MutexLock lock(&mu_);
    const auto it = watched_.find(id);
    end = it == watched_.end() ? 0 : std::min(end, it->second.bytes);
  }
  if (begin >= end) return;
  std::string data(end - begin, '\0');
  const absl::Status read = file.ReadAt(begin, data.size(), data.data()).status();
  absl::MutexLock lock(&mu_);
  if (const auto it = watched_.find(id); it != watched_.end()) {
    it->second.status.Update(read);
    it->second.overwritten.push_back({begin, std::move(data)});
  }
}

absl::StatusOr<std::vector<ChangeRecord::Overwritten>> ChangeRecord::EndWatch(const File& file) {
  ASSIGN_OR_RETURN(const FileId id, IdOf(file));
  absl::MutexLock lock(&mu_);
  Watched watched = std::move(watched_[id]);
  watched_.erase(id);
  RETURN_IF_ERROR(watched.status);
  return std::move(watched.overwritten);
}

void ChangeRecord::Exclude(const std::string& path) {
  absl::MutexLock lock(&mu_);
  excluded_.insert(path);
}

bool ChangeRecord::IsExcluded(const std::string& path) const {
  absl::MutexLock lock(&mu_);
  return excluded_.contains(path);
}

}  // namespace ballast::hold
