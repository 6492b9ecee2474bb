// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "common/env/files/file_system.h"
#include "services/chunkserver/core/container_format.h"

// Reading container files, and the two changes that follow from their marks. All functions block.

namespace ballast::chunkserver {

// `folder` is the chunk server's directory.
std::string ContainersFolder(absl::string_view folder);
std::string ContainerPath(absl::string_view folder, uint64_t id);

// The ids of the containers, ascending; none if there is no directory for them.
absl::StatusOr<std::vector<uint64_t>> ListContainers(FileSystem& fs, absl::string_view folder);

struct ContainerContents {
  ContainerHeader header = ContainerHeader::kDamaged;
  uint64_t file_bytes = 0;
  bool indexed = false;     // the records come from the index, and their data was not read
  bool incomplete = false;  // the disk refused to read a part, so records may be missing
  bool partial = false;     // the first records are those that the caller knew, and were not read
  bool durable = true;      // false if the sync that was asked for failed
  uint64_t unidentified_bytes = 0;
  uint64_t hole_bytes = 0;             // of file_bytes, which take no space on the disk
  std::vector<ScannedRecord> records;  // those not deleted; none if foreign or newer
  std::vector<ContainerRecord> deleted;
};

// Requires a packed chunk.
inline ContainerRecord RecordOf(const ChunkIndex::Chunk& chunk) {
  return {chunk.handle, chunk.place.offset_bytes, chunk.facts.length_bytes, chunk.facts.crc32c};
}

enum class SyncFirst : bool { kNo, kYes };

// Reads the index, or scans the records if there is no intact one. With SyncFirst::kYes a scan
// finds only what survives a power loss. Fails only if the file cannot be opened.
// `known` are the live records of the first `known_bytes`: only the rest is scanned.
absl::StatusOr<ContainerContents> ReadContainer(FileSystem& fs, absl::string_view folder,
                                                const ContainerKey& key, SyncFirst sync,
                                                absl::Span<const ContainerRecord> known = {},
                                                uint64_t known_bytes = kContainerPrefixBytes);

// Reads a range from the device instead of the page cache; fewer bytes only at the end of the file.
// Where the file system allows it, the file's other pages stay cached.
absl::StatusOr<std::string> ReadFromDevice(FileSystem& fs, const std::string& path, uint64_t offset,
                                           uint64_t bytes);

struct PunchedHoles {
  uint64_t wanted_bytes = 0;  // including earlier holes
  uint64_t hole_bytes = 0;  // that the file has now; fewer if the file system frees no such ranges
};
// Gives the whole pages of deleted records in a sealed container back to the file system. A record is
// deleted if its mark is durable and `is_used` is false. Nothing is punched while files are held, or
// in a file with a second name, because the rollback of such a copy clears marks.
// A crash may leave any of the holes. FAILED_PRECONDITION: the header or the index is damaged.
absl::StatusOr<PunchedHoles> PunchHoles(FileSystem& fs, absl::string_view folder,
                                        const ContainerKey& key,
                                        absl::FunctionRef<bool(const ContainerRecord&)> is_used);

// Durably clears all marks of a stopped server's container, except those of records whose data is gone.
absl::Status ClearDeletionMarks(FileSystem& fs, absl::string_view folder, const ContainerKey& key);

// The chunks in all containers of a stopped server, in any order and possibly repeated. Containers
// that the disk cannot read are omitted.
absl::StatusOr<std::vector<ChunkHandle>> ListPackedChunks(FileSystem& fs, absl::string_view folder,
                                                          absl::string_view cluster_id);

}  // namespace ballast::chunkserver
