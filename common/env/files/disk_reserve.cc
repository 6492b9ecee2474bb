// SPDX-License-Identifier: Apache-2.0
#include "common/env/files/disk_reserve.h"

#include <algorithm>
#include <utility>

namespace ballast {

DiskReserve::DiskReserve(FileSystem& fs, std::string path) : fs_(fs), path_(std::move(path)) {
  auto file = fs_.Open(path_, OpenMode::kReadWrite);
  if (!file.ok()) {
    return;
  }
  absl::MutexLock lock(&mu_);
  file_ = *std::move(file);
  bytes_ = file_->Size().value_or(0);
  // A copied folder may hold it as a hole.
  if (bytes_ > 0) Record(file_->Allocate(bytes_));
}

void DiskReserve::Fill(uint64_t wanted, uint64_t left_free) {
  absl::MutexLock lock(&mu_);
  if (wanted < bytes_) {
    Shrink(bytes_ - wanted);
    return;
  }
  if (wanted == bytes_) {
    return;
  }
  const auto space = fs_.Space(ParentPath(path_));
  if (!Record(space.status()) || space->free_bytes <= left_free) {
    return;
  }
  if (file_ == nullptr) {
    auto file = fs_.Open(path_, OpenMode::kCreate);
    if (!Record(file.status())) {
      return;
    }
    file_ = *std::move(file);
    Record(fs_.SyncDir(ParentPath(path_)));
  }
  const uint64_t target = bytes_ + std::min(wanted - bytes_, space->free_bytes - left_free);
  if (Record(file_->Allocate(target))) {
    bytes_ = target;
    Record(file_->Sync());  // else a power loss could give it to somebody else
  } else {
    // Some file systems keep what they had allocated before they met the end.
    Record(file_->Truncate(bytes_));
  }
}

bool DiskReserve::GiveBack(uint64_t bytes) {
  absl::MutexLock lock(&mu_);
  // Without a free inode, bytes do not help: the file itself is given back, until the next Fill.
  if (file_ != nullptr && bytes > 0) {
    const auto space = fs_.Space(ParentPath(path_));
    if (space.ok() && space->free_files == 0 && Record(fs_.Remove(path_))) {
      file_.reset();
      bytes_ = 0;
      return true;
    }
  }
  return Shrink(bytes);
}

absl::Status DiskReserve::TakeError() {
  absl::MutexLock lock(&mu_);
  return std::exchange(error_, absl::OkStatus());
}

bool DiskReserve::Record(const absl::Status& status) {
  if (!IsFull(status)) {
    error_.Update(status);
  }
  return status.ok();
}

bool DiskReserve::Shrink(uint64_t bytes) {
  if (bytes_ == 0 || bytes == 0) {
    return false;
  }
  const uint64_t left = bytes_ - std::min(bytes, bytes_);
  if (!Record(file_->Truncate(left))) {
    return false;
  }
  Record(file_->Sync());  // some file systems give blocks to others only then
  bytes_ = left;
  return true;
}

}  // namespace ballast
