// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "common/types/ids.h"
#include "protos/common.pb.h"
#include "services/master/fleet/write_safety.h"

namespace ballast::master {

// Servers for new chunks that are asked for in one call.
struct PlacementRequest {
  uint32_t chunk_count = 0;                   // 0..256
  uint32_t wanted_replicas = 0;               // 1..5
  uint32_t required_replicas = 0;             // 1..wanted; with fewer servers the call fails
  uint32_t chunk_bytes = 0;                   // expected length of each chunk, 1..64 MiB
  std::vector<std::string> avoid_server_ids;  // not used, if that is safe (WriteSafety)
  bool is_fallback = false;                   // the chunks have stripes, so no space is set aside
  DraftId draft = DraftId();                  // 0: the write is only beginning
  std::vector<std::string> failed_ids = {};   // those to avoid on which this write has just failed
  std::vector<v1::PreferredServers> preferred = {};  // for the first chunks
  StorageClass storage_class = StorageClass::kStandard;

  ChunkWrite write() const {
    return {draft, wanted_replicas, required_replicas, chunk_bytes, storage_class};
  }
};

// A chain: where the replicas of one new chunk go, first server first.
using Placement = std::vector<v1::ReplicaLocation>;

// What the metadata service asks of whoever tracks the chunk servers. All answers are of this
// leader's memory and may be outdated; nothing durable follows from them.
//
// Concurrency: all methods are called on the master's executor.
class PlacementView {
 public:
  virtual ~PlacementView() = default;

  // One chain for each of request.chunk_count chunks: required..wanted different servers, shorter
  // than wanted only if there are not enough.
  //   FAILED_PRECONDITION / TOO_FEW_SERVERS   fewer usable servers than required
  //   RESOURCE_EXHAUSTED / NO_SPACE           enough servers, too few with room
  // Both are also told for chunk_count 0, so that a write that cannot succeed is not begun.
  virtual absl::StatusOr<std::vector<Placement>> PlaceChunks(const PlacementRequest& request) = 0;

  // A server for each fragment of up to request.chunk_count stripes. None if they cannot be made now.
  virtual std::vector<Placement> PlaceStripes(const PlacementRequest& /*request*/,
                                              ErasureProfile /*profile*/) {
    return {};
  }
  // Valid until the executor's next task.
  virtual const ProtectionPolicy& policy() const {
    static const auto* const kReplicasOnly = new ProtectionPolicy;
    return *kReplicasOnly;
  }
  // The store's setting.
  virtual v1::Compression compression() const { return v1::COMPRESSION_UNSPECIFIED; }

  // Whether the group's feature level allows links.
  virtual bool MayLink() const { return false; }

  // Replicas of a chunk that can be read, best first. Empty: none now.
  virtual std::vector<v1::ReplicaLocation> ReadableReplicas(ChunkHandle handle,
                                                            const ChunkRecord& record) const = 0;

  // Whether reads that can do without this server should: it is suspect, or has lately failed a reader.
  virtual bool IsDoubted(ServerIndex /*server*/) const { return false; }

  // What became of a server to which something was written, as far as this leader knows.
  enum class Standing {
    kThere,    // it lives, or has been silent for less than a window: what it holds counts
    kUnheard,  // not heard of since this leader began: time will tell
    kGone,     // dead, removed, or its disk gives nothing: what it holds does not count now
  };
  virtual Standing StandingOf(ServerIndex server) const = 0;
  // False once servers that are running have had the time to find this leader.
  virtual bool AwaitsFirstHeartbeats() const { return true; }

  // Whether a new chunk is safe enough with its replicas on these servers, none of which is gone.
  virtual bool MaySeal(const ChunkWrite& /*write*/,
                       absl::Span<const ServerIndex> /*servers*/) const {
    return true;
  }
  // The same with a fragment on each.
  virtual bool MaySealStripe(absl::Span<const ServerIndex> /*servers*/, StorageClass /*of*/) const {
    return true;
  }

  // True if the object is expendable and has lost a chunk. It is then being deleted.
  virtual bool DeleteIfLost(const ObjectRecord& /*object*/) const { return false; }

  // A write that began with no_placement: its caller alone knows where the chunks lie, so nobody asks
  // how their servers stand. Forgotten with the process; then they are asked after like any other.
  void LeaveToCaller(DraftId draft) {
    if (left_to_callers_.size() >= kLeftToCallersMax) {
      left_to_callers_.erase(left_to_callers_.begin());
    }
    left_to_callers_.insert(draft);
  }
  bool IsLeftToCaller(DraftId draft) const { return left_to_callers_.contains(draft); }

  // A reader's complaint; triggers verification and doubt, nothing else. Unknown names are ignored.
  virtual void ReportBadReplica(ChunkHandle handle, absl::string_view server_id) = 0;

 private:
  static constexpr size_t kLeftToCallersMax = 65536;
  std::set<DraftId> left_to_callers_;
};

}  // namespace ballast::master
