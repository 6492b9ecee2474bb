// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <optional>

#include "common/types/ids.h"
#include "services/master/fleet/liveness.h"
#include "services/master/fleet/replica_status.h"
#include "services/master/maintenance/command_ledger.h"

namespace ballast::master {

// What a leader knows now of a chunk server that is to send, receive or delete.
struct ServerStanding {
  bool registered = false;  // and not removed
  bool removed = false;     // the registry says so: no process that runs now speaks for it again
  LivenessState liveness = LivenessState::kDead;
  std::optional<Liveness::Holder> holder;  // the process that speaks for it
  bool loading = false;                    // its start-up scan is running
  bool takes_replicas = false;             // active, placement allowed, its disk sound
  uint64_t free_bytes = 0;                 // after what is being written and was promised
  uint64_t heartbeat_count = 0;            // of this term
  bool draining = false;

  bool gone() const { return !registered || liveness == LivenessState::kDead; }
};

// All that decisions about copies and trims rest on, as of one moment. They keep no picture of
// their own, so that nothing they believe outlives the facts.
//
// Concurrency: the master's executor.
class CopyView {
 public:
  virtual ~CopyView() = default;

  // None if there is no such chunk in a shard served here.
  virtual std::optional<ChunkStatus> FindChunk(ChunkHandle handle) const = 0;
  virtual ServerStanding FindServer(ServerIndex server) const = 0;

  // Length of what the server reports to hold under this handle, be it sound or not.
  virtual std::optional<uint32_t> HeldBytes(ServerIndex server, ChunkHandle handle) const = 0;
  virtual bool HoldsCorrupt(ServerIndex /*server*/, ChunkHandle /*handle*/) const { return false; }
  virtual bool IsTrimmed(ServerIndex server, ChunkHandle handle) const = 0;
  virtual bool IsListComplete(ServerIndex server, ShardId shard) const = 0;
  // Every server has reported the shard in this term or is dead.
  virtual bool IsSettled(ShardId shard) const = 0;
  virtual bool IsUnderWay(ServerIndex server, CommandKind kind, ChunkHandle handle) const = 0;
  // Id of the last command given in this term; later ones have higher ids.
  virtual uint64_t LastCommand() const = 0;
  // As CommandLedger::last_old_id.
  virtual uint64_t LastOldCommand() const { return 0; }
  // False if this move would concentrate the chunk in fewer failure domains than it is meant to span.
  virtual bool KeepsSpread(ChunkHandle /*handle*/, ServerIndex /*from*/, ServerIndex /*to*/) const {
    return true;
  }
};

}  // namespace ballast::master
