// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>

namespace ballast {

// The part of a process's receive buffers for its ports for chunks, or for its other ports.
// Chunks get less, because they normally use the bulk transport.
constexpr uint64_t ReceiveQuotaBytes(uint64_t share_bytes, bool for_chunks, bool has_both_kinds) {
  if (!has_both_kinds) return share_bytes;
  return for_chunks ? share_bytes / 4 : share_bytes - share_bytes / 4;
}

}  // namespace ballast
