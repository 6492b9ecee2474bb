// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <memory>

#include "programs/ballast/objects/object_path.h"

namespace ballast::client {

// Passes encrypted objects, and new objects of encrypted buckets, through a server's object service,
// because only servers have the keys. The command has a client, and outlives the result.
std::shared_ptr<ObjectPath> MakeEncryptingPath(Command& command);

// `ballast encryption apply`, for the bucket options.key.
absl::Status RunEncryptionApply(Command& command);

}  // namespace ballast::client
