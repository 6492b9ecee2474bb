// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "client/backup/backup_file.h"
#include "common/env/file_system.h"
#include "tools/backup/disk_survey.h"
#include "tools/backup/restore.h"
#include "tools/backup/restore_keys.h"
#include "tools/backup/verify.h"

namespace ballast::backup {

// The ballastd that the disks belong to, which need not be the one that led at the backup.
struct Host {
  RestoredNode node;
  uint32_t member_id = 0;  // 0 if the groups keep the ids of the backup
  std::string address;     // empty if they keep its addresses
  Revocations revocations;
};

// Identifies the host from the credentials in `report.home`, and adds those that it cannot keep to `Disk::replaced`.
// Sets the report's fields about both. Writes nothing. FAILED_PRECONDITION: the backup does not know this node.
absl::StatusOr<Host> PrepareHost(FileSystem& fs, const BackupContents& contents,
                                 const RestoreOptions& options, std::vector<Disk>& disks,
                                 RestoreReport& report);

// The controller and master group 1 move to the host. Other groups are unchanged.
format::Group GroupOnHost(format::Group group, const Host& host);

}  // namespace ballast::backup
