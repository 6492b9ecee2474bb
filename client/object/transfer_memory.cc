// SPDX-License-Identifier: Apache-2.0
#include "client/object/transfer_memory.h"

#include <algorithm>
#include <bit>

#include "common/base/byte_units.h"
#include "common/types/limits.h"

namespace ballast::client {
namespace {

// The request's own state, and the frames of encryption and of the transport.
constexpr uint64_t kTransferOverheadBytes = KiB(64);

uint64_t UploadCostBytes(const TransferShape& shape, uint64_t chunks_max,
                         std::optional<uint64_t> size_bytes) {
  const uint64_t chunk_bytes =
      std::clamp(size_bytes.value_or(0) / chunks_max, shape.chunk_bytes, kChunkBytesMax);
  const uint64_t held =
      chunk_bytes > shape.memory_chunk_bytes_max ? shape.chunk_bytes : chunk_bytes;
  const uint64_t bytes = std::min(size_bytes.value_or(UINT64_MAX),
                                  held * static_cast<uint64_t>(shape.chunks_in_flight));
  return bytes + bytes / 2;  // with parity
}

}  // namespace

TransferShape PlanTransferShape(const MemoryBudget& budget) {
  const int chunks_in_flight = budget.transfer_bytes >= MiB(256) ? 2 : 1;
  return {
      .chunk_bytes = budget.transfer_bytes >= MiB(128) ? MiB(8) : MiB(4),
      .chunks_in_flight = chunks_in_flight,
      .memory_chunk_bytes_max = budget.transfer_bytes / 2 / static_cast<uint64_t>(chunks_in_flight),
      .piece_bytes = MiB(1),
      .step_bytes = std::clamp<uint64_t>(std::bit_floor(budget.waiting_connection_bytes / 512),
                                         kBlockBytes, MiB(2))};
}

uint64_t TransferCostBytes(const MemoryBudget& budget, TransferKind kind,
                           std::optional<uint64_t> size_bytes) {
  const TransferShape shape = PlanTransferShape(budget);
  uint64_t bytes = kTransferOverheadBytes;
  if (kind != TransferKind::kDownload) {
    const uint64_t parts = kind == TransferKind::kUploadPart ? kUploadPartsMax : 1;
    bytes += UploadCostBytes(shape, kChunksPerObjectMax / parts, size_bytes);
  }
  if (kind == TransferKind::kDownload || kind == TransferKind::kCopy) {
    // A piece, and as much again to decrypt or decode it.
    bytes += 2 * std::min(size_bytes.value_or(UINT64_MAX), shape.piece_bytes);
  }
  return std::min(bytes, budget.transfer_bytes);
}

TransferMemory::TransferMemory() : outer_(std::exchange(current_, this)) { LimitThreadCache(); }

bool TransferMemory::Release() {
  absl::MutexLock lock(&mu_);
  if (release_ != nullptr && (*release_)()) release_ = nullptr;
  return release_ == nullptr;
}

void TransferMemory::WhileExchanging(const std::function<bool()>& release,
                                     const std::function<void()>& exchange) {
  {
    absl::MutexLock lock(&mu_);
    release_ = &release;
  }
  exchange();
  absl::MutexLock lock(&mu_);
  release_ = nullptr;
}

}  // namespace ballast::client
