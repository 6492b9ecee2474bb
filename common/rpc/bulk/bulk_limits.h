// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>

#include "common/base/byte_units.h"
#include "common/env/memory_budget.h"
#include "common/rpc/rpc_limits.h"

namespace ballast {

// Transfers up to this length have limits of their own, so that they never wait for longer ones.
inline constexpr uint64_t kSmallTransferBytesMax = KiB(256);

// How the memory for moving chunks between machines is divided.
struct BulkLimits {
  // Outgoing connections in use, for each of: small reads, large reads, small writes, large writes.
  size_t outgoing_max = 0;
  size_t outgoing_per_server_max = 0;
  size_t incoming_max = 0;  // of each port
  // Unused ones, in each pool.
  size_t idle_grpc_connections_max = 0;
  size_t idle_buffers_max = 0;
  uint64_t server_bytes = 0;  // for the requests of all chunk servers of the process
};

constexpr BulkLimits PlanBulkLimits(uint64_t share_bytes) {
  const size_t outgoing = std::clamp<uint64_t>(share_bytes / MiB(1), 16, 256);
  return {.outgoing_max = outgoing,
          .outgoing_per_server_max = std::min<size_t>(outgoing / 2, 32),
          .incoming_max = std::clamp<uint64_t>(share_bytes / KiB(128), 128, kBulkConnectionsMax),
          .idle_grpc_connections_max = 2 * outgoing,
          .idle_buffers_max = std::clamp<uint64_t>(share_bytes / MiB(8), 2, 16),
          .server_bytes = share_bytes / 4 * 3};
}

inline BulkLimits ProcessBulkLimits() {
  return PlanBulkLimits(ProcessMemoryBudget().bulk_connection_bytes);
}

}  // namespace ballast
