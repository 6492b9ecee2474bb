// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <atomic>
#include <cstdint>
#include <vector>

#include "client/chunk/chunk_io.h"
#include "client/chunk/chunk_transport.h"
#include "client/object/chunk_pages.h"
#include "client/object/transfer_memory.h"
#include "client/public/options.h"
#include "protos/master_service.pb.h"

namespace ballast::client {

// The ranges of fragments that a Get will read soon. A Get reads one fragment after the other, and would
// otherwise keep only one disk of a stripe busy.
//
// Concurrency: thread-safe; nothing blocks. `pages` outlives it.
class ReadAhead {
 public:
  // Two stripes of the S3 endpoint.
  static constexpr uint64_t kWindowBytes = MiB(16);

  // The Get ends at this offset of the object.
  ReadAhead(const ChunkPages& pages, uint64_t end) : pages_(pages), end_(end) {}

  // The Get has reached this offset.
  void MoveTo(uint64_t offset) { position_ = offset; }
  // What the window from there on needs, except what earlier calls have returned.
  std::vector<UpcomingRead> Take();

 private:
  const ChunkPages& pages_;
  const uint64_t end_;
  std::atomic<uint64_t> position_{0};
  std::atomic<uint64_t> taken_{0};  // the end of the last window
};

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
