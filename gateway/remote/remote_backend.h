// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "gateway/cluster_backend.h"
#include "gateway/remote/client_backend.h"

namespace ballast::gateway {

// A running cluster. What it adds to ClusterBackend's contract:
//   * Servers of heartbeats are registered under their names, with an id computed from cluster and
//     name, and never get replicas. Chunks that they name by handle (16 hexadecimal digits, as
//     `ballast explain` prints them) are reported as corrupt replicas: nobody can read or check
//     them, so they must not count. Handles that the cluster cannot account for are thereby
//     quarantined. All other names are only counted, in Servers().
//   * These servers leave the registry when the gateway ends. Those of a gateway that was killed
//     leave it when another one begins or ends and they are dead.
//   * Commands are passed on to the server and not carried out: its next lists show the result.
//   * Move is for the cluster's own chunk servers, by name or id, and chunks by handle.
//   * SetConfig and UpdateConfig are UNIMPLEMENTED: the real controller numbers configurations.
//   * Keys are the objects' keys; values of any length.
//
// Connects at the first call that needs the cluster; PEER_UNREACHABLE while that fails.
class RemoteBackend final : public ClientBackend {
 public:
  explicit RemoteBackend(const RemoteBackendOptions& options) : options_(options) {}
  ~RemoteBackend() override;

  absl::StatusOr<HeartbeatCommands> Heartbeat(const ServerHeartbeat& heartbeat,
                                              absl::Duration age) override;
  void Touch(const std::string& server) override;
  absl::StatusOr<std::vector<ServerRow>> Servers() override;
  absl::StatusOr<std::vector<MoveOutcome>> Move(absl::Span<const ChunkMove> moves) override;
  absl::Status SetConfig(const std::string& node, const GroupConfiguration& config) override;
  absl::StatusOr<UpdateOutcome> UpdateConfig(const std::string& node,
                                             const GroupConfiguration& config) override;

 private:
  absl::StatusOr<Connection*> Connect() override ABSL_LOCKS_EXCLUDED(mu_);
  absl::StatusOr<std::unique_ptr<Connection>> MakeConnection() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);

  const RemoteBackendOptions options_;
  absl::Mutex mu_;
  std::unique_ptr<Connection> connection_ ABSL_GUARDED_BY(mu_);  // never replaced
  // Boot epoch of the servers whose heartbeats this gateway sends.
  uint64_t boot_epoch_ ABSL_GUARDED_BY(mu_) = 0;
  // For each server, how many names in its last heartbeat are no handles of this cluster.
  std::map<std::string, uint64_t, std::less<>> other_names_;
};

}  // namespace ballast::gateway
