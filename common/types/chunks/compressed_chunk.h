// SPDX-License-Identifier: Apache-2.0
// The stored form of a compressed chunk: independent frames, then their index
// (common/types/chunks/FORMATS.md). All of it is thread-safe.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "common/base/byte_units.h"
#include "common/base/crc.h"

namespace ballast {

// Frame i holds the content from i * kFrameContentBytes on.
// Frames are independent, so a small range costs one frame to decompress. Shorter frames compress
// worse, because repetitions are found only within a frame.
inline constexpr uint64_t kFrameContentBytes = KiB(256);

// What the masters record of a compressed chunk.
struct CompressedChunk {
  uint64_t content_bytes = 0;
  Crc32c content_crc32c;
  uint64_t stored_bytes = 0;
  Crc32c stored_crc32c;

  uint64_t frame_count() const {
    return (content_bytes + kFrameContentBytes - 1) / kFrameContentBytes;
  }
  uint64_t index_bytes() const { return 8 * frame_count() + 20; }
  // Requires: valid().
  uint64_t index_offset() const { return stored_bytes - index_bytes(); }
  // index_bytes() < stored_bytes < content_bytes <= kChunkBytesMax
  bool valid() const;

  friend bool operator==(const CompressedChunk&, const CompressedChunk&) = default;
};

struct CompressedFrame {
  uint64_t stored_offset = 0;
  uint64_t stored_bytes = 0;  // 1..content_bytes; if equal, the frame is not compressed
  uint64_t content_offset = 0;
  uint64_t content_bytes = 0;
  Crc32c content_crc32c;
};

// Where the frames of one chunk are. They have no gaps, and end where the index begins.
class FrameIndex {
 public:
  // `bytes` are the stored ones from chunk.index_offset() to the end.
  //   DATA_LOSS / CHECKSUM_MISMATCH: they are damaged or of another chunk, or `chunk` is not valid
  static absl::StatusOr<FrameIndex> Parse(const CompressedChunk& chunk, absl::string_view bytes);

  const CompressedChunk& chunk() const { return chunk_; }
  // The frame that holds this byte. Requires: content_offset < chunk().content_bytes.
  CompressedFrame FrameAt(uint64_t content_offset) const;

 private:
  FrameIndex(const CompressedChunk& chunk, absl::string_view bytes)
      : chunk_(chunk), bytes_(bytes) {}

  CompressedChunk chunk_;
  std::string bytes_;
};

// Writes frame.content_bytes to `out`, and verifies them.
//   DATA_LOSS / CHECKSUM_MISMATCH: `stored` is not that frame; `out` may have been overwritten
absl::Status DecompressFrame(const CompressedFrame& frame, absl::string_view stored, char* out);

// Exactly `bytes` at this offset of the content.
using ReadContent = absl::FunctionRef<absl::Status(uint64_t offset, char* out, size_t bytes)>;
using WriteStored = absl::FunctionRef<absl::Status(uint64_t offset, absl::string_view bytes)>;

// Whether samples of 4 KiB, one for each 512 KiB, shrink by an eighth. Fails only if `read` does.
absl::StatusOr<bool> LooksCompressible(uint64_t content_bytes, ReadContent read,
                                       uint64_t samples_max = 8);

// Reads the content and writes the stored bytes, both once and in order, with two frames of memory.
// Each frame is decompressed and compared first. Writes never pass reads, so both may use the same
// buffer. Absent if no frame shrinks: what was written is then the content itself.
// Requires: content_bytes <= kChunkBytesMax. Fails only if a callback does.
absl::StatusOr<std::optional<CompressedChunk>> CompressChunk(uint64_t content_bytes,
                                                             ReadContent read, WriteStored write);
// The same in place.
std::optional<CompressedChunk> CompressChunk(std::string& bytes);

}  // namespace ballast
