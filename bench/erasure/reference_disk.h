// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <fcntl.h>
#include <sys/mman.h>
#include <unistd.h>

#include <bit>
#include <condition_variable>
#include <cstdint>
#include <deque>
#include <mutex>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "absl/strings/string_view.h"
#include "common/base/byte_units.h"
#include "common/base/check.h"
#include "common/base/crc.h"

namespace ballast::bench {

inline constexpr uint64_t kCellBytesMax = KiB(128);

// The part of a fragment that is coded in one step.
struct Cell {
  uint32_t disk = 0;
  uint32_t bytes = 0;
  Crc32c crc;
  uint32_t cached = 0;  // 0: it leaves the page cache once it is durable
  uint64_t offset = 0;

  void Verify(const char* data) const { CHECK(ComputeCrc32c({data, bytes}) == crc); }
};

// One file to which all requests append, so that the disk writes in sequence and one sync serves
// all that wait. Thread-safe. It must never be destroyed, and any failure ends the program.
class ReferenceDisk {
 public:
  explicit ReferenceDisk(const std::string& directory)
      : file_(open((directory + "/cells").c_str(), O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC, 0600)),
        mapping_(mmap(nullptr, kFileBytesMax, PROT_READ, MAP_SHARED, file_, 0)) {
    CHECK(file_ >= 0 && mapping_ != MAP_FAILED) << directory;
    std::thread([this] { RunSyncs(); }).detach();
  }

  int file() const { return file_; }
  const char* Data(const Cell& cell) const { return static_cast<char*>(mapping_) + cell.offset; }

  // Sets the cell's offset.
  void Append(Cell& cell, const char* data) {
    std::unique_lock lock(mu_);
    // Aligned cells get large pages in the page cache.
    const uint64_t alignment = std::bit_ceil(cell.bytes);
    cell.offset = CeilDiv(end_, alignment) * alignment;
    end_ = cell.offset + cell.bytes;
    CHECK_LE(end_, kFileBytesMax);
    CHECK_EQ(pwrite(file_, data, cell.bytes, static_cast<off_t>(cell.offset)), ssize_t{cell.bytes});
    if (cell.cached == 0) to_drop_.push_back(cell);
    if (end_ - written_back_ < kWritebackBytes) return;
    const auto begin = static_cast<off_t>(std::exchange(written_back_, end_));
    const auto end = static_cast<off_t>(end_);
    lock.unlock();
    sync_file_range(file_, begin, end - begin, SYNC_FILE_RANGE_WRITE);
  }

  // Both concern this cell and all before it.
  void StartSync(const Cell& cell) {
    const std::lock_guard lock(mu_);
    wanted_ = std::max(wanted_, cell.offset + cell.bytes);
    has_work_.notify_one();
  }
  void AwaitSync(const Cell& cell) {
    std::unique_lock lock(mu_);
    synced_.wait(lock, [&] { return durable_ > cell.offset; });
  }

 private:
  static constexpr uint64_t kFileBytesMax = uint64_t{1} << 36;
  static constexpr uint64_t kWritebackBytes = MiB(1);

  [[noreturn]] void RunSyncs() {
    while (true) {
      std::unique_lock lock(mu_);
      has_work_.wait(lock, [this] { return wanted_ > durable_; });
      const uint64_t end = written_back_ = end_;
      const std::vector<Cell> to_drop = std::exchange(to_drop_, {});
      lock.unlock();
      CHECK_EQ(fdatasync(file_), 0);
      lock.lock();
      durable_ = end;
      lock.unlock();
      synced_.notify_all();
      for (const Cell& cell : to_drop) {
        posix_fadvise(file_, static_cast<off_t>(cell.offset), cell.bytes, POSIX_FADV_DONTNEED);
      }
    }
  }

  const int file_;
  void* const mapping_;
  std::mutex mu_;  // guards the rest, and is held during a write, as the file's own lock is
  std::condition_variable has_work_;
  std::condition_variable synced_;
  uint64_t end_ = 0;  // durable_ <= written_back_ <= end_
  uint64_t written_back_ = 0;
  uint64_t wanted_ = 0;
  uint64_t durable_ = 0;
  std::vector<Cell> to_drop_;
};

using ReferenceDisks = std::deque<ReferenceDisk>;

}  // namespace ballast::bench
