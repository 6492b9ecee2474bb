// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <array>
#include <map>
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

  enum class Durable : bool { kEventually, kOnReturn };
  // Requires: ValidateLabel.
  absl::Status Put(ChunkHandle fragment, const v1::StripeLabel& label,
                   Durable durable = Durable::kOnReturn);
  // Nothing if it has no intact label.
  absl::StatusOr<std::optional<v1::StripeLabel>> Get(ChunkHandle fragment);

 private:
  // Of the shards that share a lock.
  struct Files {
    absl::Mutex mu;  // held over I/O
    // Shards whose file is known to have a durable name, and whether all its records are durable too.
    std::map<ShardId, bool> durable ABSL_GUARDED_BY(mu);
  };
  Files& FilesOf(ChunkHandle fragment) { return files_[fragment.shard().value() % files_.size()]; }
  // The whole records of the fragment's shard.
  absl::StatusOr<std::string> Load(ChunkHandle fragment);
  absl::StatusOr<std::string> WithoutDeleted(const std::string& records);

  ChunkStore& store_;
  const std::string directory_;
  std::array<Files, 32> files_;
};

}  // namespace ballast::chunkserver
