// SPDX-License-Identifier: Apache-2.0
#include "client/chunk/small_writes.h"

#include <grpcpp/client_context.h>
#include <grpcpp/generic/generic_stub.h>
#include <grpcpp/impl/codegen/proto_utils.h>

#include <algorithm>
#include <system_error>

#include "absl/strings/str_cat.h"
#include "client/chunk/chunk_route.h"
#include "client/outcome.h"
#include "common/env/clock.h"
#include "common/env/semaphore.h"
#include "common/rpc/channel_pool.h"
#include "common/rpc/grpc_process.h"
#include "common/rpc/peers/peer_watch.h"
#include "common/rpc/status_bridge.h"

namespace ballast::client {
namespace {

constexpr char kSmallChunksMethod[] = "/ballast.v1.ChunkData/WriteSmallChunks";
constexpr absl::Duration kUnsupportedMemory = absl::Minutes(1);  // it may restart and pack chunks

}  // namespace

// Shared, because its caller may leave while a call is in flight.
struct SmallWrites::Pending {
  ChunkHandle handle;
  Crc32c crc32c;
  absl::string_view data;  // valid while a part is queued
  // These two are guarded by mu_.
  std::vector<absl::Status> outcomes;
  size_t missing = 0;
  Semaphore woken;
};

struct SmallWrites::Call {
  using Stub =
      grpc::TemplatedGenericStub<v1::WriteSmallChunksRequest, v1::WriteSmallChunksResponse>;

  LaneKey key;
  std::vector<Part> parts;
  v1::WriteSmallChunksRequest request;
  v1::WriteSmallChunksResponse response;
  grpc::Status status;
  BulkChannelPool::Lease lease;
  std::unique_ptr<grpc::ClientContext> context;
};

SmallWrites::SmallWrites(const ChunkIoOptions& options, BulkChannelPool& channels)
    : options_(options), channels_(channels) {}

SmallWrites::~SmallWrites() {
  {
    absl::MutexLock lock(&mu_);
    stopping_ = true;
    for (Call* const call : in_flight_) call->context->TryCancel();
    const auto idle = [this]() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_) {
      return std::ranges::none_of(lanes_, [](const auto& lane) { return lane.second.busy; });
    };
    mu_.Await(absl::Condition(&idle));
  }
  if (responses_ == nullptr) return;
  responses_->Shutdown();
  receiver_.join();
}

SmallWrites::Result SmallWrites::Write(const ChunkWriteRequest& request, absl::string_view data,
                                       Crc32c crc32c, absl::Span<const std::string> watched) {
  const auto write = std::make_shared<Pending>();
  write->handle = request.handle;
  write->crc32c = crc32c;
  write->data = data;
  write->outcomes.resize(request.chain.size(), absl::DeadlineExceededError(""));
  std::vector<std::unique_ptr<Call>> calls;
  {
    absl::MutexLock lock(&mu_);
    if (responses_ == nullptr) {
      PrepareGrpcProcess();
      responses_ = std::make_unique<grpc::CompletionQueue>();
      try {
        receiver_ = std::thread([this] { Receive(); });
      } catch (const std::system_error&) {  // out of threads: the caller writes a stream
        responses_.reset();
        return {std::vector(request.chain.size(), absl::UnimplementedError("")), std::nullopt};
      }
    }
    for (size_t i = 0; i < request.chain.size(); ++i) {
      const LaneKey key(request.chain[i].address(), request.chain[i].server_id());
      Lane& lane = lanes_[key];
      if (RealClock().SteadyNow() < lane.unsupported_until) {
        write->outcomes[i] = absl::UnimplementedError("");
        continue;
      }
      ++write->missing;
      lane.queue.push_back({write, i});
      if (!lane.busy) calls.push_back(TakeCall(key));
    }
    if (write->missing == 0) return {std::move(write->outcomes), std::nullopt};
  }
  for (std::unique_ptr<Call>& call : calls) Start(std::move(call));

  Result result;
  const absl::Duration timeout = std::min(request.timeout, options_.stall_timeout);
  {
    const auto noting = [&write](std::optional<size_t>& server) {
      return [&write, &server](size_t position) {
        server = position;
        write->woken.Post();
      };
    };
    const PeerWatch watch(watched, noting(result.silent), noting(result.stalled));
    write->woken.WaitFor(timeout);
  }
  absl::MutexLock lock(&mu_);
  result.outcomes = write->outcomes;
  if (write->missing == 0) return {std::move(result.outcomes), std::nullopt};
  for (size_t i = 0; i < request.chain.size(); ++i) {
    const auto lane = lanes_.find({request.chain[i].address(), request.chain[i].server_id()});
    if (lane != lanes_.end()) {
      std::erase_if(lane->second.queue, [&](const Part& part) { return part.write == write; });
    }
    if (absl::IsDeadlineExceeded(result.outcomes[i])) {
      result.outcomes[i] = absl::DeadlineExceededError(
          absl::StrCat("no progress for ", absl::FormatDuration(timeout)));
    }
  }
  return result;
}

