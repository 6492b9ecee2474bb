// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <optional>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "common/env/memory_budget.h"

namespace ballast::client {

// How a server with this budget moves object data.
struct TransferShape {
  uint64_t chunk_bytes = 0;             // of an upload
  int chunks_in_flight = 0;             // of an upload; more only from MemoryBudget::pipeline_bytes
  uint64_t memory_chunk_bytes_max = 0;  // longer chunks, of very large parts, go through a file
  uint64_t piece_bytes = 0;             // of a download
  uint64_t step_bytes = 0;  // exchanged with the client at once; a paused transfer keeps one step
};
TransferShape PlanTransferShape(const MemoryBudget& budget);

enum class TransferKind : uint8_t { kUpload, kUploadPart, kDownload, kCopy };

// What a transfer needs of `budget.transfer_bytes`, and never more than that. `size_bytes` is absent
// if it is unknown. Uploads that are admitted by this cost find memory and are not spooled.
uint64_t TransferCostBytes(const MemoryBudget& budget, TransferKind kind,
                           std::optional<uint64_t> size_bytes);

// Lets a server take back the buffers of a transfer whose client has paused. It applies to the Put
// and Get calls that the constructing thread makes during its lifetime; that thread destroys it.
class TransferMemory {
 public:
  TransferMemory();
  ~TransferMemory();
  TransferMemory(const TransferMemory&) = delete;
  TransferMemory& operator=(const TransferMemory&) = delete;

  // If the transfer is within a read of its source or a write to its sink, frees all of its buffers
  // except the bytes of that call, which stay valid. An upload moves its incomplete chunk to a
  // temporary file; a download reads the dropped bytes again. The transfer allocates again once
  // that call has returned, so readmit it before. False: there is no space for the file, and the
  // memory is kept.
  //
  // Any thread may call it, also the one within that call, and repeatedly. It may write a chunk to
  // disk, so hold no lock that other requests need.
  bool Release();
  // Whether a Release would now write to disk. Not so at the beginning of each chunk.
  bool release_spools() const { return release_spools_; }

  // --- for transfers ---
  // The innermost one of this thread, or null.
  static TransferMemory* Current();
  // Runs `exchange`, a call to the source or sink. Only meanwhile, Release runs `release`, until
  // that has succeeded. One call at a time.
  void WhileExchanging(const std::function<bool()>& release, const std::function<void()>& exchange);
  void set_release_spools(bool spools) { release_spools_ = spools; }

 private:
  TransferMemory* const outer_;
  std::atomic<bool> release_spools_{false};
  absl::Mutex mu_;  // held during a release, so that the transfer waits for its end
  const std::function<bool()>* release_ ABSL_GUARDED_BY(mu_) = nullptr;
};

}  // namespace ballast::client
