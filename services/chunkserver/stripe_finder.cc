// SPDX-License-Identifier: Apache-2.0
#include "services/chunkserver/stripe_finder.h"

#include <utility>

#include "common/types/stripe.h"
#include "common/types/view_handle.h"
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
  std::vector<std::string> other_leaders;
  StripeFinder::Done done;
};

}  // namespace

StripeFinder::StripeFinder(std::string cluster_id, std::shared_ptr<PostGate> gate,
                           std::function<std::string(ShardId)> leader_of)
    : StripeFinder(std::move(cluster_id), std::move(gate),
                   LeadersFor([leader_of = std::move(leader_of)](ShardId shard) {
                     return std::vector<std::string>{leader_of(shard)};
                   })) {}

StripeFinder::StripeFinder(std::string cluster_id, std::shared_ptr<PostGate> gate,
                           LeadersFor leaders_for)
    : cluster_id_(std::move(cluster_id)),
      gate_(std::move(gate)),
      leaders_for_(std::move(leaders_for)) {}

void StripeFinder::Find(ChunkHandle chunk, Done done) {
  gate_->Post([this, chunk, done = std::move(done)]() mutable {
    Ask(chunk, leaders_for_(chunk.shard()), std::move(done));
  });
}

void StripeFinder::Ask(ChunkHandle chunk, std::vector<std::string> leaders, Done done) {
  if (leaders.empty() || leaders.front().empty()) return done(std::nullopt);
  const auto call = std::make_shared<FindStripeCall>();
  call->stub = v1::ChunkServerControl::NewStub(channels_.Get(leaders.front()));
  call->request.set_handle(StoredOf(chunk).value());
  call->request.set_for_view(IsView(chunk));
  leaders.erase(leaders.begin());
  call->other_leaders = std::move(leaders);
  call->done = std::move(done);
  PrepareContext(call->context, cluster_id_, kFindStripeTimeout);
  call->stub->async()->FindStripe(
      &call->context, &call->request, &call->response,
      [this, chunk, call](const grpc::Status& status) {
        Done respond = std::exchange(call->done, nullptr);
        if (!status.ok() && status.error_code() != grpc::StatusCode::NOT_FOUND) {
          return Ask(chunk, std::move(call->other_leaders), std::move(respond));
        }
        const bool found = status.ok() && ValidateStripe(call->response).ok();
        respond(found ? std::optional(std::move(call->response)) : std::nullopt);
      });
}

}  // namespace ballast::chunkserver
