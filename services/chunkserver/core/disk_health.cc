// SPDX-License-Identifier: Apache-2.0
#include "services/chunkserver/core/disk_health.h"

#include <algorithm>

#include "absl/strings/str_cat.h"

namespace ballast::chunkserver {

void DiskHealth::Remember(const DiskLook& look, SteadyTime now) {
  for (const ChunkHandle handle : look.unreadable) {
    std::erase_if(unreadable_, [&](const auto& known) { return known.second == handle; });
    unreadable_.emplace_back(now, handle);
  }
  write_errors_.insert(write_errors_.end(), std::min<size_t>(look.write_errors, kFilesMax), now);
  while (!unreadable_.empty() &&
         (unreadable_.size() > kFilesMax || now - unreadable_.front().first > kMemory)) {
    unreadable_.pop_front();
  }
  while (!write_errors_.empty() &&
         (write_errors_.size() > kFilesMax || now - write_errors_.front() > kMemory)) {
    write_errors_.pop_front();
  }
}

void DiskHealth::OnLook(const DiskLook& look, SteadyTime now) {
  Remember(look, now);
  const bool flawless = look.folder.ok() && look.writable && look.unreadable.empty() &&
                        look.write_errors == 0 && look.tried_unreadable == 0;
  passed_probe_ = flawless && (passed_probe_ || look.probed);
  const bool dead = look.tried >= kTriedMin && look.tried_unreadable == look.tried;
  const bool still_dead = state_ == DiskState::kFailed && look.tried_unreadable > look.tried / 2;
  if (!look.folder.ok()) {
    state_ = DiskState::kFailed;
    why_ = std::string(look.folder.message());
  } else if (dead || still_dead) {
    state_ = DiskState::kFailed;
    why_ = absl::StrCat("the disk cannot read its files: ", look.tried_unreadable, " of ",
                        look.tried, " tried just now");
  } else if (!look.writable || (write_errors_.size() >= kFilesMax && !passed_probe_)) {
    state_ = DiskState::kDegraded;
    why_ = look.writable ? "disk writes have failed repeatedly" : "the disk does not accept writes";
  } else if (unreadable_.size() >= kFilesMax && !passed_probe_) {
    state_ = DiskState::kDegraded;
    why_ = "the disk could not read several files";
  } else {
    state_ = DiskState::kGood;
    why_.clear();
  }
}

}  // namespace ballast::chunkserver
