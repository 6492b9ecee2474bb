// SPDX-License-Identifier: Apache-2.0
#include "node/disks/removal_record.h"

#include "common/base/log.h"
#include "node/disks/disk_entries.h"
#include "node/disks/key_erasure.h"

namespace ballast::standalone {
namespace {

constexpr char kRemovalRecordName[] = "removed.pem";
constexpr uint64_t kRemovalRecordBytesMax = 64 << 10;

void LogCompleteRemoval() {
  LogWarning("ballastd.removal_complete",
             {{"what", "the data of this node has moved to the others"}});
}

}  // namespace

void RecordCompleteRemoval(FileSystem& fs, const std::vector<std::string>& disks) {
  LogCompleteRemoval();
  for (const std::string& directory : SecurityDirectories(disks)) {
    const auto certificate = ReadFile(fs, JoinPath(directory, "cert.pem"), kRemovalRecordBytesMax);
    if (!certificate.ok()) continue;
    // Without the record, the disks count as still needed.
    WriteFileAtomically(fs, JoinPath(directory, kRemovalRecordName), *certificate).IgnoreError();
  }
}

void EraseKeysAfterRemoval(FileSystem& fs, const std::vector<std::string>& disks) {
  for (const std::string& disk : disks) {
    const absl::Status erased = EraseKeysOfRemovedNode(fs, disk);
    if (!erased.ok())
      LogWarning("ballastd.keys_not_erased", {{"disk", disk}, {"error", erased.message()}});
  }
}

void LogIfRemovalIsComplete(FileSystem& fs, const std::vector<std::string>& disks,
                            const std::string& certificate) {
  for (const std::string& directory : SecurityDirectories(disks)) {
    const auto record =
        ReadFile(fs, JoinPath(directory, kRemovalRecordName), kRemovalRecordBytesMax);
    if (record.ok() && *record == certificate) return LogCompleteRemoval();
  }
}

}  // namespace ballast::standalone
