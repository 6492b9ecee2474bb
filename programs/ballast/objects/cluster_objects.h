// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <memory>

#include "programs/ballast/objects/object_path.h"

namespace ballast::client {

// Passes encrypted objects, and new objects of encrypted buckets, through a server's object service,
// because only servers have the keys. The command has a client, and outlives the result.
std::shared_ptr<ObjectPath> MakeClusterObjects(Command& command);

// Its List.
absl::Status ListAtCluster(Command& command, const ListQuery& query, VisitPage visit);

// Notes in `command` which arguments of the form s3://NAME/... name a view, and removes the scheme.
absl::Status ResolveViews(Command& command, CliOptions& options);

// `ballast encryption apply`, for the bucket options.key.
absl::Status RunEncryptionApply(Command& command);

}  // namespace ballast::client
