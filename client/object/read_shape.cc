// SPDX-License-Identifier: Apache-2.0
#include "client/object/read_shape.h"

#include <algorithm>

#include "absl/algorithm/container.h"

namespace ballast::client {
namespace {

// A call costs as much processor time as some hundred KiB do.
constexpr uint64_t kRemotePieceBytes = MiB(4);
// A degraded stripe that is read in one piece needs each fragment only once.
constexpr uint64_t kWholeStripeBytesMax = MiB(8) + kBlockBytes;
constexpr int kChunksSampled = 4;

}  // namespace

ReadShape ChooseOrderedShape(const ClientOptions& options, ChunkTransport& transport,
                             const v1::GetObjectResponse& object, uint64_t range_bytes,
                             StreamMemory& memory) {
  const ReadShape usual{options.ordered_piece_bytes,
                        static_cast<uint64_t>(std::max(options.gets_in_flight, 1))};
  if (!options.widen_pieces || range_bytes <= usual.piece_bytes) return usual;
  bool remote = false;
  bool degraded = false;
  const auto look = [&](const auto& replicas) {
    remote |= !replicas.empty() && absl::c_none_of(replicas, [&](const v1::ReplicaLocation& r) {
      return transport.IsLocal(r);
    });
  };
  for (int i = 0; i < std::min(object.chunks_size(), kChunksSampled); ++i) {
    const v1::ChunkInfo& chunk = object.chunks(i);
    look(chunk.replicas());
    for (const v1::Stripe::Fragment& fragment : chunk.stripe().fragments()) {
      look(fragment.replicas());
      degraded |= fragment.replicas().empty() && chunk.length_bytes() <= kWholeStripeBytesMax;
    }
  }
  if (!remote && !degraded) return usual;
  const ReadShape wide{
      std::max(usual.piece_bytes, degraded ? kWholeStripeBytesMax : kRemotePieceBytes),
      std::max<uint64_t>(usual.in_flight, remote ? 2 : 1)};
  // Each piece in flight may need as much again for decoding, and with threads one more is delivered.
  const uint64_t pieces = wide.in_flight == 1 ? 1 : wide.in_flight + 1;
  const uint64_t bytes = std::min(pieces * wide.piece_bytes, range_bytes) * (degraded ? 2 : 1);
  return memory.TryTake(bytes, options.stream_memory_bytes / 2) ? wide : usual;
}

}  // namespace ballast::client
