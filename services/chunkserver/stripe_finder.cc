// SPDX-License-Identifier: Apache-2.0
#include "services/chunkserver/stripe_finder.h"

#include <utility>

#include "common/types/stripe.h"
#include "protos/chunkserver_control_service.grpc.pb.h"

namespace ballast::chunkserver {
namespace {

// Readers give a server three seconds for its first data.
constexpr absl::Duration kFindStripeTimeout = absl::Seconds(1);

struct FindStripeCall {
  std::unique_ptr<v1::ChunkServerControl::Stub> stub;
  grpc::ClientContext context;
  v1::FindStripeRequest request;
  v1::Stripe response;
  StripeFinder::Done done;
};

}  // namespace

StripeFinder::StripeFinder(std::string cluster_id, std::shared_ptr<PostGate> gate,
                           std::function<std::string(ShardId)> leader_of)
    : cluster_id_(std::move(cluster_id)),
      gate_(std::move(gate)),
      leader_of_(std::move(leader_of)) {}

void StripeFinder::Find(ChunkHandle chunk, Done done) {
  gate_->Post([this, chunk, done = std::move(done)]() mutable {
    const std::string leader = leader_of_(chunk.shard());
    if (leader.empty()) return done(std::nullopt);
    const auto call = std::make_shared<FindStripeCall>();
    call->stub = v1::ChunkServerControl::NewStub(channels_.Get(leader));
    call->request.set_handle(chunk.value());
    call->done = std::move(done);
    PrepareContext(call->context, cluster_id_, kFindStripeTimeout);
    call->stub->async()->FindStripe(
        &call->context, &call->request, &call->response, [call](const grpc::Status& status) {
          const bool found = status.ok() && ValidateStripe(call->response).ok();
          std::exchange(call->done,
                        nullptr)(found ? std::optional(std::move(call->response)) : std::nullopt);
        });
  });
}

}  // namespace ballast::chunkserver
