// SPDX-License-Identifier: Apache-2.0
#include "node/disks/disk_prefetch.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <thread>

#include "absl/strings/match.h"
#include "common/base/byte_units.h"
#include "common/env/file_system.h"
#include "common/env/optional_thread.h"

namespace ballast::standalone {
namespace {

constexpr size_t kPrefetchedEntriesMax = 32;
constexpr uint64_t kPrefetchedBytesMax = MiB(64);
// Linux limits each request to the device's read-ahead size.
constexpr uint64_t kPrefetchStepBytes = KiB(128);

void PrefetchFile(const std::string& path, uint64_t bytes) {
  const int descriptor = open(path.c_str(), O_RDONLY | O_CLOEXEC | O_NONBLOCK);
  if (descriptor < 0) return;
  // The rest of a log's last segment is only allocated.
  const off_t hole = lseek(descriptor, 0, SEEK_HOLE);
  if (hole >= 0) bytes = std::min(bytes, static_cast<uint64_t>(hole));
  for (uint64_t at = 0; at < std::min(bytes, kPrefetchedBytesMax); at += kPrefetchStepBytes) {
    posix_fadvise(descriptor, static_cast<off_t>(at), kPrefetchStepBytes, POSIX_FADV_WILLNEED);
  }
  close(descriptor);
}

void Prefetch(const std::string& path, int depth) {
  struct stat info = {};
  if (absl::EndsWith(path, "reserve") || stat(path.c_str(), &info) != 0) return;
  if (S_ISREG(info.st_mode)) PrefetchFile(path, static_cast<uint64_t>(info.st_size));
  if (!S_ISDIR(info.st_mode) || depth == 0 || absl::EndsWith(path, "/log/snapshot")) return;
  auto names = PosixFileSystem().List(path).value_or(std::vector<std::string>());
  names.resize(std::min(names.size(), kPrefetchedEntriesMax));
  for (const std::string& name : names) Prefetch(JoinPath(path, name), depth - 1);
}

}  // namespace

void PrefetchDisks(const std::vector<std::string>& disks) {
  std::vector<std::thread> threads;
  for (const std::string& disk : disks) {
    const bool started = TryStartThread(threads, [&disk] {
      Prefetch(JoinPath(disk, "mirror"), 0);
      Prefetch(JoinPath(disk, "security"), 1);
      Prefetch(JoinPath(disk, "chunkserver"), 1);
      Prefetch(JoinPath(disk, "shardctl"), 3);
      Prefetch(JoinPath(disk, "master"), 3);
    });
    if (!started) break;
  }
  for (std::thread& thread : threads) thread.join();
}

}  // namespace ballast::standalone
