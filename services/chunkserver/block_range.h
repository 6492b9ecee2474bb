// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <algorithm>
#include <cstdint>

#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "common/types/blocks.h"
#include "common/types/error.h"
#include "protos/chunkserver_data_service.pb.h"

namespace ballast::chunkserver {

// Blocks of a chunk; first < end.
struct BlockRange {
  uint64_t first = 0;
  uint64_t end = 0;
};

// The blocks that hold the requested range of a chunk of `length` bytes.
//   OUT_OF_RANGE / OUT_OF_RANGE   the offset is at or past the end
inline absl::StatusOr<BlockRange> BlocksToRead(const v1::ReadChunkRequest& request,
                                               uint64_t length) {
  const uint64_t begin = request.offset_bytes();
  if (begin >= length) {
    return MakeError(v1::REASON_OUT_OF_RANGE,
                     absl::StrCat("offset ", begin, " of a chunk of ", length, " bytes"));
  }
  const uint64_t wanted = request.length_bytes() == 0 ? length : request.length_bytes();
  return BlockRange{begin / kBlockBytes, BlockCount(begin + std::min(wanted, length - begin))};
}

}  // namespace ballast::chunkserver
