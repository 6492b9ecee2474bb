// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>

#include "common/types/ids.h"

// A view is a second handle of a chunk, under which nothing is stored. Any chunk server serves the chunk's
// content under it, and decodes and decompresses as needed.
namespace ballast {

// The sequences of stored chunks are below this.
inline constexpr uint64_t kViewBit = uint64_t{1} << (ChunkHandle::kSequenceBits - 1);

constexpr ChunkHandle ViewOf(ChunkHandle chunk) { return ChunkHandle(chunk.value() | kViewBit); }
constexpr ChunkHandle StoredOf(ChunkHandle view) { return ChunkHandle(view.value() & ~kViewBit); }
constexpr bool IsView(ChunkHandle handle) { return (handle.value() & kViewBit) != 0; }

}  // namespace ballast
