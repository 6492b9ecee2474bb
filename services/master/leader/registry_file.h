// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "common/env/file_system.h"
#include "protos/shardctl_service.pb.h"

namespace ballast::master {

// The registry of chunk servers and the cluster's settings, as shardctl last told them, in a file of
// the master's folder: a master that starts while shardctl is away goes on with them
// (docs/internals/formats/master_folder.md). Blocking.

// Replaces the file; durable on return, and never torn.
absl::Status WriteRegistryFile(FileSystem& fs, const std::string& path,
                               const v1::Registry& registry);

//   NOT_FOUND   there is none
//   DATA_LOSS   it is damaged
absl::StatusOr<v1::Registry> ReadRegistryFile(FileSystem& fs, const std::string& path);

}  // namespace ballast::master
