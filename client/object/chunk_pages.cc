// SPDX-License-Identifier: Apache-2.0
#include "client/object/chunk_pages.h"

#include <algorithm>
#include <map>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "common/base/status_macros.h"
#include "common/env/memory_budget.h"
#include "common/types/chunks/stripe.h"
#include "common/types/error.h"
#include "common/types/ids.h"
#include "common/types/limits.h"

namespace ballast::client {

ChunkPages::ChunkPages(MetadataClient& metadata, const v1::GetObjectResponse& object,
                       CallControl control, uint64_t end)
    : metadata_(metadata),
      object_(object.object()),
      control_(control),
      end_(end),
      page_(object.chunks().begin(), object.chunks().end()) {}

absl::Status ChunkPages::Check() const {
  absl::MutexLock lock(&mu_);
  return CheckPage(page_);
}

absl::Status ChunkPages::CheckPage(const Page& page) const {
  for (size_t i = 0; i < page.size(); ++i) {
    const v1::ChunkInfo& chunk = page[i];
    const uint64_t end = chunk.offset_bytes() + chunk.length_bytes();
    const bool follows = i == 0 ? (chunk.position() == 0) == (chunk.offset_bytes() == 0)
                                : chunk.position() == page[i - 1].position() + 1 &&
                                      chunk.offset_bytes() ==
                                          page[i - 1].offset_bytes() + page[i - 1].length_bytes();
    const bool is_last = chunk.position() + 1 == object_.chunk_count();
    const bool stripe_fits =
        !chunk.has_stripe() || (ValidateStripe(chunk.stripe()).ok() &&
                                chunk.stripe().length_bytes() == StoredBytesOf(chunk));
    if (!follows || !stripe_fits || chunk.length_bytes() == 0 ||
        chunk.length_bytes() > kChunkBytesMax || chunk.position() >= object_.chunk_count() ||
        end < chunk.offset_bytes() || end > object_.size_bytes() ||
        is_last != (end == object_.size_bytes())) {
      return absl::InternalError(
          absl::StrCat("the master's chunk list is inconsistent at chunk ", chunk.position()));
    }
  }
  return absl::OkStatus();
}

const v1::ChunkInfo* ChunkPages::Find(const Page& page, uint64_t offset) {
  const auto behind = std::ranges::upper_bound(page, offset, {}, &v1::ChunkInfo::offset_bytes);
  const bool here = behind != page.begin() &&
                    offset - std::prev(behind)->offset_bytes() < std::prev(behind)->length_bytes();
  return here ? &*std::prev(behind) : nullptr;
}

uint64_t ChunkPages::CountPieces(uint64_t begin, uint64_t end, uint64_t piece_bytes) const {
  absl::MutexLock lock(&mu_);
  uint64_t count = 0;
  for (const v1::ChunkInfo& chunk : page_) {
    const uint64_t offset = chunk.offset_bytes();
    const uint64_t first = std::max(begin, offset) - offset;
    const uint64_t behind = std::min(end, offset + chunk.length_bytes());
    if (behind > offset + first) {
      count += (behind - offset - 1) / piece_bytes - first / piece_bytes + 1;
    }
  }
  const bool all = !page_.empty() && page_.front().offset_bytes() <= begin &&
                   end <= page_.back().offset_bytes() + page_.back().length_bytes();
  return all ? count : count + 2;
}

std::vector<v1::ChunkInfo> ChunkPages::AtHand(uint64_t begin, uint64_t end) const {
  Page chunks;
  absl::MutexLock lock(&mu_);
  for (uint64_t at = begin; at < end;) {
    const v1::ChunkInfo* const chunk = Find(page_, at);
    if (chunk == nullptr) break;
    chunks.push_back(*chunk);
    at = chunk->offset_bytes() + chunk->length_bytes();
  }
  return chunks;
}

absl::StatusOr<v1::ChunkInfo> ChunkPages::Holding(uint64_t offset) {
  if (Page at_hand = AtHand(offset, offset + 1); !at_hand.empty()) return std::move(at_hand[0]);
  absl::MutexLock fetch_lock(&fetch_mu_);
  if (Page at_hand = AtHand(offset, offset + 1); !at_hand.empty()) return std::move(at_hand[0]);
  v1::GetChunksRequest request;
  request.set_offset_bytes(offset);
  if (offset < end_) request.set_length_bytes(end_ - offset);
  request.set_count(kChunkPageMax);
  ASSIGN_OR_RETURN(Page page, Fetch(std::move(request)));
  const v1::ChunkInfo* const chunk = Find(page, offset);
  if (chunk == nullptr) {
    return absl::InternalError(absl::StrCat("the master returned no chunk for byte ", offset));
  }
  v1::ChunkInfo found = *chunk;
  absl::MutexLock lock(&mu_);
  page_ = std::move(page);
  return found;
}

absl::StatusOr<v1::ChunkInfo> ChunkPages::Refetch(const v1::ChunkInfo& old) {
  v1::GetChunksRequest request;
  request.set_first_position(old.position());
  request.set_count(1);
  ASSIGN_OR_RETURN(Page chunks, Fetch(std::move(request)));
  if (StoredOf(ChunkHandle(chunks.front().handle())) != StoredOf(ChunkHandle(old.handle()))) {
    return absl::InternalError("a chunk handle changed within one generation");
  }
  absl::MutexLock lock(&mu_);
  for (v1::ChunkInfo& listed : page_) {  // for its other pieces
    if (listed.position() == old.position()) listed = chunks.front();
  }
  return std::move(chunks.front());
}

absl::StatusOr<ChunkPages::Page> ChunkPages::Fetch(v1::GetChunksRequest request) {
  const bool is_inherited = !object_.parent_key().empty();
  request.set_key(is_inherited ? object_.parent_key() : object_.key());
  request.set_generation(is_inherited ? object_.parent_generation() : object_.generation());
  request.set_with_stripes(true);
  request.set_with_content(true);
  const auto response = metadata_.Ask<v1::GetChunksResponse>(request, control_);
  if (ReasonOf(response.status()) == v1::REASON_OBJECT_NOT_FOUND) {
    return MakeError(v1::REASON_GENERATION_GONE,
                     absl::StrCat("'", object_.key(), "' was removed while it was being read"));
  }
  RETURN_IF_ERROR(response.status());
  Page page(response->chunks().begin(), response->chunks().end());
  if (page.empty()) {
    return absl::InternalError("the master's chunk list is truncated");
  }
  RETURN_IF_ERROR(CheckPage(page));
  return page;
}

namespace {

// A call costs as much processor time as some hundred KiB do, and longer pieces leave the processor's cache.
constexpr uint64_t kRemotePieceBytes = MiB(2);
// A degraded stripe that is read in one piece needs each fragment only once.
constexpr uint64_t kWholeStripeBytesMax = MiB(8) + kBlockBytes;
constexpr int kChunksSampled = 4;
// Reading and verifying take as long as sending. From this length, that is worth threads.
constexpr uint64_t kLongRangeBytes = MiB(256);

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
  const bool long_and_alone =
      range_bytes >= kLongRangeBytes && StreamMemory::in_use_bytes() == 0 && ProcessCpuCount() > 1;
  if (!remote && !degraded && !compressed && !long_and_alone) return usual;
  const ReadShape wide{
      std::max(usual.piece_bytes, degraded ? kWholeStripeBytesMax : kRemotePieceBytes),
      std::max<uint64_t>(usual.in_flight, remote || compressed || !degraded ? 2 : 1)};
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
