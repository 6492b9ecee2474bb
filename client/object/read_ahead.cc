// SPDX-License-Identifier: Apache-2.0
#include "client/object/read_ahead.h"

#include <algorithm>
#include <map>
#include <utility>

#include "absl/algorithm/container.h"
#include "common/types/chunks/stripe.h"

namespace ballast::client {
namespace {

// For a range of the stripe's chunk: its data fragments, and for a missing one those that decode it.
void AddReads(const v1::Stripe& stripe, uint64_t begin, uint64_t end,
              std::vector<UpcomingRead>& reads) {
  const StripeGeometry geometry = GeometryOf(stripe);
  std::vector<int> inputs;
  for (int i = 0; i < stripe.fragments_size() && inputs.size() < geometry.profile.data; ++i) {
    if (!stripe.fragments(i).replicas().empty()) inputs.push_back(i);
  }
  std::map<int, std::pair<uint64_t, uint64_t>> ranges;  // by fragment, half-open
  for (uint64_t at = begin; at < end;) {
    const StripeGeometry::Extent extent = geometry.Locate(at, end);
    const auto index = static_cast<int>(extent.index);
    const bool missing = stripe.fragments(index).replicas().empty();
    for (const int input : missing ? inputs : std::vector{index}) {
      auto& [from, to] = ranges.try_emplace(input, extent.offset, 0).first->second;
      from = std::min(from, extent.offset);
      to = std::max(to, extent.offset + extent.bytes);
    }
    at += extent.bytes;
  }
  for (const auto& [index, range] : ranges) {
    const v1::Stripe::Fragment& fragment = stripe.fragments(index);
    reads.push_back({fragment.replicas(0).server_id(),
                     {ChunkHandle(fragment.handle()), range.first, range.second - range.first}});
  }
}

}  // namespace

std::vector<UpcomingRead> ReadAhead::Take() {
  const uint64_t position = position_;
  const uint64_t end = std::min(position + kWindowBytes, end_);
  const uint64_t begin = std::max(position, taken_.exchange(end));
  std::vector<UpcomingRead> reads;
  for (const v1::ChunkInfo& chunk : pages_.AtHand(begin, end)) {
    if (!chunk.has_stripe()) continue;
    const uint64_t offset = chunk.offset_bytes();
    // An estimate for a compressed chunk.
    const auto stored = [&](uint64_t at) {
      return at * StoredBytesOf(chunk) / chunk.length_bytes();
    };
    AddReads(chunk.stripe(), stored(std::max(begin, offset) - offset),
             stored(std::min<uint64_t>(end - offset, chunk.length_bytes())), reads);
  }
  return reads;
}

namespace {

// A call costs as much processor time as some hundred KiB do, and longer pieces leave the processor's cache.
constexpr uint64_t kRemotePieceBytes = MiB(2);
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
  bool compressed = false;
  uint64_t aside_pct = 0;  // of a piece: the parity that is read, and a fragment that needs padding
  const auto look = [&](const auto& replicas) {
    remote |= !replicas.empty() && absl::c_none_of(replicas, [&](const v1::ReplicaLocation& r) {
      return transport.IsLocal(r);
    });
  };
  for (int i = 0; i < std::min(object.chunks_size(), kChunksSampled); ++i) {
    const v1::ChunkInfo& chunk = object.chunks(i);
    look(chunk.replicas());
    compressed |= chunk.has_stored();
    for (const v1::Stripe::Fragment& fragment : chunk.stripe().fragments()) {
      look(fragment.replicas());
      if (!fragment.replicas().empty() || chunk.length_bytes() > kWholeStripeBytesMax) continue;
      if (chunk.has_stored()) continue;  // it is decoded in steps, however long the piece is
      const ErasureProfile profile = ErasureProfile::Of(chunk.stripe());
      aside_pct =
          std::max<uint64_t>(aside_pct, 100 * (profile.parity + 1) / std::max(profile.data, 1U));
    }
  }
  const bool degraded = aside_pct > 0;
  if (!remote && !degraded && !compressed) return usual;
  const ReadShape wide{
      std::max(usual.piece_bytes, degraded ? kWholeStripeBytesMax : kRemotePieceBytes),
      std::max<uint64_t>(usual.in_flight, remote || compressed ? 2 : 1)};
  // With threads, one more piece is being delivered.
  const uint64_t pieces = wide.in_flight == 1 ? 1 : wide.in_flight + 1;
  const uint64_t bytes = std::min(pieces * wide.piece_bytes, range_bytes) *
                         (100 + std::min<uint64_t>(aside_pct, 100)) / 100;
  const uint64_t limit =
      std::min(options.stream_memory_bytes / 2 + StreamMemory::extra_in_use_bytes(),
               options.stream_memory_bytes);
  return memory.TryTakeExtra(bytes, limit) ? wide : usual;
}

}  // namespace ballast::client
