// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "common/rpc/channel_pool.h"
#include "common/types/chunks/blocks.h"
#include "common/types/error.h"
#include "common/types/ids.h"
#include "protos/chunkserver_data_service.pb.h"
#include "protos/common.pb.h"
#include "services/chunkserver/control/copies/content_reader.h"
#include "services/chunkserver/control/post_gate.h"
#include "services/chunkserver/rpc/data_context.h"

namespace ballast::chunkserver {

// A client's read of what this server does not store: a view, an erasure-coded chunk or a member of a bundle.
// Nothing blocks, and callbacks run on other threads. It must be destroyed after its last callback has begun, and
// before its request leaves the DataContext.
class AssembledRead {
 public:
  using Opened = absl::AnyInvocable<void(absl::StatusOr<std::unique_ptr<AssembledRead>>)>;

  static bool ServesView(const ServedStore& served, const v1::ReadChunkRequest& request);

  // Requires: served.stripes.
  //   NOT_FOUND / CHUNK_NOT_FOUND   no master describes the chunk
  static void Open(DataContext& context, const ServedStore& served,
                   const v1::ReadChunkRequest& request, Opened opened);

  AssembledRead(DataContext& context, std::shared_ptr<ContentReader> reader)
      : context_(context), reader_(std::move(reader)) {}

  uint64_t length_bytes() const { return reader_->length_bytes(); }
  // As ContentReader::Read, once the AssemblyQueue admits it.
  void Read(uint64_t offset, uint64_t bytes, char* out, ContentReader::Done done);

 private:
  DataContext& context_;
  const std::shared_ptr<ContentReader> reader_;
  std::unique_ptr<RequestMemory::Grant> kept_memory_;  // what reader_ keeps between reads
};

// Blocks of a chunk; first < end.
struct BlockRange {
  uint64_t first = 0;
  uint64_t end = 0;
};

// The blocks that hold the requested range of a chunk of `length` bytes.
//   OUT_OF_RANGE / OUT_OF_RANGE   the offset is at or past the end
inline absl::StatusOr<BlockRange> BlocksToRead(const v1::ReadChunkRequest& request,
                                               uint64_t length) {
  const uint64_t begin = request.offset_bytes();
  if (begin >= length) {
    return MakeError(v1::REASON_OUT_OF_RANGE,
                     absl::StrCat("offset ", begin, " of a chunk of ", length, " bytes"));
  }
  const uint64_t wanted = request.length_bytes() == 0 ? length : request.length_bytes();
  return BlockRange{begin / kBlockBytes, BlockCount(begin + std::min(wanted, length - begin))};
}

// Asks the masters for the fragments of a chunk, on behalf of a reader that has no codec.
// Thread-safe. Every `done` must have run before the gate is closed or this is destroyed.
class StripeFinder {
 public:
  using Done = absl::AnyInvocable<void(std::optional<v1::Stripe>)>;

  // `leader_of` runs behind `gate`, and returns an address or nothing.
  StripeFinder(std::string cluster_id, std::shared_ptr<PostGate> gate,
               std::function<std::string(ShardId)> leader_of);
  // The leaders are asked in turn until one knows the chunk's shard.
  using LeadersFor = std::function<std::vector<std::string>(ShardId)>;
  StripeFinder(std::string cluster_id, std::shared_ptr<PostGate> gate, LeadersFor leaders_for);

  // Until this is called the cluster has no stripes, and a missing chunk costs no call to a master.
  void Enable() { enabled_ = true; }
  bool enabled() const { return enabled_; }

  // `done` runs once, on another thread, with a valid stripe or nothing. `chunk` may be a view.
  void Find(ChunkHandle chunk, Done done);

 private:
  void Ask(ChunkHandle chunk, std::vector<std::string> leaders, Done done);

  const std::string cluster_id_;
  const std::shared_ptr<PostGate> gate_;
  const LeadersFor leaders_for_;
  ChannelPool channels_;
  std::atomic<bool> enabled_{false};
};

}  // namespace ballast::chunkserver
