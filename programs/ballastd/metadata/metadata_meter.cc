// SPDX-License-Identifier: Apache-2.0
#include "programs/ballastd/metadata/metadata_meter.h"

#include <sys/stat.h>

#include <set>
#include <utility>

#include "common/env/files/file_system.h"
#include "common/env/optional_thread.h"
#include "programs/ballastd/disks/disk_entries.h"
#include "programs/ballastd/hold/hold_files.h"

namespace ballast::standalone {
namespace {

constexpr absl::Duration kMeterInterval = absl::Seconds(10);
constexpr int kMeteredDepthMax = 8;
constexpr uint64_t kStatBlockBytes = 512;

// Checkpoints share files with the database, so each inode counts once.
uint64_t AllocatedTreeBytes(const std::string& path, int depth, std::set<ino_t>& seen) {
  struct stat info = {};
  if (lstat(path.c_str(), &info) != 0 || !seen.insert(info.st_ino).second) return 0;
  uint64_t bytes = static_cast<uint64_t>(info.st_blocks) * kStatBlockBytes;
  if (!S_ISDIR(info.st_mode) || depth == 0) return bytes;
  for (const std::string& name : ListOrNone(PosixFileSystem(), path)) {
    bytes += AllocatedTreeBytes(JoinPath(path, name), depth - 1, seen);
  }
  return bytes;
}

// It enters no directory that has a file for each chunk.
uint64_t MeasureMetadataBytes(const std::string& directory) {
  std::set<ino_t> seen;
  uint64_t bytes = 0;
  for (const std::string& name : ListOrNone(PosixFileSystem(), directory)) {
    if (!IsStoreEntry(name) || name == hold::kHoldsName || name == hold::kAfterHoldName) continue;
    const int depth = name == "chunkserver" ? 1 : kMeteredDepthMax;
    bytes += AllocatedTreeBytes(JoinPath(directory, name), depth, seen);
  }
  return bytes;
}

}  // namespace

MetadataMeter::MetadataMeter(NodeStorageSource directories) {
  job_.Start({.name = "metadata_size", .interval = kMeterInterval},
             [this, describe = std::move(directories)] {
               const NodeStorage storage = describe();
               for (const NodeDisk& disk : storage.disks) {
                 if (disk.problem.empty()) StartMeasuring(disk.path);
               }
               return JobResult(absl::OkStatus());
             });
}

void MetadataMeter::Describe(NodeStorage& storage) {
  for (NodeDisk& disk : storage.disks) {
    if (disk.problem.empty()) disk.metadata_bytes = ReadingOf(disk.path)->bytes;
  }
}

std::shared_ptr<MetadataMeter::Reading> MetadataMeter::ReadingOf(const std::string& directory) {
  const absl::MutexLock lock(&mu_);
  std::shared_ptr<Reading>& reading = readings_[directory];
  if (reading == nullptr) reading = std::make_shared<Reading>();
  return reading;
}

// A disk that hangs keeps one detached thread.
void MetadataMeter::StartMeasuring(const std::string& directory) {
  const std::shared_ptr<Reading> reading = ReadingOf(directory);
  if (reading->in_flight.exchange(true)) return;
  const auto measure = [reading, directory] {
    reading->bytes = MeasureMetadataBytes(directory);
    reading->in_flight = false;
  };
  if (!TryStartDetached(measure)) reading->in_flight = false;
}

}  // namespace ballast::standalone
