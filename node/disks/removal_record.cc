// SPDX-License-Identifier: Apache-2.0
#include "node/disks/removal_record.h"

#include "common/base/log.h"
#include "node/disks/disk_entries.h"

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

void LogIfRemovalIsComplete(FileSystem& fs, const std::vector<std::string>& disks,
                            const std::string& certificate) {
  for (const std::string& directory : SecurityDirectories(disks)) {
    const auto record =
        ReadFile(fs, JoinPath(directory, kRemovalRecordName), kRemovalRecordBytesMax);
    if (record.ok() && *record == certificate) return LogCompleteRemoval();
  }
}

}  // namespace ballast::standalone
