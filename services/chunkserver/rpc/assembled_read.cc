// SPDX-License-Identifier: Apache-2.0
#include "services/chunkserver/rpc/assembled_read.h"

#include <optional>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "common/types/chunks/stripe.h"
#include "common/types/chunks/view_handle.h"
#include "common/types/error.h"
#include "protos/chunkserver_control_service.grpc.pb.h"

namespace ballast::chunkserver {
namespace {

// So that a silent server is left before the reader leaves this one.
constexpr absl::Duration kFragmentTimeout = absl::Seconds(2);

void PreferOwnReplicas(const std::string& server_id, v1::Stripe& stripe) {
  for (v1::Stripe::Fragment& fragment : *stripe.mutable_fragments()) {
    for (int i = 1; i < fragment.replicas_size(); ++i) {
      if (fragment.replicas(i).server_id() == server_id) {
        fragment.mutable_replicas()->SwapElements(0, i);
      }
    }
  }
}

}  // namespace

bool AssembledRead::ServesView(const ServedStore& served, const v1::ReadChunkRequest& request) {
  return served.stripes != nullptr && IsView(ChunkHandle(request.handle()));
}

void AssembledRead::Open(DataContext& context, const ServedStore& served,
                         const v1::ReadChunkRequest& request, Opened opened) {
  const ChunkHandle handle(request.handle());
  const StripeAssembler::Options options{request.traffic(), kFragmentTimeout};
  served.stripes->Find(handle, [&context, &served, handle, options, opened = std::move(opened)](
                                   std::optional<v1::Stripe> stripe) mutable {
    if (!stripe.has_value()) {
      return opened(MakeError(v1::REASON_CHUNK_NOT_FOUND,
                              absl::StrCat("chunk ", handle.ToString(), " is not on this server")));
    }
    if (!IsView(handle)) stripe->clear_content();
    PreferOwnReplicas(served.server_id, *stripe);
    opened(std::make_unique<AssembledRead>(
        context, std::make_shared<ContentReader>(*served.copier, *std::move(stripe), options)));
  });
}

void AssembledRead::Read(uint64_t offset, uint64_t bytes, char* out, ContentReader::Done done) {
  context_.assembly_queue.Run(
      reader_->MemoryBytes(bytes),
      [this, reader = reader_, offset, bytes, out,
       done = std::move(done)](std::unique_ptr<AssemblyQueue::Turn> turn) mutable {
        reader->Read(offset, bytes, out,
                     [this, turn = std::move(turn),
                      done = std::move(done)](const absl::Status& status) mutable {
                       turn.reset();
                       StripeAssembler& stored = reader_->assembler();
                       if (stored.kept_bytes() > 0 && kept_memory_ == nullptr) {
                         kept_memory_ = context_.bulk_memory.packing.TryTake(stored.kept_bytes());
                         if (kept_memory_ == nullptr) stored.DropKept();
                       }
                       done(status);
                     });
      });
}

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
