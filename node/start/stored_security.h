// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "absl/status/statusor.h"
#include "common/env/file_system.h"
#include "common/security/security_directory.h"
#include "node/store.h"

// What a start concludes from the security state on its disks.

namespace ballast::standalone {

// After a restore, the operator may have put back only a sealing-ID.key.
// Requires: there is no other controller, which would supply the present key.
absl::Status AdoptNamedSealingKey(security::SecurityStore& store);

// Whether an earlier release has served this store to other machines without securing it. A store that
// leaves loopback now is marked first, so that no later start takes it for one.
absl::StatusOr<bool> WasLeftOpen(FileSystem& fs, const std::string& controller_folder,
                                 const security::StoredSecurity& stored,
                                 const StoreOptions& options);

}  // namespace ballast::standalone
