// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <grpcpp/server_context.h>
#include <grpcpp/support/byte_buffer.h>
#include <grpcpp/support/server_callback.h>

#include "services/chunkserver/rpc/data_context.h"

namespace ballast::chunkserver {

// One WriteChunk call: verifies what arrives, passes it on and stores it at the same time.
//
// Guarantees: all or nothing. The chunk becomes visible here only after the rest of the chain has
// answered that it is durable there; on any failure, cancellation included, what was stored here is
// removed before the caller is answered. A message is not received before those but kHeldMax before
// it are both stored here and passed on: that is the back-pressure, and the bound on memory.
// Concurrency: gRPC's reactions only note what happened; verification and disk work run on the disk
// pool, one piece at a time. Lifetime: keeps itself alive until the call is done and its last piece
// of work has ended.
//
// Takes the call over; DataContext::TryEnter has succeeded for it.
grpc::ServerReadReactor<grpc::ByteBuffer>* StartWriteStream(DataContext& context,
                                                            grpc::CallbackServerContext* call,
                                                            grpc::ByteBuffer* response);

}  // namespace ballast::chunkserver
