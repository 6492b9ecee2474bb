// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <memory>
#include <optional>

#include "common/types/chunks/compressed_chunk.h"
#include "services/chunkserver/control/copies/chunk_copier.h"

namespace ballast::chunkserver {

// Reads ranges of a chunk's content: its stored bytes, decompressed if the stripe has `content`.
// Doubted servers are asked only after a read has failed without them.
// Reads have the contract of StripeAssembler's. The copier outlives them.
class ContentReader final : public std::enable_shared_from_this<ContentReader> {
 public:
  using Done = StripeAssembler::Done;

  // Requires: a valid stripe.
  ContentReader(ChunkCopier& copier, v1::Stripe stripe, const StripeAssembler::Options& options);

  uint64_t length_bytes() const {
    return stripe_.has_content() ? chunk_.content_bytes : chunk_.stored_bytes;
  }
  // The most that a read of so many bytes allocates.
  uint64_t MemoryBytes(uint64_t bytes) const;
  // Requires: 1 byte to 1 MiB, within length_bytes().
  void Read(uint64_t offset, uint64_t bytes, char* out, Done done);

  StripeAssembler& assembler() { return *assembler_; }

 private:
  // Reads the range, or of a compressed chunk the index or the next frames.
  void Advance();
  void OnRead(const absl::Status& status);
  absl::Status Consume(absl::string_view stored);

  ChunkCopier& copier_;
  const v1::Stripe stripe_;
  const CompressedChunk chunk_;
  StripeAssembler::Options options_;
  std::shared_ptr<StripeAssembler> assembler_;
  std::optional<FrameIndex> index_;
  bool retried_ = false;  // with all servers and all checks

  // What is left of the running read.
  uint64_t offset_ = 0;
  uint64_t end_ = 0;
  char* out_ = nullptr;
  Done done_;
};

}  // namespace ballast::chunkserver
