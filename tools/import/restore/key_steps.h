// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "common/types/replica_origin.h"
#include "tools/import/restore/job.h"

namespace ballast::recovery {

struct ListedKey {
  std::string key;  // with its bucket
  KeyState state;
  std::vector<replication::RemoteEntry> remote;  // oldest first
};

// A version or marker to write. Only the bytes come from the replica.
struct Step {
  v1::ObjectInfo entry;
  ReplicaOrigin origin = {};
  replication::RemoteEntry replica = {};
  bool is_unlisted = false;  // only the replica describes it
};

// The history that the new store gets, oldest first. What cannot come back is in the tally.
absl::StatusOr<std::vector<Step>> FindSteps(const BucketPass& pass, const ListedKey& key);

}  // namespace ballast::recovery
