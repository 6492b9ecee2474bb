// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <memory>

#include "absl/status/statusor.h"
#include "programs/ballast/command.h"
#include "programs/ballast/objects/object_path.h"

namespace ballast::client {

// Uses S3, so results have only the fields that S3 exposes. Errors are those of RemoteStore, but with
// Ballast's reason where a cluster would give one. The command has an endpoint, and outlives the result.
//   INVALID_ARGUMENT  the command has a flag for which S3 has no equivalent
absl::StatusOr<std::shared_ptr<ObjectPath>> MakeEndpointObjects(Command& command);

}  // namespace ballast::client
