// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <utility>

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
  ~TransferMemory() { current_ = outer_; }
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
  static TransferMemory* Current() { return current_; }
  // Runs `exchange`, a call to the source or sink. Only meanwhile, Release runs `release`, until
  // that has succeeded. One call at a time.
  void WhileExchanging(const std::function<bool()>& release, const std::function<void()>& exchange);
  void set_release_spools(bool spools) { release_spools_ = spools; }

 private:
  static inline thread_local TransferMemory* current_ = nullptr;
  TransferMemory* const outer_;
  std::atomic<bool> release_spools_{false};
  absl::Mutex mu_;  // held during a release, so that the transfer waits for its end
  const std::function<bool()>* release_ ABSL_GUARDED_BY(mu_) = nullptr;
};

// A part of the memory that all transfers of this process share (ClientOptions::stream_memory_bytes).
// It is returned on destruction. Different objects may be used by different threads.
class StreamMemory {
 public:
  StreamMemory() = default;
  ~StreamMemory() { Return(); }
  StreamMemory(StreamMemory&& other) noexcept
      : bytes_(std::exchange(other.bytes_, 0)),
        extra_bytes_(std::exchange(other.extra_bytes_, 0)) {}
  StreamMemory(const StreamMemory&) = delete;
  StreamMemory& operator=(const StreamMemory&) = delete;

  // False, and nothing is taken, if the process would then use more than `limit_bytes`.
  bool TryTake(uint64_t bytes, uint64_t limit_bytes) {
    if ((in_use_ += bytes) > limit_bytes) {
      in_use_ -= bytes;
      return false;
    }
    bytes_ += bytes;
    return true;
  }

  // The same for memory that its user can do without. MemoryBudget::pipeline_bytes limits it too.
  bool TryTakeExtra(uint64_t bytes, uint64_t limit_bytes) {
    if ((extra_in_use_ += bytes) > ProcessMemoryBudget().pipeline_bytes ||
        !TryTake(bytes, limit_bytes)) {
      extra_in_use_ -= bytes;
      return false;
    }
    extra_bytes_ += bytes;
    return true;
  }

  void Return() {
    in_use_ -= std::exchange(bytes_, 0);
    extra_in_use_ -= std::exchange(extra_bytes_, 0);
  }

  // By the whole process. The first includes the second.
  static uint64_t in_use_bytes() { return in_use_; }
  static uint64_t extra_in_use_bytes() { return extra_in_use_; }

 private:
  static inline std::atomic<uint64_t> in_use_{0};
  static inline std::atomic<uint64_t> extra_in_use_{0};
  uint64_t bytes_ = 0;
  uint64_t extra_bytes_ = 0;
};

// Uninitialized bytes that writes can share with chunk servers in this process (ChunkWriteRequest::data).
//
// A write that leaves a stalled disk ends before the server releases them. Bytes that outlive this object therefore
// count as StreamMemory until they are released, so that a stalled disk sends later chunks to files.
// Concurrency: none, but any thread may release a share.
class WriteMemory {
 public:
  explicit WriteMemory(uint64_t bytes) : bytes_(bytes), block_(std::make_shared<Block>()) {
    block_->data.reset(new char[bytes]);
  }
  ~WriteMemory() {
    if (!shared()) return;
    block_->counted.TryTake(bytes_, UINT64_MAX);
    block_->abandoned_bytes = bytes_;
    abandoned_ += bytes_;
  }
  WriteMemory(const WriteMemory&) = delete;
  WriteMemory& operator=(const WriteMemory&) = delete;

  char* data() const { return block_->data.get(); }
  std::shared_ptr<const char> Share(uint64_t offset) const { return {block_, data() + offset}; }
  bool shared() const { return block_.use_count() > 1; }

  // Of the whole process: the bytes that have outlived their WriteMemory.
  static uint64_t abandoned_bytes() { return abandoned_; }

 private:
  struct Block {
    ~Block() { abandoned_ -= abandoned_bytes; }

    uint64_t abandoned_bytes = 0;
    StreamMemory counted;
    std::unique_ptr<char[]> data;
  };

  static inline std::atomic<uint64_t> abandoned_{0};
  const uint64_t bytes_;
  const std::shared_ptr<Block> block_;
};

}  // namespace ballast::client
