// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <algorithm>
#include <cstdint>
#include <vector>

#include "common/base/check.h"
#include "common/types/ids.h"
#include "services/master/fleet/replica_status.h"

namespace ballast::master {

// What one server has to do with copies now.
struct CopyLoad {
  uint32_t incoming = 0;  // copies to it
  uint32_t outgoing = 0;  // copies that it sends
  uint64_t incoming_bytes = 0;
};

// What one server may have under way.
struct CopySlots {
  uint32_t incoming_max = 16;                         // copies to it
  uint32_t outgoing_max = 16;                         // copies from it
  uint64_t incoming_bytes_max = uint64_t{128} << 20;  // to it; one copy may always go

  // The rebuilds of a bundle's pieces are small and wait for several disks each, so more of them run at once.
  CopySlots For(const ChunkStatus& chunk) const {
    const uint32_t factor = chunk.bundled() && chunk.rebuildable() ? 2 : 1;
    return {incoming_max * factor, outgoing_max * factor, incoming_bytes_max};
  }
  bool MayReceive(const CopyLoad& load, uint64_t bytes) const {
    return load.incoming < incoming_max &&
           (load.incoming == 0 || load.incoming_bytes + bytes <= incoming_bytes_max);
  }
  bool MaySend(const CopyLoad& load) const { return load.outgoing < outgoing_max; }
};

// The copies of one budget that are under way, by server. Concurrency: none.
class CopyLoads {
 public:
  const CopyLoad& Of(ServerIndex server) const {
    static constexpr CopyLoad kNone;
    return server.value() < by_server_.size() ? by_server_[server.value()] : kNone;
  }
  void Begin(ServerIndex target, ServerIndex source, uint64_t bytes) {
    by_server_.resize(
        std::max<size_t>({by_server_.size(), target.value() + 1, source.value() + 1}));
    ++by_server_[target.value()].incoming;
    by_server_[target.value()].incoming_bytes += bytes;
    ++by_server_[source.value()].outgoing;
    ++under_way_;
  }
  void End(ServerIndex target, ServerIndex source, uint64_t bytes) {
    CHECK_GT(under_way_, 0u);
    --by_server_[target.value()].incoming;
    by_server_[target.value()].incoming_bytes -= bytes;
    --by_server_[source.value()].outgoing;
    --under_way_;
  }
  size_t under_way() const { return under_way_; }

 private:
  std::vector<CopyLoad> by_server_;  // by index
  size_t under_way_ = 0;
};

using SourceList = absl::InlinedVector<ServerIndex, ChunkRecord::kSlots>;

// The servers that can send the chunk to `target`, best first: alive before suspect, with a free
// slot before without, verified before not, the least loaded first, else by chance that is the same
// every time. The first one sends; the others are for its failure. For a fragment that must be
// rebuilt they are the servers of its siblings. Pure.
SourceList RankSources(const ChunkStatus& chunk, ServerIndex target, const CopyLoads& loads,
                       const CopySlots& slots);

}  // namespace ballast::master
