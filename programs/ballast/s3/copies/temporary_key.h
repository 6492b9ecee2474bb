// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "absl/status/statusor.h"
#include "catalog/identity/access_keys.h"
#include "programs/ballast/command.h"

namespace ballast::s3::importer {

// Creates an access key for this process, which the caller removes. Its id names the machine and
// the process, so this also removes the keys that killed imports on this machine left behind.
absl::StatusOr<api::AccessKey> CreateTemporaryKey(client::Command& command);

// Also after an interrupt.
absl::Status RemoveTemporaryKey(client::Command& command, const std::string& id);

}  // namespace ballast::s3::importer
