// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "common/env/file_system.h"
#include "tools/backup/restore.h"
#include "tools/backup/verify.h"

// Keeps a restore from bringing back a certificate authority that a rotation has retired
// (docs/internals/protocols/key_rotation.md#restore).

namespace ballast::backup {

// Sets the report's `old_keys` and `new_authority`. Returns the sealing key for the new authority,
// or an empty string if the backup's authority stays. Writes nothing.
//   FAILED_PRECONDITION   the options demand a new authority, and no disk has the sealing key
absl::StatusOr<std::string> PlanAuthority(FileSystem& fs, const BackupContents& contents,
                                          const RestoreOptions& options, RestoreReport& report);

// The controller's image with a new authority, without invitations, and with all clients expired.
absl::StatusOr<std::string> WithNewAuthority(const std::string& image,
                                             const std::string& cluster_id,
                                             const std::string& sealing_key, absl::Time now);

}  // namespace ballast::backup
