// SPDX-License-Identifier: Apache-2.0
#include "tools/import/stored_size.h"

#include <algorithm>
#include <optional>
#include <string>
#include <utility>

#include "client/object/transfer_memory.h"
#include "common/base/status_macros.h"
#include "common/env/memory_budget.h"
#include "common/types/compressed_chunk.h"
#include "gateway/s3/crypto/segments.h"
#include "gateway/transfer/etags.h"

namespace ballast::s3::importer {
namespace {

std::vector<uint64_t> PlainChunkSizes(const minio::Content& content) {
  const uint64_t chunk_bytes = client::PlanTransferShape(ProcessMemoryBudget()).chunk_bytes;
  std::vector<uint64_t> chunks;
  for (const uint64_t part : content.parts) {
    for (uint64_t offset = 0; offset < part; offset += chunk_bytes)
      chunks.push_back(std::min(chunk_bytes, part - offset));
  }
  return chunks;
}

std::vector<uint64_t> EstimateChunkSizes(const StoredVersion& stored) {
  const double ratio = static_cast<double>(stored.version.record.coding.size_bytes) /
                       static_cast<double>(stored.content.size_bytes);
  std::vector<uint64_t> chunks = PlainChunkSizes(stored.content);
  for (uint64_t& bytes : chunks)
    bytes = std::min(bytes, 1 + static_cast<uint64_t>(ratio * static_cast<double>(bytes)));
  return chunks;
}

// Decides as DraftWriter::Compress does. Overwrites `chunk`.
uint64_t SizeAfterCompression(std::string& chunk) {
  const auto read = [&chunk](uint64_t offset, char* out, size_t bytes) {
    chunk.copy(out, bytes, offset);
    return absl::OkStatus();
  };
  if (!LooksCompressible(chunk.size(), read).value_or(false)) return chunk.size();
  const std::optional<CompressedChunk> compressed = CompressChunk(chunk);
  return compressed.has_value() ? compressed->stored_bytes : chunk.size();
}

absl::StatusOr<std::vector<uint64_t>> MeasureChunkSizes(const StoredVersion& stored,
                                                        const client::Cancellation& cancel) {
  const minio::ByteStream read =
      minio::ReadContent(stored.version, stored.content, 0, stored.content.size_bytes);
  std::vector<uint64_t> chunks = PlainChunkSizes(stored.content);
  std::string chunk;
  absl::string_view rest;
  for (uint64_t& bytes : chunks) {
    if (cancel.cancelled()) return absl::CancelledError("interrupted");
    chunk.clear();
    chunk.reserve(bytes);
    while (chunk.size() < bytes) {
      if (rest.empty()) {
        ASSIGN_OR_RETURN(rest, read());
        if (rest.empty()) return absl::DataLossError("it is shorter than its size");
      }
      const absl::string_view piece = rest.substr(0, bytes - chunk.size());
      chunk.append(piece.data(), piece.size());
      rest.remove_prefix(piece.size());
    }
    bytes = SizeAfterCompression(chunk);
  }
  return chunks;
}

}  // namespace

bool MayShrink(const Entry& entry, const BucketLayout& layout) {
  const minio::Content& content = entry.stored->content;
  return content.is_compressed && content.key.empty() && content.size_bytes > layout.inline_bytes;
}

absl::StatusOr<StoredSize> SizeInStore(const Entry& entry, const BucketLayout& layout,
                                       Sizing sizing, const client::Cancellation& cancel) {
  const StoredVersion& stored = *entry.stored;
  StoredSize size{stored.content.parts, ClassifyEtag(entry.etag, entry.size_bytes, "").parts != 0};
  size.attribute_bytes = 2 * stored.key->key.size();  // listings have their own index
  for (const auto& [name, value] : stored.version.record.user)
    size.attribute_bytes += name.size() + value.size();
  if (!stored.content.key.empty()) {
    for (uint64_t& bytes : size.pieces) bytes = crypto::SegmentStoredBytes(bytes);
  }
  if (sizing == Sizing::kPlain || !MayShrink(entry, layout)) return size;
  size.has_chunks = true;
  size.pieces = EstimateChunkSizes(stored);
  if (sizing == Sizing::kLikeMinio) return size;
  absl::StatusOr<std::vector<uint64_t>> measured = MeasureChunkSizes(stored, cancel);
  size.is_damaged = absl::IsDataLoss(measured.status());
  if (size.is_damaged) return size;
  ASSIGN_OR_RETURN(size.pieces, std::move(measured));
  return size;
}

}  // namespace ballast::s3::importer
