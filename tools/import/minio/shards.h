// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>

#include "absl/strings/string_view.h"
#include "absl/types/span.h"

// MinIO's hashes and erasure code. Pure.

namespace ballast::s3::importer::minio {

inline constexpr size_t kShardHashBytes = 32;

// What precedes `shard` in a part file.
std::string HashOfShard(absl::string_view shard);

struct KnownShard {
  uint32_t index = 0;
  const char* bytes = nullptr;
};

// Computes the shard `index` of a block from as many others as the block has data shards. The
// indexes differ and are below 256, and each shard has `shard_bytes` bytes.
void ComputeShard(absl::Span<const KnownShard> known, uint32_t index, size_t shard_bytes,
                  char* out);

}  // namespace ballast::s3::importer::minio
