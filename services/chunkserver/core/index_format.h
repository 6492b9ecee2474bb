// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/types/span.h"
#include "services/chunkserver/core/chunk_index.h"

// The file that lists a store's chunks and containers: a header, and frames of entries that override
// earlier ones. docs/internals/formats/chunk_index_file.md specifies the bytes. Pure; decoders accept any
// input.

namespace ballast::chunkserver {

inline constexpr uint64_t kIndexFileHeaderBytes = 64;
inline constexpr uint64_t kFrameHeaderBytes = 16;
inline constexpr uint64_t kFrameEntryBytes = 24;
inline constexpr size_t kFrameEntriesMax = 32768;
inline constexpr uint64_t kFrameBytesMax = kFrameHeaderBytes + kFrameEntriesMax * kFrameEntryBytes;

struct IndexedContainer {
  uint32_t number = 0;  // as in ChunkPlace
  uint64_t id = 0;
  uint32_t file_bytes = 0;  // the index has the records up to here
  bool active = false;      // more may have been appended
  bool sealed = false;
  bool large = false;
  friend bool operator==(const IndexedContainer&, const IndexedContainer&) = default;
};
struct RemovedContainer {
  uint32_t number = 0;
};
struct RemovedChunk {
  ChunkHandle handle;
};
// Of a chunk's state, only whether it is corrupt is stored.
using IndexEntry =
    std::variant<ChunkIndex::Chunk, RemovedChunk, IndexedContainer, RemovedContainer>;

// What the entries so far amount to. A chunk may refer to a container that is not listed.
struct IndexContents {
  void Apply(const IndexEntry& entry);

  ChunkIndex chunks;
  std::map<uint32_t, IndexedContainer> containers;
  uint32_t last_number = 0;  // the highest that any entry has mentioned
  uint64_t file_bytes = 0;   // up to the end of the last intact frame
};

// `snapshot_bytes`: where the frames end that were written before the file got its name.
std::string EncodeIndexFileHeader(absl::string_view cluster_id, uint64_t snapshot_bytes);
// Returns snapshot_bytes. DATA_LOSS: damaged, of another cluster or of another version.
absl::StatusOr<uint64_t> DecodeIndexFileHeader(absl::string_view cluster_id,
                                               absl::string_view header);

// Requires 1 to kFrameEntriesMax entries.
std::string EncodeIndexFrame(uint64_t offset_bytes, absl::Span<const IndexEntry> entries);
// The entries of the frame that `bytes` begins with, if it is intact and belongs at this offset.
std::optional<std::vector<IndexEntry>> DecodeIndexFrame(uint64_t offset_bytes,
                                                        absl::string_view bytes);
// Whether the rest of a file, which does not begin with an intact frame, can be one interrupted append.
bool IsTornFrame(uint64_t offset_bytes, absl::string_view rest);

}  // namespace ballast::chunkserver
