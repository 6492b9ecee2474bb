// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <deque>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "common/base/steady_time.h"
#include "protos/internal/master_log.pb.h"
#include "services/master/fleet/write_safety.h"
#include "services/master/maintenance/shard_cursor.h"
#include "services/master/metadata/master_machine.h"

namespace ballast::master {

struct ConversionTask {
  ChunkHandle chunk;
  ChunkFacts facts;
  uint64_t old_first_fragment = 0;   // 0: it has replicas of its own
  ErasureProfile profile;            // the new one
  std::vector<ServerIndex> servers;  // by fragment; of 1+0, the replicas
  bool urgent = false;               // the chunk lacks redundancy now
  std::optional<StorageClass> new_class = std::nullopt;
  bool unpaced = false;  // it has the limits of repair

  StripeGeometry geometry() const { return {profile, facts.length_bytes}; }
  // The fragments', and one for the trial decode, which is never stored.
  uint32_t handle_count() const { return profile.fragments() + 1; }
};

// One attempt to store a chunk in another layout (docs/design/erasure.md):
//
//   each server derives its fragment -> reads it back from disk -> reports it
//   one server decodes the chunk with every parity fragment and compares its checksum
//   each server stores the stripe's label -> ready to log
//
// The old layout is not touched until Command() is applied. Any failure ends the attempt, and the next
// one takes new handles. Pure; time is an argument. Not thread-safe.
class Conversion {
 public:
  struct Order {
    enum class Kind { kDerive, kVerify, kDecode, kLabel };
    Kind kind = Kind::kDerive;
    ServerIndex server;
    ChunkHandle handle;
    uint32_t index = 0;  // of the fragment
  };
  struct World {
    absl::FunctionRef<bool(ServerIndex)> takes_replicas;  // alive, sound and not draining
    absl::FunctionRef<std::optional<ReplicaFacts>(ServerIndex, ChunkHandle)> reported;
    absl::FunctionRef<uint64_t(const Order&)> send;  // the command's id; 0: try again later
    SteadyTime now;
  };

  // `first_fragment`: the first of the task's reserved sequences.
  Conversion(ConversionTask task, uint64_t first_fragment, SteadyTime now);

  // Results of other commands are ignored. Returns whether this one was awaited.
  bool OnResult(ServerIndex server, uint64_t command_id, const absl::Status& status);
  // The server's commands may be lost, and what it has confirmed is void.
  void OnSessionEnded(ServerIndex server);

  // Sends what is due. True: Command() may be logged now. An error ends the attempt.
  absl::StatusOr<bool> Step(const World& world);

  const ConversionTask& task() const { return task_; }
  ChunkHandle HandleOf(uint32_t index) const {
    return ChunkHandle(task_.chunk.shard(), first_fragment_ + index);
  }
  // Requires: the fragments are stored, as they are when a kDecode or kLabel is sent.
  std::vector<uint32_t> Checksums() const;
  // Requires: Step has returned true.
  v1::master_log::Command Command() const;

 private:
  // A command that must succeed once.
  struct Action {
    Order order;
    uint64_t command_id = 0;
    bool done = false;
  };
  struct Piece {
    Action derive;
    Action verify;
    Action label;
    std::optional<uint32_t> crc32c;  // as reported
  };

  static bool Advance(Action& action, const World& world);
  absl::StatusOr<bool> AdvancePiece(Piece& piece, const World& world) const;

  ConversionTask task_;
  uint64_t first_fragment_;
  SteadyTime deadline_;
  std::vector<Piece> pieces_;  // as task_.servers
  Action decode_;
  absl::Status failure_;
};

// One generation of a key.
struct NotedObject {
  ShardId shard;
  std::string key;
  Generation generation;
};

// A chunk that is not stored as the policy says.
struct MisstoredChunk {
  ChunkHandle handle;
  ErasureProfile profile;                                // that it should have
  uint32_t wanted_replicas = 0;                          // that its record must still have
  StorageClass storage_class = StorageClass::kStandard;  // that it should have
  // An object that changes its class once this chunk is converted, and is then to be examined again.
  std::optional<NotedObject> awaited_by = std::nullopt;

  // A stripe that changes its class is written again, since its fragments would all have to move.
  bool IsMetBy(const ChunkRecord& record) const {
    return record.stripe().value_or(StripeLayout()).profile == profile &&
           (!profile.coded() || record.storage_class() == storage_class);
  }
};

// Finds the chunks to convert, and the objects whose rule does not follow their bucket or class.
// It reads the objects, versions, drafts and deleted objects of the shards that it is told to scan, and single
// objects that have changed. A shard whose counters show that all is in order costs constant time.
//
// Pure; not thread-safe. What changes during a scan may be found twice.
class ConversionPlanner {
 public:
  struct Findings {
    std::vector<MisstoredChunk> chunks;
    std::vector<mlog::Command> commands;  // once applied, their objects are examined again
  };
  struct World {
    const MasterMachine& machine;
    const ProtectionPolicy& policy;
    uint64_t registry_version = 0;
  };

  // A shard that is being scanned is scanned again afterwards.
  void Scan(ShardId shard) { queued_.insert(shard); }
  void NoteObject(ShardId shard, absl::string_view key, Generation generation);

  // Examines about `visits_max` objects and chunks.
  Findings Step(const World& world, size_t visits_max);

  bool idle() const { return noted_.empty() && shards_left() == 0; }
  size_t shards_left() const { return queued_.size() + (scan_.has_value() ? 1 : 0); }

 private:
  struct Position {
    ShardId shard;
    ShardCursor entries = {};
  };

  std::deque<NotedObject> noted_;
  std::set<ShardId> queued_;
  ShardId next_;  // shards take turns, so that one which is queued again and again delays no other
  std::optional<Position> scan_;
};

}  // namespace ballast::master
