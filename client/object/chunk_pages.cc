// SPDX-License-Identifier: Apache-2.0
#include "client/object/chunk_pages.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "common/base/status_macros.h"
#include "common/types/chunks/stripe.h"
#include "common/types/chunks/view_handle.h"
#include "common/types/error.h"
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
  const auto behind = std::upper_bound(
      page.begin(), page.end(), offset,
      [](uint64_t o, const v1::ChunkInfo& chunk) { return o < chunk.offset_bytes(); });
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
  {
    absl::MutexLock lock(&mu_);
    if (const v1::ChunkInfo* chunk = Find(page_, offset)) {
      return *chunk;
    }
  }
  absl::MutexLock fetch_lock(&fetch_mu_);
  {
    absl::MutexLock lock(&mu_);
    if (const v1::ChunkInfo* chunk = Find(page_, offset)) {
      return *chunk;
    }
  }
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
  if (!response.ok()) {
    if (ReasonOf(response.status()) == v1::REASON_OBJECT_NOT_FOUND) {
      return MakeError(v1::REASON_GENERATION_GONE,
                       absl::StrCat("'", object_.key(), "' was removed while it was being read"));
    }
    return response.status();
  }
  Page page(response->chunks().begin(), response->chunks().end());
  if (page.empty()) {
    return absl::InternalError("the master's chunk list is truncated");
  }
  RETURN_IF_ERROR(CheckPage(page));
  return page;
}

}  // namespace ballast::client
