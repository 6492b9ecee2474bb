// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <array>
#include <optional>
#include <string>

#include "absl/status/statusor.h"
#include "absl/synchronization/mutex.h"
#include "protos/chunkserver_control_service.pb.h"
#include "services/chunkserver/store/chunk_store.h"

namespace ballast::chunkserver {

// `directory`: the chunk server's.
std::string LabelFile(const std::string& directory, ShardId shard);

// The labels of a store's fragments: one file of records for each shard, beside the chunk files. A damaged
// record costs only its own label. Records of deleted fragments are dropped once they are the majority.
//
// Thread-safe; the methods block, one call at a time for each shard. `store` outlives it.
// Both fail with NOT_FOUND / CHUNK_NOT_FOUND if the store does not hold the fragment.
class LabelStore {
 public:
  explicit LabelStore(ChunkStore& store);

  // Durable on return. Requires: ValidateLabel.
  absl::Status Put(ChunkHandle fragment, const v1::StripeLabel& label);
  // Nothing if it has no intact label.
  absl::StatusOr<std::optional<v1::StripeLabel>> Get(ChunkHandle fragment);

 private:
  absl::Mutex& LockOf(ChunkHandle fragment) {
    return locks_[fragment.shard().value() % locks_.size()];
  }
  // The whole records of the fragment's shard.
  absl::StatusOr<std::string> Load(ChunkHandle fragment);
  absl::StatusOr<std::string> WithoutDeleted(const std::string& records);

  ChunkStore& store_;
  const std::string directory_;
  std::array<absl::Mutex, 32> locks_;  // held over I/O; the shards are divided among them
};

}  // namespace ballast::chunkserver