std::unique_ptr<SmallWrites::Call> SmallWrites::TakeCall(const LaneKey& key) {
  Lane& lane = lanes_[key];
  lane.busy = !lane.queue.empty();
  if (!lane.busy) {
    if (RealClock().SteadyNow() >= lane.unsupported_until) lanes_.erase(key);
    return nullptr;
  }
  auto call = std::make_unique<Call>();
  call->key = key;
  call->request.set_server_id(key.second);
  uint64_t bytes = 0;
  while (!lane.queue.empty() && call->parts.size() < kSmallChunksPerCallMax) {
    const Pending& write = *lane.queue.front().write;
    bytes += write.data.size();
    if (bytes > kBulkPayloadBytesMax) break;
    v1::WriteSmallChunksRequest::Chunk& chunk = *call->request.add_chunks();
    chunk.set_handle(write.handle.value());
    chunk.set_crc32c(write.crc32c.value);
    chunk.set_data(write.data.data(), write.data.size());
    call->parts.push_back(std::move(lane.queue.front()));
    lane.queue.pop_front();
  }
  return call;
}

void SmallWrites::Start(std::unique_ptr<Call> call) {
  Call* const started = call.release();
  const auto done = [this, started](const absl::Status& status) {
    Finish(std::unique_ptr<Call>(started), status);
  };
  if (options_.own_servers == nullptr ||
      !options_.own_servers->WriteOwn(started->request, started->response, done)) {
    Send(std::unique_ptr<Call>(started), /*new_connection=*/false);
  }
}

void SmallWrites::Send(std::unique_ptr<Call> call, bool new_connection) {
  call->context = std::make_unique<grpc::ClientContext>();
  PrepareContext(*call->context, options_.cluster_id, options_.stall_timeout);
  call->lease =
      new_connection ? channels_.TakeNew(call->key.first) : channels_.Take(call->key.first);
  {
    absl::MutexLock lock(&mu_);
    in_flight_.insert(call.get());
    if (stopping_) call->context->TryCancel();
  }
  Call& sent = *call.release();  // the receiver takes it over
  const auto reader = Call::Stub(sent.lease.channel())
                          .PrepareUnaryCall(sent.context.get(), kSmallChunksMethod, sent.request,
                                            responses_.get())
                          .release();  // it lives in the call's arena
  reader->StartCall();
  reader->Finish(&sent.response, &sent.status, &sent);
}

void SmallWrites::Receive() {
  void* tag = nullptr;
  bool ok = false;
  while (responses_->Next(&tag, &ok)) OnResponse(std::unique_ptr<Call>(static_cast<Call*>(tag)));
}

void SmallWrites::OnResponse(std::unique_ptr<Call> call) {
  {
    absl::MutexLock lock(&mu_);
    in_flight_.erase(call.get());
  }
  const absl::Status status = FromGrpc(call->status);
  // An idle connection may have died unnoticed. If the chunks did arrive, they now fail with CHUNK_EXISTS.
  if (IsConnectionLoss(status) && call->lease.reused()) {
    return Send(std::move(call), /*new_connection=*/true);
  }
  if (status.ok() || absl::IsUnimplemented(status)) call->lease.KeepForReuse();
  call->context.reset();
  call->lease = {};
  Finish(std::move(call), status);
}

void SmallWrites::Finish(std::unique_ptr<Call> call, absl::Status status) {
  if (status.ok() && call->response.outcomes_size() != call->request.chunks_size()) {
    status = absl::InternalError("malformed response from the chunk server");
  }
  std::vector<Pending*> complete;
  std::unique_ptr<Call> next;
  {
    absl::MutexLock lock(&mu_);
    if (absl::IsUnimplemented(status)) {
      lanes_[call->key].unsupported_until = RealClock().SteadyNow() + kUnsupportedMemory;
    }
    int index = 0;
    for (const auto& [write, position] : call->parts) {
      write->outcomes[position] = status.ok() ? StatusOf(call->response.outcomes(index++)) : status;
      if (--write->missing == 0) complete.push_back(write.get());
    }
    next = TakeCall(call->key);
  }
  if (next != nullptr) Start(std::move(next));
  for (Pending* const write : complete) write->woken.Post();
}

}  // namespace ballast::client
