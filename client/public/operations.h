// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "client/public/options.h"
#include "common/base/crc.h"
#include "protos/master_service.pb.h"

// The arguments and results of Client's operations on objects.

namespace ballast::client {

class Cancellation;

// Bytes done so far, for progress bars; read from any thread while the operation runs. May go back
// when a chunk is sent again.
struct Progress {
  std::atomic<uint64_t> bytes_done{0};
  std::atomic<uint64_t> bytes_total{0};  // 0: not known
};

using MetadataPairs = std::vector<std::pair<std::string, std::string>>;  // name, value

// Checks that a write may proceed, and returns a write epoch of at least `epoch_min` that was known
// before the check began. Its error ends the write. Called just before each attempt to commit.
using WriteGuard = std::function<absl::StatusOr<uint64_t>(uint64_t epoch_min)>;

struct PutOptions {
  uint32_t replicas = 0;  // wanted; 0: the cluster's default
  // 0: the object must not exist; n: its generation must be n.
  std::optional<uint64_t> if_generation_match;
  MetadataPairs metadata;
  // Asked when the source has been read to its end, for more of them: what only the bytes tell, such as a
  // hash of them. May be asked again.
  std::function<MetadataPairs()> metadata_at_end;
  Cancellation* cancel = nullptr;
  Progress* progress = nullptr;
  // With if_generation_match > 0: the object must also have this modification time.
  std::optional<uint64_t> if_modified_unix_ms = std::nullopt;
  WriteGuard guard = nullptr;
  std::optional<v1::NewVersion> new_version = std::nullopt;
  // False: never compressed, whatever the store and the bucket are set to.
  bool may_compress = true;
};

struct PutResult {
  uint64_t generation = 0;
  uint64_t size_bytes = 0;
  Crc32c crc32c;
  uint64_t chunk_count = 0;      // 0: stored inline
  uint32_t wanted_replicas = 0;  // 0: stored inline, as often as its group has masters
  uint32_t least_replicas = 0;   // of the chunk that has the fewest; < wanted: worth a warning
  uint64_t version_id = 0;       // 0: the null version
};

struct ByteRange {
  uint64_t offset_bytes = 0;
  std::optional<uint64_t> length_bytes;  // absent: to the end; cut at the end
};

struct GetOptions {
  uint64_t offset_bytes = 0;
  std::optional<uint64_t> length_bytes;  // absent: to the end; cut at the end
  // Asked, if set, when the object has been found and before a byte is read: which range it is to be. An error
  // ends the Get. The range above is then a guess, which selects the chunks that are looked up first.
  std::function<absl::StatusOr<ByteRange>(const v1::ObjectInfo&)> choose_range;
  ReplicaChoice replica_choice = ReplicaChoice::kPreferred;
  Cancellation* cancel = nullptr;
  Progress* progress = nullptr;
  std::optional<uint64_t> version_id = std::nullopt;  // absent: the current version
  std::optional<v1::AsOf> as_of = std::nullopt;       // requires History::CheckSupported
};

struct GetResult {
  v1::ObjectInfo object;  // of the generation that was read
  uint64_t delivered_bytes = 0;
};

struct CopyOptions {
  uint32_t replicas = 0;  // wanted of the copy; 0: the cluster's default
  // Of the target. 0: it must not exist; n: its generation must be n.
  std::optional<uint64_t> if_generation_match;
  Cancellation* cancel = nullptr;
  Progress* progress = nullptr;
};

struct CopyResult {
  uint64_t source_generation = 0;  // the one that was copied
  PutResult put;
};

struct DeleteOptions {
  std::optional<uint64_t> if_generation_match;
  Cancellation* cancel = nullptr;
  std::optional<uint64_t> if_modified_unix_ms = std::nullopt;  // as in PutOptions
  WriteGuard guard = nullptr;
};

struct MetadataUpdate {
  std::vector<std::string> remove_prefixes = {};  // of the names to remove first
  MetadataPairs metadata = {};                    // then added, or replaced by name
  bool touch = false;                             // also advances the modification time
  std::optional<uint64_t> if_generation_match = std::nullopt;
  std::optional<uint64_t> if_modified_unix_ms = std::nullopt;  // as in PutOptions
  Cancellation* cancel = nullptr;
  std::optional<uint64_t> version_id = std::nullopt;  // absent: the current version
};

struct ListOptions {
  std::string prefix;
  std::string start_after;  // the last entry of the page before; need not exist
  // What has this behind the prefix is listed as folders (ObjectInfo::is_folder); empty: every object.
  std::string delimiter;
  size_t limit = 1000;  // of entries, >= 1
  Cancellation* cancel = nullptr;
  std::optional<v1::AsOf> as_of = std::nullopt;  // as in GetOptions; not for lists of versions
};

struct ListResult {
  std::vector<v1::ObjectInfo> objects;  // and folders, in the order of key bytes
  bool more = false;                    // there may be more: go on with start_after = the last key
};

// One small operation of a Batch.
struct BatchOperation {
  enum class Kind { kPut, kDelete, kGet };
  Kind kind = Kind::kGet;
  std::string key;
  std::string value;                            // kPut: at most the cluster's inline_bytes
  std::optional<uint64_t> if_generation_match;  // kPut, kDelete
  bool no_grace = false;  // kDelete: its room is free at once; readers under way may fail
};
struct BatchResult {
  uint64_t generation = 0;
  std::string value;      // kGet of an inline value
  bool is_inline = true;  // kGet: false: too large for a batch, use Get
};

// What became of one move of a replica.
struct MoveOutcome {
  absl::Status status;
  uint64_t bytes_copied = 0;  // received by the target, also if the move failed later
};

}  // namespace ballast::client
