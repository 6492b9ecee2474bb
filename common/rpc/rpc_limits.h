// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <grpcpp/support/channel_arguments.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>

#include "absl/time/time.h"
#include "common/base/byte_units.h"
#include "common/env/memory_budget.h"

namespace ballast {

// What one RPC port accepts (docs/reference/clients.md#calling-rpcs). Message sizes are in common/types/limits.h.

// Each connection takes two file descriptors, so a low RLIMIT_NOFILE lowers both limits.
inline constexpr size_t kConnectionsMax = 16384;
// In addition: connections on which no caller has been admitted yet.
inline constexpr size_t kAnonymousConnectionsMax = 1024;
// What all of those together may have sent.
inline constexpr uint64_t kAnonymousBytesMax = MiB(16);
// For the first byte, and again for the TLS and HTTP/2 handshakes.
inline constexpr absl::Duration kHandshakeTimeout = absl::Seconds(10);

// Connections of the bulk transport, each of which has a thread, and how long they may stay unused.
inline constexpr size_t kBulkConnectionsMax = 2048;          // fewer with little memory
inline constexpr size_t kAnonymousBulkConnectionsMax = 128;  // in addition
inline constexpr absl::Duration kBulkIdleTimeout = absl::Seconds(60);

inline constexpr int kMetadataBytesMax = static_cast<int>(KiB(8));
inline constexpr int kStreamsPerConnectionMax = 8192;
inline constexpr int kCallsInFlightMax = 16384;
// Of each method that needs no certificate.
inline constexpr int kAnonymousCallsInFlightMax = 256;

// While a call is open, pings a peer that was silent for `after_ms`, and disconnects if it does not respond
// within `timeout_ms`.
inline void SetKeepalive(grpc::ChannelArguments& arguments, int after_ms, int timeout_ms) {
  arguments.SetInt(GRPC_ARG_KEEPALIVE_TIME_MS, after_ms);
  arguments.SetInt(GRPC_ARG_KEEPALIVE_TIMEOUT_MS, timeout_ms);
  // Newer versions of gRPC apply this one instead, whose default is a minute.
  arguments.SetInt("grpc.http2.ping_timeout_ms", timeout_ms);
  arguments.SetInt(GRPC_ARG_HTTP2_MAX_PINGS_WITHOUT_DATA, 0);
}

// The part of a process's receive buffers for its ports for chunks, or for its other ports.
// Chunks get less, because they normally use the bulk transport.
constexpr uint64_t ReceiveQuotaBytes(uint64_t share_bytes, bool for_chunks, bool has_both_kinds) {
  if (!has_both_kinds) return share_bytes;
  return for_chunks ? share_bytes / 4 : share_bytes - share_bytes / 4;
}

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
