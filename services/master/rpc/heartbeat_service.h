// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <memory>
#include <string>

#include "protos/chunkserver_control_service.grpc.pb.h"
#include "services/master/leader/member.h"

namespace ballast::master {

// The ChunkServerControl RPCs: hands every message to the leader on the master's executor and sends
// what comes back. One read and one write of a stream are under way at a time; a stream's next
// heartbeat is read when the last one is answered, so a flood of heartbeats waits in the network.
// Heartbeats without news may wait some milliseconds for others to be handed over together.
//
// Concurrency: methods on gRPC's threads.
// Ownership and lifetime: `member` outlives the service. Its executor must run until the gRPC server
// has shut down and end before the service; before that, the term's end closes all streams.
class HeartbeatService final : public v1::ChunkServerControl::CallbackService {
 public:
  HeartbeatService(Member& member, std::string cluster_id);
  ~HeartbeatService() override;

  grpc::ServerBidiReactor<v1::Heartbeat, v1::HeartbeatReply>* HeartbeatStream(
      grpc::CallbackServerContext* context) override;
  grpc::ServerUnaryReactor* SendHeartbeat(grpc::CallbackServerContext* context,
                                          const v1::Heartbeat* request,
                                          v1::HeartbeatReply* response) override;
  grpc::ServerUnaryReactor* FindStripe(grpc::CallbackServerContext* context,
                                       const v1::FindStripeRequest* request,
                                       v1::Stripe* response) override;

 private:
  class IdleBatch;
  class StreamReactor;

  Member& member_;
  const std::string cluster_id_;
  const std::unique_ptr<IdleBatch> idle_;
};

}  // namespace ballast::master
