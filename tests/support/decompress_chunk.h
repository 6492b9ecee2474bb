// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <string>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "common/base/status_macros.h"
#include "common/types/chunks/compressed_chunk.h"

namespace ballast {

// The whole content, from all stored bytes. Errors: as DecompressFrame.
inline absl::StatusOr<std::string> DecompressChunk(const CompressedChunk& chunk,
                                                   absl::string_view stored) {
  if (!chunk.valid() || stored.size() != chunk.stored_bytes) {
    return absl::DataLossError("the compressed chunk has another length");
  }
  ASSIGN_OR_RETURN(const FrameIndex index,
                   FrameIndex::Parse(chunk, stored.substr(chunk.index_offset())));
  std::string content(chunk.content_bytes, '\0');
  for (uint64_t offset = 0; offset < content.size(); offset += kFrameContentBytes) {
    const CompressedFrame frame = index.FrameAt(offset);
    RETURN_IF_ERROR(DecompressFrame(frame, stored.substr(frame.stored_offset, frame.stored_bytes),
                                    content.data() + offset));
  }
  return content;
}

}  // namespace ballast
