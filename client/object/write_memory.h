// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>

#include "client/object/stream_memory.h"

namespace ballast::client {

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
