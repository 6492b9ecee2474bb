// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>

#include "client/chunk/chunk_transport.h"
#include "client/object/stream_memory.h"
#include "client/public/options.h"
#include "protos/master_service.pb.h"

namespace ballast::client {

// How a Get cuts its range into pieces, and how many it reads at once.
struct ReadShape {
  uint64_t piece_bytes = 0;  // whole blocks
  uint64_t in_flight = 1;
};

// For `range_bytes` of an object and an ordered sink, judged by the chunks that `object` lists. `memory` gets
// what a wider shape than that of the options needs (ClientOptions::widen_pieces).
ReadShape ChooseOrderedShape(const ClientOptions& options, ChunkTransport& transport,
                             const v1::GetObjectResponse& object, uint64_t range_bytes,
                             StreamMemory& memory);

}  // namespace ballast::client
