// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "client/backup/backup_file.h"
#include "common/env/file_system.h"
#include "common/security/security_directory.h"
#include "tools/backup/verify.h"

// How a restore treats the keys on the disks, which may be from before or after a rotation.

namespace ballast::backup {

// The sealing keys that the backup names and no disk has.
std::vector<std::string> MissingSealingKeys(FileSystem& fs, const std::vector<std::string>& disks,
                                            const format::Header& header);

// FAILED_PRECONDITION, naming the keys, if one is missing and a disk has another sealing.key. Disks without one pass,
// so that a store can be restored after the loss of its key.
absl::Status CheckSealingKeys(FileSystem& fs, const std::vector<std::string>& disks,
                              const format::Header& header);

// Makes the backup's newest key the current one, if the disks have it. They keep all others.
absl::Status UseSealingKeyOf(FileSystem& fs, const std::vector<std::string>& disks,
                             const format::Header& header);

// Whether the node's certificate is not the one that the backup knows.
bool HasOtherCredentials(const BackupContents& contents, const security::StoredSecurity& node);

// The controller's image without a rotation in progress, which only the servers of that time could continue.
absl::StatusOr<std::string> WithoutRotation(absl::string_view image);

}  // namespace ballast::backup
