// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "common/types/limits.h"
#include "gateway/json/cluster_backend.h"

// The two kinds of cluster behind the gateway. main.cc chooses; nothing else knows both.

namespace ballast::gateway {

struct EmbeddedBackendOptions {
  // In it the embedded cluster makes a folder for its files, removed at the end. Empty: in $TMPDIR,
  // else in /tmp.
  std::string folder;
  // Length of a chunk that is adopted by name, 1 .. kChunkBytesMax.
  uint64_t chunk_bytes = kChunkBytesMax;
  // How often servers send heartbeats; one that misses three is dead.
  absl::Duration heartbeat_interval = absl::Seconds(5);
  // Rebalance in the background, as a cluster of chunk servers does. embedded/reported_usage.h
  // computes how full the servers of messages are.
  bool auto_rebalance = false;
  std::string pool = "default";  // of add_server, remove_server, get_server
  // Gateways of one machine with the same port move the shards of set_config and config_update to each
  // other. 0: with nobody.
  uint32_t groups_port = 0;
};

struct RemoteBackendOptions {
  std::vector<std::string> cluster;  // HOST:PORT of shardctl's members, at least one
  std::string pool = "default";      // of add_server, remove_server, get_server
};

// Both run on a thread of their own while messages are already being read, so they may take long. If
// they fail, every message that needs the cluster gets their error, and nothing is left running.

// A whole cluster in this process: shardctl, one master group, an endpoint for the chunk stores.
// Returns when it serves.
absl::StatusOr<std::unique_ptr<ClusterBackend>> MakeEmbeddedBackend(
    const EmbeddedBackendOptions& options);

// A running cluster. Does not wait until it can be reached: calls fail with UNAVAILABLE till then.
absl::StatusOr<std::unique_ptr<ClusterBackend>> MakeRemoteBackend(
    const RemoteBackendOptions& options);

}  // namespace ballast::gateway
