// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <list>
#include <map>
#include <optional>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "common/base/steady_time.h"
#include "common/types/ids.h"
#include "protos/chunkserver_control_service.pb.h"
#include "services/chunkserver/core/fence_table.h"

namespace ballast::chunkserver {

// Recognises Deletes that come too late: those that a leader gave before it asked for the same
// chunk to be kept or copied here, and that are delivered after that. A stream keeps its order, but
// a Delete may have waited in a relay, or on a stream that another has replaced.
//
// Within one fence pair, that is, one leader's term, commands bear ascending ids; so a Delete is
// late if its pair is that of the chunk's last Keep or Replicate, and its id is lower. Deletes of
// lower pairs are the fence table's business. Guarantees: a late one is recognised for as long as
// this object lives. Of the chunks asked for longest ago, beyond `chunks_max`, only the highest id
// of each shard is remembered; then a Delete of another chunk of that shard may be taken for late,
// which costs its master one more try with a new id. What is asked of another process of this
// server comes on streams of that process, so nothing need survive a restart.
//
// Concurrency: none; its owner serialises. Pure.
class LateDeletes {
 public:
  explicit LateDeletes(size_t chunks_max) : chunks_max_(chunks_max) {}

  // A command came in that wants the chunk to be here.
  void Want(ChunkHandle handle, FencePair pair, uint64_t command_id);

  bool IsLate(ChunkHandle handle, FencePair pair, uint64_t command_id) const;

  // How many chunks are remembered one by one.
  size_t size() const { return wanted_.size(); }

 private:
  // When something was asked for last.
  struct Asked {
    FencePair pair;
    uint64_t command_id = 0;
    friend constexpr auto operator<=>(const Asked&, const Asked&) = default;
  };
  struct Order {
    ChunkHandle handle;
    Asked asked;
  };
  static bool IsBefore(FencePair pair, uint64_t command_id, const Asked& asked) {
    return pair == asked.pair && command_id < asked.command_id;
  }

  const size_t chunks_max_;
  std::map<ChunkHandle, Asked> wanted_;
  std::deque<Order> order_;  // as they came; those that were asked for again later are out of date
  std::map<ShardId, Asked> forgotten_;  // the highest of the shard's that left wanted_
};

// A command and the stream it came on, to which its result goes back.
struct QueuedCommand {
  uint64_t source = 0;
  v1::Command command;
  SteadyTime ordered_after =
      {};  // its master gave it after this moment; how much later is not known
};

struct CommandLimits {
  size_t commands_max = 4096;  // wait or run
  size_t copies_max = 8;       // of these, Replicates that run
  size_t verifies_max = 2;     // of these, Verifies that run
  size_t others_max = 2;       // of these, others that run
  size_t wanted_max = 4096;    // chunks whose last Keep or Replicate is remembered one by one
  // Replicates of chunks below 1 MiB and of pieces of bundles have these limits instead, once for repairs and
  // once for the rest, which may be paced. 0 copies: they count as any others.
  size_t small_copies_max = 0;
  uint64_t small_copy_bytes_max = 0;  // none starts while those that run take more memory
  size_t packed_verifies_max = 4;
};

// Orders of masters, waiting to be carried out.
//
// Guarantees: commands about one chunk run one at a time, in the order in which they came; a
// command that is waiting or running is not queued again; CommandLimits hold, so that copies and
// verifications, which are slow, and the rest do not wait for each other. None runs before its
// fence pair is durable, and none at all once a higher pair for its shard was seen. A Keep that is
// taken in cancels the Deletes of its chunk that wait before it. A Delete that was given before a
// Keep or Replicate of its chunk and comes after it is refused (core/late_deletes.h). Commands are
// repeated by the masters that need them, so that refusing one loses nothing.
//
// Concurrency: none; its owner serialises. Pure.
class CommandQueue {
 public:
  // `durable` is the table as it is on disk.
  CommandQueue(const CommandLimits& limits, FenceTable durable);

  // Takes a command in. A result: it was refused (STALE_FENCE, OVERLOADED, INVALID_ARGUMENT, and
  // ABORTED for a late Delete) and that is to be sent back. None: it is queued, or was already.
  // `is_packed`: its chunk is known to be in a container.
  std::optional<v1::CommandResult> Offer(uint64_t source, const v1::Command& command,
                                         SteadyTime ordered_after = {}, bool is_packed = false);

  // The stream has ended on which `source` gave commands: its Deletes that have not begun are
  // forgotten, without a result. A master that still wants them gives them again; one that has lost
  // another replica since cannot take them back any more.
  void ForgetDeletes(uint64_t source);

  // True while commands wait for fence pairs that are not durable. Then fences().Encode() is to be
  // written, and OnFencesDurable called with the version() it had when it was encoded.
  bool NeedsFencesDurable() const {
    return durable_version_ < fences_.version() && !queue_.empty();
  }
  const FenceTable& fences() const { return fences_; }
  void OnFencesDurable(uint64_t version);

  struct Next {
    QueuedCommand queued;
    // Present: do not act, send this back; the command is done with.
    std::optional<v1::CommandResult> refused;
  };
  // The next command that may run now; Finish must be called for it unless it is refused.
  std::optional<Next> TakeNext();
  void Finish(const QueuedCommand& done);

  // Makes a batch of `first`, a Delete or Label from TakeNext, and of the others of its kind that may run now and that
  // `fits` accepts. It takes one slot. No further Delete or Label starts until FinishBatch has ended them all.
  std::vector<QueuedCommand> TakeBatch(const QueuedCommand& first,
                                       absl::FunctionRef<bool(ChunkHandle)> fits);
  void FinishBatch();

  size_t size() const { return queue_.size(); }

 private:
  struct Entry {
    QueuedCommand queued;
    uint64_t fence_version;  // durable from this version of the table on
    bool running = false;
    bool cancelled = false;  // by a Keep
    bool batched = false;
    bool is_packed = false;
    uint64_t memory_bytes = 0;  // > 0 for a small copy
  };

  const CommandLimits limits_;
  FenceTable fences_;
  uint64_t durable_version_;
  LateDeletes late_deletes_;
  std::list<Entry> queue_;  // in order of arrival, running ones included
  // Of each kind, how many run and may run.
  struct Slots {
    size_t running = 0;
    size_t most = 0;
    uint64_t memory_bytes = 0;
  };
  Slots& SlotsFor(const Entry& entry);
  Slots copies_{.most = limits_.copies_max};
  Slots verifies_{.most = limits_.verifies_max};
  Slots others_{.most = limits_.others_max};
  Slots small_repairs_{.most = limits_.small_copies_max};
  Slots small_copies_{.most = limits_.small_copies_max};
  Slots packed_verifies_{.most = limits_.packed_verifies_max};
  bool batch_running_ = false;
};

// Longest text of a result.
inline constexpr size_t kResultTextBytesMax = 256;

// A result that reports `status` for `command`. Its text is cut, and plain ASCII whatever strangers
// put into the status.
v1::CommandResult MakeCommandResult(const v1::Command& command, const absl::Status& status,
                                    uint64_t bytes = 0);

}  // namespace ballast::chunkserver
