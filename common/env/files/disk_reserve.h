// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <memory>
#include <string>

#include "absl/base/thread_annotations.h"
#include "absl/status/status.h"
#include "absl/synchronization/mutex.h"
#include "common/env/files/file_system.h"

namespace ballast {

// Room on a disk that nobody else can take: a file whose blocks are allocated, and whose
// name ends in "reserve". When the
// disk is full its owner gives some of it back and writes at once what has to be written.
//
// Guarantees: bytes() are allocated, as far as the file system can promise that, also after a power
// loss; after a crash in a call any size may be left, and the next start goes on with it.
// Thread-safe; all methods block.
// Failure: what the disk refuses is missing from bytes(), and TakeError reports it.
class DiskReserve {
 public:
  // Takes over the file at `path`, if there is one; its folder exists.
  DiskReserve(FileSystem& fs, std::string path);

  uint64_t bytes() const {
    absl::MutexLock lock(&mu_);
    return bytes_;
  }

  // Grows (with a sync) or shrinks to `wanted` bytes, or to what can be had while `left_free` bytes
  // stay free for others.
  void Fill(uint64_t wanted, uint64_t left_free) ABSL_LOCKS_EXCLUDED(mu_);

  // Gives `bytes` back to the disk, or all there are. False if there are none.
  bool GiveBack(uint64_t bytes) ABSL_LOCKS_EXCLUDED(mu_);

  // The first error, other than a full disk, of a change to the file since the last call; or OK.
  absl::Status TakeError() ABSL_LOCKS_EXCLUDED(mu_);

  // Calls write(), which returns a status or something with one. While the disk is full, gives `bytes`
  // back, then twice as many and so on, and calls it again: btrfs frees an extent only as a whole.
  template <typename Write>
  auto Spend(uint64_t bytes, Write write) -> decltype(write()) {
    auto result = write();
    for (; IsFull(result) && GiveBack(bytes); bytes *= 2) result = write();
    return result;
  }

 private:
  static bool IsFull(const absl::Status& status) { return absl::IsResourceExhausted(status); }
  template <typename Value>
  static bool IsFull(const absl::StatusOr<Value>& value) {
    return IsFull(value.status());
  }

  bool Shrink(uint64_t bytes) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  // Keeps an error for TakeError. Returns status.ok().
  bool Record(const absl::Status& status) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);

  FileSystem& fs_;
  const std::string path_;
  mutable absl::Mutex mu_;
  // Null: could not be opened, or nothing was ever reserved.
  std::unique_ptr<File> file_ ABSL_GUARDED_BY(mu_);
  uint64_t bytes_ ABSL_GUARDED_BY(mu_) = 0;
  absl::Status error_ ABSL_GUARDED_BY(mu_);
};

}  // namespace ballast
