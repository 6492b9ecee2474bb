// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <map>

#include "common/types/ids.h"
#include "gateway/embedded/adopted_chunks.h"

namespace ballast::gateway {

// How much servers hold and can hold, computed from what messages report: a percentage and a list of
// chunks. Only background rebalancing needs it, since it counts bytes.
//
// A server is as large as makes its list fill the percentage that it reported. One that lists
// nothing or reports 0 % is as large as the others on average. Replicas that it received or deleted
// by command are added or taken off until its reports show them; so rebalancing ends although
// messages repeat old figures for a while.
//
// Pure bookkeeping. Not thread-safe.
class ReportedUsage {
 public:
  // `chunk_bytes`: the length of every chunk. `default_capacity_bytes`: the size of servers as long
  // as none can be computed.
  ReportedUsage(uint64_t chunk_bytes, uint64_t default_capacity_bytes)
      : chunk_bytes_(chunk_bytes), default_capacity_bytes_(default_capacity_bytes) {}

  struct Usage {
    uint64_t capacity_bytes = 0;
    double utilization_pct = 0;  // 0..100
  };
  // The server reported `pct`, which is cut to 0..100.
  Usage OnReport(ServerIndex server, double pct, const AdoptedChunks::Tally& tally);

 private:
  uint64_t MeanCapacity() const;

  const uint64_t chunk_bytes_;
  const uint64_t default_capacity_bytes_;
  std::map<ServerIndex, uint64_t> capacities_;  // of servers for which it can be computed
};

}  // namespace ballast::gateway
