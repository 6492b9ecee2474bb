// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "client/chunk/chunk_io.h"
#include "client/chunk/range_receiver.h"
#include "protos/chunkserver_data_service.pb.h"

// The messages that gRPC and the bulk transport share.

namespace ballast::client {

inline v1::WriteChunkHeader WriteHeaderOf(const ChunkWriteRequest& request) {
  v1::WriteChunkHeader header;
  header.set_handle(request.handle.value());
  header.set_server_id(request.chain.front().server_id());
  header.mutable_forward()->Assign(request.chain.begin() + 1, request.chain.end());
  header.set_length_hint_bytes(static_cast<uint32_t>(request.length_hint_bytes));
  return header;
}

// Asks for what `receiver` still lacks.
inline v1::ReadChunkRequest RemainingReadOf(const ChunkReadRequest& request,
                                            const RangeReceiver& receiver) {
  const uint64_t delivered = receiver.delivered_bytes();
  v1::ReadChunkRequest message;
  message.set_handle(request.handle.value());
  message.set_server_id(request.replica.server_id());
  message.set_offset_bytes(request.offset_bytes + delivered);
  message.set_length_bytes(request.length_bytes == 0 ? 0 : request.length_bytes - delivered);
  message.set_stored_only(request.stored_only);
  return message;
}

}  // namespace ballast::client
