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
#include "client/client.h"
#include "common/rpc/peers/shardctl_client.h"
#include "gateway/cluster_backend.h"
#include "gateway/remote/heartbeat_relay.h"
#include "protos/master_service.pb.h"
#include "protos/pool_service.pb.h"

namespace ballast::gateway {

struct ValueStoreOptions {
  // Keys that begin with this are INVALID_ARGUMENT: they have another use. Empty: all keys are good.
  std::string reserved_prefix;
  // Longer values are INVALID_ARGUMENT. Absent: only messages limit them.
  std::optional<uint64_t> value_bytes_max;
};

// What both kinds of backend do in the same way, by RPCs to a cluster that runs: lists of servers,
// values and the pool. Heartbeats, moves and configurations are left to them.
//
// The values of read, write and cas messages are objects of the cluster. Each key is linearizable.
// A write that failed with OUTCOME_UNKNOWN may have happened; any other error means that nothing did.
// INVALID_ARGUMENT for an object that is no text or too long for a message.
//
// The routing pool of add_server, remove_server and get_server is one of the cluster's pools, made
// when the first server is added. The Pools service and whoever follows the specification
// (docs/reference/clients.md#route-keys-in-a-pool) route keys in the same way. A server that is there
// already keeps its weight unless one is given. NOT_FOUND: no such server.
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
  };

  ClientBackend(ValueStoreOptions values, std::string pool)
      : values_(std::move(values)), pool_(std::move(pool)) {}
  // The connection, which then lives as long as the backend. An error: there is none yet.
  virtual absl::StatusOr<Connection*> Connect() = 0;

 private:
  struct VersionedValue {
    std::string value;
    uint64_t generation = 0;
  };

  absl::Status CheckKey(const std::string& key) const;
  absl::StatusOr<VersionedValue> Get(const std::string& key);
  absl::Status Put(const std::string& key, const std::string& value,
                   std::optional<uint64_t> generation);

  const ValueStoreOptions values_;
  const std::string pool_;
};

// All chunk servers, as the first group's leader sees them. Fails like the client's reads.
absl::StatusOr<v1::ListServersResponse> ListServers(client::Client& client);

// The timeout of a call that makes so many moves: a good while, and what a slow network needs for
// each chunk.
absl::Duration MovesTimeout(size_t moves);

}  // namespace ballast::gateway
