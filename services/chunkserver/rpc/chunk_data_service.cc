// SPDX-License-Identifier: Apache-2.0
#include "services/chunkserver/rpc/chunk_data_service.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "common/base/status_macros.h"
#include "common/env/memory_budget.h"
#include "common/rpc/bulk/raw_block_codec.h"
#include "common/rpc/channel_pool.h"
#include "common/rpc/server/direct_call.h"
#include "common/rpc/server/grpc_server.h"
#include "common/rpc/status_bridge.h"
#include "common/types/cluster/shard_config.h"
#include "common/types/error.h"
#include "services/chunkserver/control/copies/chunk_copier.h"
#include "services/chunkserver/rpc/bulk_request.h"
#include "services/chunkserver/rpc/read_stream.h"
#include "services/chunkserver/rpc/write_stream.h"

namespace ballast::chunkserver {
namespace {

// Each holds some MiB, and needs a stream at its source.
constexpr size_t kRunningCopiesMax = 32;

// Calls that end before they begin.
template <typename Reactor>
class Refused final : public Reactor {
 public:
  explicit Refused(const absl::Status& status) { this->Finish(ToGrpc(status)); }
  void OnDone() override { delete this; }
};
using RefusedWrite = Refused<grpc::ServerReadReactor<grpc::ByteBuffer>>;
using RefusedRead = Refused<grpc::ServerWriteReactor<grpc::ByteBuffer>>;

absl::StatusOr<CopyOrder> OrderOf(const v1::CopyChunkRequest& request) {
  if (request.handle() == 0 || request.sources().empty() ||
      request.sources_size() > static_cast<int>(kReplicasMax) ||
      request.offset_bytes() % kBlockBytes != 0 || request.length_bytes() == 0 ||
      uint64_t{request.offset_bytes()} + request.length_bytes() > kChunkBytesMax) {
    return InvalidArgument("a copy needs a handle, 1 to 5 sources, and a block-aligned range");
  }
  CopyOrder order;
  for (const v1::ReplicaLocation& source : request.sources()) {
    RETURN_IF_ERROR(ValidateAddress(source.address()));
    order.sources.push_back(source);
  }
  order.handle = ChunkHandle(request.handle());
  order.length_bytes = request.length_bytes();
  order.source_handle = ChunkHandle(request.source_handle());
  order.source_offset_bytes = request.offset_bytes();
  if (request.has_crc32c()) {
    order.crc32c = Crc32c{request.crc32c()};
  }
  return order;
}

absl::Status StoreFromMemory(ChunkStore& store, const ChunkInMemory& chunk) {
  const absl::string_view data(chunk.data.get(), chunk.length_bytes);
  if (!data.empty() && data.size() <= store.packed_bytes_max()) {  // a writer would copy it
    return store
        .WritePacked(
            {{chunk.handle, data, chunk.crc32c, /*uses_reserve=*/false, chunk.rarely_read}})
        .front();
  }
  ASSIGN_OR_RETURN(const auto writer, store.StartWrite(chunk.handle, chunk.length_bytes));
  if (chunk.rarely_read) writer->KeepOutOfCache();
  ASSIGN_OR_RETURN(const VerifiedBlocks blocks, VerifiedBlocks::Verify({data}, chunk.blocks));
  RETURN_IF_ERROR(writer->Append(blocks));
  return writer->FinishNew(chunk.length_bytes, chunk.crc32c);
}

absl::Status StoreLinks(DataContext& context, const v1::LinkChunksRequest& request,
                        v1::LinkChunksResponse& response) {
  ASSIGN_OR_RETURN(const ServedStore* const served, context.directory.Find(request.server_id()));
  if (request.links().empty() || request.links_size() > static_cast<int>(kSmallChunksPerCallMax)) {
    return InvalidArgument(absl::StrCat("a call takes 1 to ", kSmallChunksPerCallMax, " links"));
  }
  std::vector<ChunkStore::NewLink> links;
  for (const v1::LinkChunksRequest::Link& link : request.links()) {
    links.push_back({ChunkHandle(link.handle()), ChunkHandle(link.source_handle()),
                     link.facts().length_bytes(), Crc32c{link.facts().crc32c()}});
  }
  for (const absl::Status& status : served->store->Link(links)) {
    SetOutcome(status, *response.add_outcomes());
  }
  return absl::OkStatus();
}

}  // namespace

absl::Status ChunkDataService::Enter(const grpc::CallbackServerContext& call, bool is_stream,
                                     DataContext::Caller caller) {
  RETURN_IF_ERROR(CheckClusterId(call, context_.options.cluster_id));
  return context_.Enter(caller, is_stream ? TimeLeft(call.raw_deadline()) : absl::ZeroDuration());
}

BulkHandler ChunkDataService::bulk_handler() {
  return [this](const auto& caller) { return ServeBulkRequest(context_, caller); };
}

grpc::ServerReadReactor<grpc::ByteBuffer>* ChunkDataService::WriteChunk(
    grpc::CallbackServerContext* call, grpc::ByteBuffer* response) {
  if (const absl::Status entered = Enter(*call, /*is_stream=*/true, DataContext::Caller::kClient);
      !entered.ok()) {
    return new RefusedWrite(entered);
  }
  return StartWriteStream(context_, call, response);
}

grpc::ServerUnaryReactor* ChunkDataService::ServeOnDisk(grpc::CallbackServerContext& call,
                                                        DiskWork work) {
  if (const absl::Status entered = Enter(call, /*is_stream=*/true, DataContext::Caller::kClient);
      !entered.ok()) {
    return FinishNow(&call, entered);
  }
  grpc::ServerUnaryReactor* reactor = call.DefaultReactor();
  context_.disk.Post([this, reactor, work = std::move(work)]() mutable {
    reactor->Finish(ToGrpc(work()));
    context_.Leave(DataContext::Caller::kClient);
  });
  return reactor;
}

bool ChunkDataService::ServeOwnOnDisk(DiskWork work, const WriteDone& done) {
  if (!context_.TryEnter(DataContext::Caller::kClient)) return false;
  context_.disk.Post([this, work = std::move(work), done]() mutable {
    done(work());
    context_.Leave(DataContext::Caller::kClient);
  });
  return true;
}

grpc::ServerUnaryReactor* ChunkDataService::WriteSmallChunks(
    grpc::CallbackServerContext* call, const v1::WriteSmallChunksRequest* request,
    v1::WriteSmallChunksResponse* response) {
  return ServeOnDisk(*call, [=, this] { return StoreSmallChunks(context_, *request, *response); });
}

bool ChunkDataService::WriteOwn(const v1::WriteSmallChunksRequest& request,
                                v1::WriteSmallChunksResponse& response, const WriteDone& done) {
  return ServeOwnOnDisk([&, this] { return StoreSmallChunks(context_, request, response); }, done);
}

grpc::ServerUnaryReactor* ChunkDataService::LinkChunks(grpc::CallbackServerContext* call,
                                                       const v1::LinkChunksRequest* request,
                                                       v1::LinkChunksResponse* response) {
  return ServeOnDisk(*call, [=, this] { return StoreLinks(context_, *request, *response); });
}

bool ChunkDataService::LinkOwn(const v1::LinkChunksRequest& request,
                               v1::LinkChunksResponse& response, const WriteDone& done) {
  return ServeOwnOnDisk([&, this] { return StoreLinks(context_, request, response); }, done);
}

bool ChunkDataService::WriteOwnChunk(ChunkStore& store, const ChunkInMemory& chunk,
                                     const WriteDone& done) {
  auto write = [this, &store, own = chunk, begin = RealClock().SteadyNow()]() mutable {
    const absl::Status status = StoreFromMemory(store, own);
    own.data.reset();
    if (status.ok()) context_.OnServed(ForegroundMonitor::Kind::kWrite, begin);
    return status;
  };
  return ServeOwnOnDisk(std::move(write), done);
}

bool ChunkDataService::LoadOwnChunk(ChunkStore& store, const ChunkRange& range,
                                    const WriteDone& done) {
  if (range.ahead) return ReadAhead(store, range, done);
  const auto load = [this, &store, range, begin = RealClock().SteadyNow()] {
    const absl::Status status = store.Load(range.handle, range.offset_bytes, range.length_bytes);
    if (status.ok()) context_.OnServed(ForegroundMonitor::Kind::kRead, begin);
    return status;
  };
  return ServeOwnOnDisk(load, done);
}

bool ChunkDataService::ReadAhead(ChunkStore& store, const ChunkRange& range,
                                 const WriteDone& done) {
  if (++context_.reads_ahead > context_.options.bulk_disk_slots / 2 ||
      !context_.TryEnter(DataContext::Caller::kOther)) {
    --context_.reads_ahead;
    return false;
  }
  context_.disk.Post([this, &store, range, done] {
    done(store.StartLoad(range.handle, range.offset_bytes, range.length_bytes).status());
    --context_.reads_ahead;
    context_.Leave(DataContext::Caller::kOther);
  });
  return true;
}

grpc::ServerWriteReactor<grpc::ByteBuffer>* ChunkDataService::ReadChunk(
    grpc::CallbackServerContext* call, const grpc::ByteBuffer* request) {
  v1::ReadChunkRequest parsed;
  if (!ParseMessage(*request, &parsed)) {
    return new RefusedRead(InvalidArgument("the request is not a ReadChunkRequest"));
  }
  if (const absl::Status entered = Enter(*call, /*is_stream=*/true, DataContext::CallerOf(parsed));
      !entered.ok()) {
    return new RefusedRead(entered);
  }
  return ReadStream::Start(context_, *call, parsed);
}

grpc::ServerUnaryReactor* ChunkDataService::CopyChunk(grpc::CallbackServerContext* call,
                                                      const v1::CopyChunkRequest* request,
                                                      v1::CopyChunkResponse* response) {
  grpc::ServerUnaryReactor* reactor = call->DefaultReactor();
  const auto begin = [&]() -> absl::Status {
    RETURN_IF_ERROR(CheckClusterId(*call, context_.options.cluster_id));
    ASSIGN_OR_RETURN(CopyOrder order, OrderOf(*request));
    ASSIGN_OR_RETURN(const ServedStore* const served,
                     context_.directory.Find(request->server_id()));
    if (served->copier == nullptr) {
      return absl::UnimplementedError("this server does not support copying");
    }
    if (served->copier->running() >= kRunningCopiesMax) {
      return MakeError(v1::REASON_COPY_FAILED, "too many concurrent copies; send the data instead");
    }
    RETURN_IF_ERROR(Enter(*call, /*is_stream=*/true, DataContext::Caller::kClient));
    served->copier->Copy(std::move(order), [this, reactor, response](const CopyResult& result) {
      response->set_crc32c(result.crc32c.value);
      reactor->Finish(ToGrpc(result.status));
      context_.Leave(DataContext::Caller::kClient);
    });
    return absl::OkStatus();
  };
  if (const absl::Status begun = begin(); !begun.ok()) {
    reactor->Finish(ToGrpc(begun));
  }
  return reactor;
}

grpc::ServerUnaryReactor* ChunkDataService::AskStore(grpc::CallbackServerContext& call,
                                                     const std::string& server_id,
                                                     StoreQuestion ask) {
  if (const absl::Status entered = Enter(call, /*is_stream=*/false, DataContext::Caller::kOther);
      !entered.ok()) {
    return FinishNow(&call, entered);
  }
  grpc::ServerUnaryReactor* reactor = call.DefaultReactor();
  const auto finish = [this, reactor](const absl::Status& status) {
    reactor->Finish(ToGrpc(status));
    context_.Leave(DataContext::Caller::kOther);
  };
  if (const auto served = context_.directory.FindOrOnly(server_id); served.ok()) {
    context_.disk.Post([finish, ask = std::move(ask), found = *served] { finish(ask(*found)); });
  } else {
    finish(served.status());
  }
  return reactor;
}

grpc::ServerUnaryReactor* ChunkDataService::StatChunk(grpc::CallbackServerContext* call,
                                                      const v1::StatChunkRequest* request,
                                                      v1::StatChunkResponse* response) {
  return AskStore(*call, request->server_id(), [=](const ServedStore& served) -> absl::Status {
    const ChunkHandle handle(request->handle());
    ASSIGN_OR_RETURN(const ReplicaFacts facts, request->verify() ? served.store->Verify(handle)
                                                                 : served.store->LookFor(handle));
    if (facts.state == ReplicaState::kCorrupt) return ChunkDamagedError(handle);
    response->set_length_bytes(facts.length_bytes);
    response->set_crc32c(facts.crc32c.value);
    response->set_verified(facts.state == ReplicaState::kVerified);
    return absl::OkStatus();
  });
}

grpc::ServerUnaryReactor* ChunkDataService::GetServerStatus(
    grpc::CallbackServerContext* call, const v1::GetServerStatusRequest* request,
    v1::GetServerStatusResponse* response) {
  // The file system is asked for its space, and a disk that hangs must not take gRPC's few threads
  // along, which carry the heartbeats, too.
  return AskStore(*call, request->server_id(), [response](const ServedStore& served) {
    const StoreUsage usage = served.store->Usage();
    response->set_server_id(served.server_id);
    response->set_boot_epoch(served.boot_epoch);
    response->set_loading(!served.store->serving());
    response->set_chunk_count(usage.chunk_count);
    response->set_capacity_bytes(usage.capacity_bytes);
    response->set_used_bytes(usage.used_bytes);
    response->set_corrupt_count(usage.corrupt_count);
    response->set_resident_bytes(ProcessResidentBytes());
    return absl::OkStatus();
  });
}

}  // namespace ballast::chunkserver
