// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>

#include "absl/time/time.h"
#include "common/base/byte_units.h"

// What one RPC port accepts (docs/reference/grpc.md). Message sizes are in common/types/limits.h.

namespace ballast {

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

}  // namespace ballast
