// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>

#include "absl/time/time.h"
#include "common/base/steady_time.h"
#include "common/types/ids.h"

namespace ballast::master {

enum class CommandKind { kDelete, kVerify, kReplicate, kKeep, kLabel };
inline constexpr size_t kCommandKinds = 5;

// An older check of a replica justifies no Delete of another.
inline constexpr absl::Duration kCheckAgeMax = absl::Minutes(5);

// Which orders are under way at which chunk server, so that what is derived anew at every tick is
// not sent anew at every tick, and no server has more than its limit.
//
// An order is under way from TryBegin until it was carried out, the end of `timeout`, or the end
// of the server's session. One that failed stays under way until its timeout is over, so that what
// cannot be done is not ordered again at every tick, but takes no place of the limit any more; a
// copy's end is its owner's business and ends at once. Where a copy has arrived, what failed on the
// replica before it says nothing any more and is forgotten. Ids count from 1 and are unique in one
// ledger, that is, in one leader's term.
//
// Concurrency: none. Never fails.
class CommandLedger {
 public:
  // 0 if the same order is under way already, or `limit` orders of its kind at that server.
  uint64_t TryBegin(ServerIndex server, CommandKind kind, ChunkHandle handle, size_t limit,
                    SteadyTime now, absl::Duration timeout);

  struct Order {
    CommandKind kind;
    ChunkHandle handle;
  };
  // The order that this result belongs to; none if it is unknown, was given up or had its result.
  std::optional<Order> Finish(ServerIndex server, uint64_t command_id, bool done);
  // The order was taken back: it is over.
  void Cancel(ServerIndex server, CommandKind kind, ChunkHandle handle);
  // The same for all orders of this kind about the shard's chunks.
  void CancelAll(CommandKind kind, ShardId shard);

  // Gives up what has waited for longer than its timeout.
  void Tick(SteadyTime now);

  // Its orders may be lost: all are over.
  void ForgetServer(ServerIndex server) { servers_.erase(server); }

  bool IsUnderWay(ServerIndex server, CommandKind kind, ChunkHandle handle) const;
  uint64_t last_id() const { return last_id_; }
  // Commands up to this id are at least half of kCheckAgeMax old. Later ones are no older than
  // kCheckAgeMax, apart from the delay of ticks.
  uint64_t last_old_id() const { return last_old_id_; }
  size_t under_way(ServerIndex server, CommandKind kind) const;

 private:
  struct Key {
    CommandKind kind;
    ChunkHandle handle;
    friend auto operator<=>(const Key&, const Key&) = default;
  };
  struct Sent {
    uint64_t command_id;
    SteadyTime until;
    bool failed = false;
  };
  struct Orders {
    std::map<Key, Sent> by_key;
    std::map<uint64_t, Key> by_id;               // those without a result
    std::array<size_t, kCommandKinds> counts{};  // of by_key, those that failed apart
  };
  static void Erase(Orders& orders, Key key);
  static void ForgetFailed(Orders& orders, ChunkHandle handle);

  uint64_t last_id_ = 0;
  uint64_t last_old_id_ = 0;
  uint64_t marked_id_ = 0;  // last_id_ at marked_at_; the next last_old_id_
  SteadyTime marked_at_;
  std::map<ServerIndex, Orders> servers_;
};

}  // namespace ballast::master
