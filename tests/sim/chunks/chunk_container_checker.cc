// SPDX-License-Identifier: Apache-2.0
// The part of the checker that finds replicas in containers, and tells their moves from deletes.
#include <algorithm>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "tests/sim/chunks/chunk_checkers.h"

namespace ballast::testing {

std::vector<ContainerView::Replica> ChunkChecker::PackedOn(DiskId disk, ChunkHandle handle) const {
  return disks_[disk]->containers->Find(handle);
}

std::string ChunkChecker::PathOf(const Disk& disk, ChunkHandle handle) const {
  const chunkserver::StoreLayout layout(disk.folder);
  const std::string link = layout.LinkFile(handle);
  return disk.fs->FileSize(link).ok() ? link : layout.ChunkFile(handle);
}

bool ChunkChecker::Holds(const Disk& disk, ChunkHandle handle) const {
  return disk.fs->FileSize(PathOf(disk, handle)).ok() || !disk.containers->Find(handle).empty();
}

bool ChunkChecker::HasSoundFile(const Disk& disk, ChunkHandle handle) const {
  const chunkserver::StoreLayout layout(disk.folder);
  std::optional<std::string> file = disk.fs->DurableContent(layout.LinkFile(handle));
  const bool is_link = file.has_value();
  if (!is_link) file = disk.fs->DurableContent(layout.ChunkFile(handle));
  if (!file.has_value() || file->size() <= chunkserver::kChunkPrefixBytes) return false;
  const auto header = chunkserver::DecodeChunkPrefix(*file, file->size());
  return header.ok() && (is_link || header->handle == handle) &&
         header->cluster_id == disk.cluster_id &&
         absl::string_view(*file).substr(chunkserver::kChunkPrefixBytes) == *BytesOf(handle);
}

size_t ChunkChecker::SoundRecords(const Disk& disk, ChunkHandle handle) const {
  const std::string* const bytes = BytesOf(handle);
  return static_cast<size_t>(std::ranges::count_if(
      disk.containers->Find(handle),
      [&](const auto& replica) { return bytes != nullptr && replica.data == *bytes; }));
}

void ChunkChecker::OnContainerOperation(DiskId id, const std::vector<absl::string_view>& words) {
  Disk& disk = *disks_[id];
  const std::string path(words[1]);
  uint64_t offset = 0;
  const bool writes =
      words[0] == "write" && absl::SimpleAtoi(words[2].substr(0, words[2].find('+')), &offset);
  if (writes || words[0] == "remove" || words[0] == "rename") {
    for (const chunkserver::ContainerRecord& record : disk.containers->RecordsIn(path)) {
      if (!writes || offset == chunkserver::MarkOffset(record)) {
        // It is a move if a sound copy stays on this disk.
        const bool stays =
            HasSoundFile(disk, record.handle) ||
            std::ranges::any_of(disk.containers->Find(record.handle), [&](const auto& other) {
              return (other.path != path || other.record != record) &&
                     other.data == *BytesOf(record.handle);
            });
        if (stays) {
          ++counts_.moved;
        } else {
          CheckRemoval(id, record.handle);
        }
      } else if (offset >= chunkserver::kContainerPrefixBytes &&
                 offset < record.offset_bytes + record.length_bytes) {
        Violate(absl::StrCat("chunk ", record.handle.ToString(), " is changed in place"));
      }
    }
  }
  if (words[0] == "punch") {
    const std::pair<std::string, std::string> range = absl::StrSplit(words[2], '+');
    const uint64_t begin = std::stoull(range.first);
    for (const chunkserver::ContainerRecord& record : disk.containers->RecordsIn(path)) {
      if (record.offset_bytes < begin + std::stoull(range.second) &&
          begin < record.offset_bytes + chunkserver::RecordBytes(record.length_bytes)) {
        Violate(
            absl::StrCat("chunk ", record.handle.ToString(), " is punched without a durable mark"));
      }
    }
  }
  if (words[0] != "write") disk.containers->Invalidate(path);
}

}  // namespace ballast::testing
