// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <vector>

// The shard controllers that this process has learned of, by cluster. Every ShardctlClient and
// ShardctlWatcher tries them in addition to the addresses that it was given. Thread-safe.

namespace ballast {

// Replaces the cluster's list. An empty list, or one with an invalid address, is ignored.
void RememberControllers(const std::string& cluster_id, const std::vector<std::string>& addresses);
std::vector<std::string> KnownControllers(const std::string& cluster_id);

}  // namespace ballast
