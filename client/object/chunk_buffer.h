// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <memory>
#include <optional>

#include "absl/status/statusor.h"
#include "client/chunk/chunk_io.h"
#include "client/object/transfer_memory.h"
#include "common/env/sockets/local_socket.h"

namespace ballast::client {

// One chunk of a source that cannot be read twice, kept until it is stored, since it may have to be sent again.
//
// In memory if it has about 1 MiB or less, or if all longer ones of this process stay within `memory_bytes_max`.
// Otherwise in a file without a name in $TMPDIR or /var/tmp; where there is no room, in memory all the same.
// Concurrency: none. Failure: the source's errors; those of the file name its folder.
class ChunkBuffer {
 public:
  ChunkBuffer(uint64_t capacity_bytes, uint64_t memory_bytes_max);
  // In memory that the caller has counted.
  explicit ChunkBuffer(uint64_t capacity_bytes, StreamMemory counted = {});

  // Replaces what it holds by what `source` gives, up to the capacity; returns how much that is.
  // If `transfer` is released meanwhile, the chunk continues in a file.
  absl::StatusOr<uint64_t> Fill(ChunkSource source, TransferMemory* transfer = nullptr);
  // Writes new content in order from offset 0; the old bytes after it stay readable. Content that grows
  // beyond `memory_bytes_max` moves to a file, without the old bytes. Requires: memory() is not shared.
  absl::Status Rewrite(uint64_t offset, absl::string_view bytes, uint64_t memory_bytes_max);
  // Requires: it holds these bytes.
  absl::Status Read(uint64_t offset, char* out, size_t bytes) const;
  // What it holds, unless that is in a file. Fill leaves these bytes alone while they are shared.
  std::shared_ptr<const char> memory() const {
    return file_.get() < 0 ? memory_->Share(0) : nullptr;
  }
  // Whether the next Fill uses memory that it already has.
  bool reuses_memory() const { return file_.get() < 0 && !memory_->shared(); }
  // Of what went into a file, for what comes out of it to be compared with; absent in memory.
  std::optional<Crc32c> crc32c() const { return crc32c_; }

  // Of the whole process: what has been written to files.
  static uint64_t spooled_bytes();

 private:
  bool OpenFile();
  absl::Status AppendToFile(uint64_t offset, absl::string_view bytes);
  absl::StatusOr<uint64_t> FillFile(ChunkSource source, uint64_t filled);
  absl::StatusOr<uint64_t> FillReleasably(ChunkSource source, TransferMemory& transfer);
  // Moves the first `filled` bytes to a file, and frees all memory but the `step_bytes` after them.
  bool Spool(uint64_t filled, uint64_t step_bytes);

  const uint64_t capacity_bytes_;
  StreamMemory counted_;
  OwnedDescriptor file_;
  std::optional<WriteMemory> memory_;  // always set; with a file: one step of filling it
  std::optional<Crc32c> crc32c_;
};

}  // namespace ballast::client
