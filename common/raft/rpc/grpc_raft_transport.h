// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "common/env/executor.h"
#include "common/raft/transport.h"
#include "common/types/ids.h"

namespace grpc {
class Service;
}

namespace ballast {

struct GrpcRaftTransportOptions {
  std::string cluster_id;
  GroupId group;
  NodeId self;
  std::map<NodeId, std::string> peers;  // the other members' "host:port", until SetRoutes
  size_t queue_messages_max = 4096;     // waiting for one peer; then the oldest are dropped
  uint64_t queue_bytes_max = uint64_t{64} << 20;
  absl::Duration backoff_min = absl::Milliseconds(20);  // pause after a broken stream, doubled
  absl::Duration backoff_max = absl::Seconds(1);        // up to this
};

// RaftTransport over protos/internal/raft_service.proto: one ordered stream per (sender, receiver), on
// connections of their own. When a stream breaks, everything that waited for it is discarded, and
// so is what a newer stream of the same sender has overtaken.
//
// Concurrency: Send, SetReceiver and SetRoutes on `executor`; the receiver is called there. Construct and
// destroy on another thread.
// Lifetime: register service() with a server before it starts; shut the server down, then destroy
// the transport, then the executor. Receiving stops when the log that set the receiver is gone.
// Failure: a message of another cluster, group or receiver, of an unknown sender without an address,
// or one that does not fit its checksum, ends its stream and is logged.
class GrpcRaftTransport final : public RaftTransport {
 public:
  GrpcRaftTransport(GrpcRaftTransportOptions options, Executor& executor);
  ~GrpcRaftTransport() override;

  grpc::Service* service();

  void Send(NodeId to, std::string envelope) override;
  void SetReceiver(Receiver receiver) override;
  void SetRoutes(const RaftRoutes& routes) override;
  bool IsDisconnected(NodeId peer) const override;
  // Sends to `peer` at this address, until its messages or the routes name another.
  void Introduce(NodeId peer, const std::string& address) { announced_[peer] = address; }

 private:
  class Link;
  class Service;

  // A message said where its sender is.
  void OnSenderAddress(NodeId from, const std::string& address, uint64_t version);
  // Ends the link without waiting for gRPC.
  void Retire(NodeId peer);

  const GrpcRaftTransportOptions options_;
  Executor& executor_;
  RaftRoutes routes_;
  std::map<NodeId, std::string> announced_;        // by senders; these override routes_.peers
  std::map<NodeId, std::shared_ptr<Link>> links_;  // made by the first message
  std::vector<std::shared_ptr<Link>> retired_;     // until their streams have ended
  std::unique_ptr<Service> service_;
};

}  // namespace ballast
