// SPDX-License-Identifier: Apache-2.0
// The load of a client's request, in small requests, for BundlePace.
#pragma once

#include <algorithm>
#include <cstdint>

#include "absl/strings/string_view.h"
#include "common/base/byte_units.h"
#include "common/types/objects/key.h"
#include "protos/internal/master_log.pb.h"
#include "protos/master_service.pb.h"
#include "services/master/metadata/results.h"

namespace ballast::master {

inline uint64_t TransferWeight(uint64_t bytes) { return 1 + bytes / KiB(128); }

inline uint64_t RequestWeight(const mlog::Command& command) {
  if (command.has_begin_write() || command.has_commit()) return 0;  // their seals count
  uint64_t bytes = 0;
  for (const auto& chunk : command.seal_chunks().chunks()) bytes += chunk.length_bytes();
  return TransferWeight(bytes);
}

// The client may read only a range. Chunk servers report what it reads beyond the limit.
inline uint64_t RequestWeight(const v1::GetObjectResponse& response) {
  return TransferWeight(std::min<uint64_t>(response.object().size_bytes(), MiB(32)));
}

// The store polls its own records even when it is idle.
inline uint64_t ListingWeight(absl::string_view prefix) { return IsReservedKey(prefix) ? 0 : 8; }

}  // namespace ballast::master
