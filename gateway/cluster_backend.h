// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "absl/types/span.h"
#include "common/types/limits.h"

namespace ballast::gateway {

// Names in all these are as in the messages.
struct ServerHeartbeat {
  std::string server;
  std::vector<std::string> chunks;  // each once
  double disk_usage_pct = 0;        // 0..100
  std::string health;               // empty: ok
};

// What the server of a heartbeat is to do.
struct HeartbeatCommands {
  std::vector<std::string> chunks_to_delete;
  std::vector<std::string> chunks_to_replicate;  // copies that it is to make
};

struct ServerRow {
  std::string server;
  bool alive = false;
  uint64_t chunk_count = 0;            // 0 if it is dead
  int64_t last_heartbeat_ms_ago = -1;  // -1: never
};

struct BalanceReport {
  struct Row {
    std::string server;
    double utilization_pct = 0;
  };
  double average_utilization_pct = 0;
  std::vector<Row> overloaded;
  std::vector<Row> underloaded;
};

struct ChunkMove {
  std::string chunk;
  std::string from;
  std::string to;
};
struct MoveOutcome {
  absl::Status status;  // OK: moved
  uint64_t bytes = 0;   // that the target received
};

struct GroupConfiguration {
  uint64_t version = 0;
  std::vector<uint32_t> shards;  // ascending, each once
  friend bool operator==(const GroupConfiguration&, const GroupConfiguration&) = default;
};
struct UpdateOutcome {
  bool applied = false;
  uint64_t current_version = 0;
};

// What messages ask of a cluster.
//
// Concurrency: one thread calls everything but Touch, one call at a time; Touch may come from any
// thread at any time, also while another call runs. Calls block.
// Failure: the cluster's own errors (common/types/error.h); UNIMPLEMENTED for what this kind of
// cluster does not offer (error 10); INVALID_ARGUMENT for what no cluster accepts (error 12).
class ClusterBackend {
 public:
  virtual ~ClusterBackend() = default;

  // Takes a heartbeat that was read `age` ago. Registers the server if it is new.
  virtual absl::StatusOr<HeartbeatCommands> Heartbeat(const ServerHeartbeat& heartbeat,
                                                      absl::Duration age) = 0;
  // The server is alive: its heartbeat was read, but waits behind another message. Best effort.
  virtual void Touch(const std::string& server) = 0;

  virtual absl::StatusOr<std::vector<ServerRow>> Servers() = 0;  // by name
  virtual absl::StatusOr<BalanceReport> CheckBalance() = 0;

  // Makes the moves and returns when all have ended: an outcome for each, in order.
  virtual absl::StatusOr<std::vector<MoveOutcome>> Move(absl::Span<const ChunkMove> moves) = 0;

  // Configurations of the replica group that this node is. `node`: its name; the first call's counts.
  virtual absl::Status SetConfig(const std::string& node, const GroupConfiguration& config) = 0;
  virtual absl::StatusOr<UpdateOutcome> UpdateConfig(const std::string& node,
                                                     const GroupConfiguration& config) = 0;

  // Values by key. `value` is any text.
  //   NOT_FOUND            Read, CompareAndSet: no such key
  //   FAILED_PRECONDITION  CompareAndSet: the value is another one
  virtual absl::StatusOr<std::string> Read(const std::string& key) = 0;
  virtual absl::Status Write(const std::string& key, const std::string& value) = 0;
  virtual absl::Status CompareAndSet(const std::string& key, const std::string& from,
                                     const std::string& to) = 0;

  // A pool of servers on a hash ring. The first two return its servers after the change, Route those
  // for a key in the order of preference.
  virtual absl::StatusOr<std::vector<std::string>> AddServer(const std::string& server,
                                                             std::optional<double> weight) = 0;
  virtual absl::StatusOr<std::vector<std::string>> RemoveServer(const std::string& server) = 0;
  virtual absl::StatusOr<std::vector<std::string>> Route(const std::string& key) = 0;
};

// The two kinds of cluster behind the gateway. main.cc chooses; nothing else knows both.

struct EmbeddedBackendOptions {
  // In it the embedded cluster makes a folder for its files, removed at the end. Empty: in $TMPDIR,
  // else in /tmp.
  std::string folder;
  // Length of a chunk that is adopted by name, 1 .. kChunkBytesMax.
  uint64_t chunk_bytes = kChunkBytesMax;
  // How often servers send heartbeats; one that misses three is dead.
  absl::Duration heartbeat_interval = absl::Seconds(5);
  // Rebalance in the background, as a cluster of chunk servers does. ReportedUsage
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
