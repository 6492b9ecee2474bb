// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <string>

#include "absl/status/statusor.h"
#include "client/client.h"

// Changing how many copies objects have. `replicas` is 1..5, or 0: follow the cluster's
// default_replicas from now on.

namespace ballast::client {

// Fails like Client::SetReplication.
absl::Status SetObjectReplicas(Client& client, const std::string& key, uint32_t replicas,
                               Cancellation* cancel = nullptr);

struct PrefixReplicas {
  uint64_t objects = 0;         // that have the new count
  uint64_t inline_objects = 0;  // skipped: they have as many copies as the metadata
};

// For every existing object whose key starts with `prefix`; reserved keys only if the prefix is
// reserved too. Not atomic, but safe to repeat after a failure.
absl::StatusOr<PrefixReplicas> SetPrefixReplicas(Client& client, const std::string& prefix,
                                                 uint32_t replicas, Cancellation* cancel = nullptr);

}  // namespace ballast::client
