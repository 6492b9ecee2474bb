// SPDX-License-Identifier: Apache-2.0
#include "client/chunk/chunk_io.h"

#include <grpcpp/client_context.h>

#include <utility>

#include "client/chunk/transport_selector.h"
#include "common/base/status_macros.h"
#include "common/rpc/channel_pool.h"
#include "common/rpc/status_bridge.h"
#include "protos/chunkserver_data_service.grpc.pb.h"

namespace ballast::client {

struct ChunkIo::Impl {
  explicit Impl(ChunkIoOptions options) : transport(std::move(options)) {}

  TransportSelector transport;
  ChannelPool control;  // calls without bulk
};

ChunkIo::ChunkIo(ChunkIoOptions options) : impl_(std::make_unique<Impl>(std::move(options))) {}

ChunkIo::~ChunkIo() = default;

absl::StatusOr<ChunkWriteResult> ChunkIo::WriteChunk(const ChunkWriteRequest& request,
                                                     ChunkSource source) {
  return impl_->transport.WriteChunk(request, source);
}

absl::StatusOr<std::unique_ptr<ChunkUpload>> ChunkIo::OpenWrite(const ChunkWriteRequest& request) {
  return impl_->transport.OpenWrite(request);
}

absl::StatusOr<ChunkWriteResult> ChunkIo::CopyChunk(const ChunkWriteRequest& request,
                                                    const v1::CopyChunkRequest& from) {
  return impl_->transport.CopyChunk(request, from);
}

std::vector<absl::StatusOr<v1::LinkChunksResponse>> ChunkIo::LinkChunks(
    absl::Span<const LinkCall> calls) {
  return impl_->transport.LinkChunks(calls);
}

ChunkReadResult ChunkIo::ReadChunk(const ChunkReadRequest& request, ChunkSink sink) {
  return impl_->transport.ReadChunk(request, sink);
}

bool ChunkIo::IsLocal(const v1::ReplicaLocation& server) {
  return impl_->transport.IsLocal(server);
}

absl::StatusOr<v1::StatChunkResponse> ChunkIo::StatChunk(const v1::ReplicaLocation& replica,
                                                         ChunkHandle handle, bool verify,
                                                         absl::Duration timeout) {
  grpc::ClientContext context;
  PrepareContext(context, impl_->transport.options().cluster_id, timeout);
  v1::StatChunkRequest request;
  request.set_handle(handle.value());
  request.set_server_id(replica.server_id());
  request.set_verify(verify);
  v1::StatChunkResponse response;
  RETURN_IF_ERROR(FromGrpc(v1::ChunkData::NewStub(impl_->control.Get(replica.address()))
                               ->StatChunk(&context, request, &response)));
  return response;
}

absl::StatusOr<v1::GetServerStatusResponse> ChunkIo::ServerStatus(const std::string& address,
                                                                  absl::Duration timeout) {
  grpc::ClientContext context;
  PrepareContext(context, impl_->transport.options().cluster_id, timeout);
  v1::GetServerStatusResponse response;
  RETURN_IF_ERROR(
      FromGrpc(v1::ChunkData::NewStub(impl_->control.Get(address))
                   ->GetServerStatus(&context, v1::GetServerStatusRequest(), &response)));
  return response;
}

}  // namespace ballast::client
