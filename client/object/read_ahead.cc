// SPDX-License-Identifier: Apache-2.0
#include "client/object/read_ahead.h"

#include <algorithm>
#include <map>
#include <utility>

#include "common/types/stripe.h"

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

}  // namespace ballast::client
