// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <optional>

#include "client/object/chunk_reader.h"
#include "client/public/source.h"

namespace ballast::client {

// A range of one generation of a stored object, as what a Put to the same cluster reads. Such a Put has chunk
// servers link or copy it; ReadAt is for what they cannot: inline values, parts of blocks, compressed chunks, and whatever they failed at.
//
// Thread-safe. Lifetime: all that it is given by reference or pointer outlives it. Failure: as ObjectReader::Get.
class ObjectSource final : public Source {
 public:
  // Requires: begin <= end <= the object's size.
  ObjectSource(MetadataClient& metadata, ChunkTransport& transport, ServerHealth& health,
               const ClientOptions& options, v1::GetObjectResponse object, uint64_t begin,
               uint64_t end, Cancellation* cancel);

  // Must be OK before the rest is used.
  absl::Status Check() const { return pages_.Check(); }

  bool rereadable() const override { return true; }
  std::optional<uint64_t> size_bytes() const override { return end_ - begin_; }
  absl::StatusOr<size_t> ReadAt(uint64_t offset, char* out, size_t bytes,
                                const Cancellation& stop) override;
  ObjectSource* in_chunks() override { return object_.object().is_inline() ? nullptr : this; }

  // How long its chunks are, going by the first ones.
  uint64_t chunk_bytes() const;
  // What one new chunk is to hold from this offset of the range on. Without sources: servers cannot copy it.
  absl::StatusOr<v1::CopyChunkRequest> PlanCopy(uint64_t offset);
  // The chunk that holds this offset of the range.
  absl::StatusOr<v1::ChunkInfo> ChunkAt(uint64_t offset) { return pages_.Holding(begin_ + offset); }

 private:
  // From this offset of the range to the end of its chunk, of the range, or of `bytes_max`.
  absl::StatusOr<Piece> PieceAt(uint64_t offset, uint64_t bytes_max);

  const v1::GetObjectResponse object_;
  const uint64_t begin_;
  const uint64_t end_;
  Cancellation stop_;
  const Cancellation::Hook hook_;
  ChunkPages pages_;
  ChunkReader reader_;
};

}  // namespace ballast::client
