// SPDX-License-Identifier: Apache-2.0
// The part of I7 that is about zones.
#include <set>
#include <string>

#include "absl/strings/str_cat.h"
#include "services/chunkserver/core/chunk_index.h"
#include "tests/sim/chunks/chunk_checkers.h"

namespace ballast::testing {

std::string ChunkChecker::Unspread(const std::map<DiskId, std::string>& zones) const {
  for (const auto& [handle, chunk] : chunks_) {
    const auto record = log_.StoredChunk(handle);
    if (!record.has_value()) {
      continue;
    }
    std::set<std::string> used;  // also by replicas whose damage nobody has noticed
    for (const auto& [id, zone] : zones) {
      // A container's last record looks like an interrupted write once it is damaged.
      if (!disks_[id]->lost &&
          (Holds(*disks_[id], handle) || disks_[id]->unseen.contains(handle))) {
        used.insert(zone);
      }
    }
    const uint64_t room = 2 * (chunk.bytes->size() + chunkserver::kChunkPrefixBytes);
    for (const auto& [id, zone] : zones) {
      if (used.size() < WantedOf(handle) && !used.contains(zone) && !disks_[id]->lost &&
          FreeBytes(*disks_[id]) > room) {
        return absl::StrCat("\n  chunk ", handle.ToString(), " is in ", used.size(),
                            " zones, although there is room in ", zone, " on server ",
                            disks_[id]->server.value(), "; ", Describe(handle, chunk));
      }
    }
  }
  return "";
}

}  // namespace ballast::testing
