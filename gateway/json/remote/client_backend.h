// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "client/client.h"
#include "gateway/json/cluster_backend.h"
#include "gateway/json/remote/heartbeat_relay.h"
#include "gateway/json/remote/server_pool.h"
#include "gateway/json/remote/value_store.h"
#include "protos/master_service.pb.h"

namespace ballast::gateway {

// What both kinds of backend do in the same way, by RPCs to a cluster that runs: lists of servers,
// values and the pool. Heartbeats, moves and configurations are left to them.
class ClientBackend : public ClusterBackend {
 public:
  absl::StatusOr<std::vector<ServerRow>> Servers() override;
  absl::StatusOr<BalanceReport> CheckBalance() override;
  absl::StatusOr<std::string> Read(const std::string& key) override;
  absl::Status Write(const std::string& key, const std::string& value) override;
  absl::Status CompareAndSet(const std::string& key, const std::string& from,
                             const std::string& to) override;
  absl::StatusOr<std::vector<std::string>> AddServer(const std::string& server,
                                                     std::optional<double> weight) override;
  absl::StatusOr<std::vector<std::string>> RemoveServer(const std::string& server) override;
  absl::StatusOr<std::vector<std::string>> Route(const std::string& key) override;

 protected:
  struct Connection {
    std::unique_ptr<client::Client> client;
    std::unique_ptr<HeartbeatRelay> relay;
    std::unique_ptr<ValueStore> values;
    std::unique_ptr<ServerPool> pool;
  };
  // The connection, which then lives as long as the backend. An error: there is none yet.
  virtual absl::StatusOr<Connection*> Connect() = 0;
};

// All chunk servers, as the first group's leader sees them. Fails like the client's reads.
absl::StatusOr<v1::ListServersResponse> ListServers(client::Client& client);

// The timeout of a call that makes so many moves: a good while, and what a slow network needs for
// each chunk.
absl::Duration MovesTimeout(size_t moves);

}  // namespace ballast::gateway
