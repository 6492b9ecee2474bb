// SPDX-License-Identifier: Apache-2.0
#include "client/chunk/network_transport.h"

#include <string>
#include <utility>
#include <vector>

#include "common/base/status_macros.h"

namespace ballast::client {

NetworkTransport::NetworkTransport(const ChunkIoOptions& options, BulkChannelPool& channels,
                                   std::shared_ptr<BufferPool> buffers)
    : uses_bulk_(options.bulk_transport),
      own_servers_(options.own_servers),
      bulk_(options),
      grpc_(options, channels, std::move(buffers)) {}

absl::Status NetworkTransport::AcquireConnections(ChunkWriteRequest& request) {
  if (request.group == nullptr) request.group = std::make_shared<WriteGroup>();
  if (request.group->connections != nullptr) return absl::OkStatus();
  const v1::ReplicaLocation& first = request.chain.front();
  std::vector<std::string> addresses = {first.address()};
  for (const v1::ReplicaLocation& server : request.group->servers) {
    const bool in_process = own_servers_ != nullptr && own_servers_->MayHost(server.server_id());
    if (!in_process && server.server_id() != first.server_id())
      addresses.push_back(server.address());
  }
  ASSIGN_OR_RETURN(
      request.group->connections,
      writes_.For(request.length_hint_bytes).Acquire(std::move(addresses), request.timeout));
  return absl::OkStatus();
}

absl::StatusOr<std::unique_ptr<ChunkUpload>> NetworkTransport::OpenWrite(
    const ChunkWriteRequest& request) {
  if (!uses_bulk_) return grpc_.OpenWrite(request);
  ChunkWriteRequest admitted =
      request;  // the upload keeps a copy until it has returned its connection
  RETURN_IF_ERROR(AcquireConnections(admitted));
  if (PrefersBulk(admitted) && admitted.chain.size() == 1) {
    ASSIGN_OR_RETURN(std::unique_ptr<ChunkUpload> upload, bulk_.OpenWrite(admitted));
    if (upload != nullptr) return upload;
  }
  return grpc_.OpenWrite(admitted);
}

absl::StatusOr<ChunkRoute::ReadEnd> NetworkTransport::ContinueRead(const ChunkReadRequest& request,
                                                                   RangeReceiver& receiver,
                                                                   ChunkSink sink) {
  std::shared_ptr<void> slot;
  if (uses_bulk_) {
    ASSIGN_OR_RETURN(
        slot,
        reads_.For(request.length_bytes).Acquire({request.replica.address()}, request.timeout));
  }
  if (uses_bulk_ && request.stored_only) {
    ASSIGN_OR_RETURN(const bool complete, bulk_.Read(request, receiver, sink));
    if (complete) return ReadEnd::kComplete;
  }
  RETURN_IF_ERROR(grpc_.Read(request, receiver, sink));
  return ReadEnd::kComplete;
}

}  // namespace ballast::client
