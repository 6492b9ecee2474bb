// SPDX-License-Identifier: Apache-2.0
#include "common/routing/replica_digest.h"

#include <array>

#include "absl/base/internal/endian.h"
#include "common/routing/shard_router.h"

namespace ballast {

uint64_t ReplicaHash(ChunkHandle handle, const ReplicaFacts& facts) {
  std::array<char, 17> bytes;
  absl::little_endian::Store64(&bytes[0], handle.value());
  absl::little_endian::Store32(&bytes[8], facts.length_bytes);
  absl::little_endian::Store32(&bytes[12], facts.crc32c);
  bytes[16] = facts.corrupt ? 1 : 0;
  return StableHash(absl::string_view(bytes.data(), bytes.size()));
}

}  // namespace ballast
