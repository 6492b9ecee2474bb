// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <cstdint>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/container/btree_map.h"
#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/time/time.h"
#include "common/base/steady_time.h"
#include "common/types/ids.h"

namespace ballast::master {

// The chunks on which one kind of work has failed, and when each may be tried again. It has room for
// every chunk of the group, because one without an entry would be retried at the others' expense.
//
// The pause doubles from the third failure on. Its limit is 12 first pauses, or one for each failing
// chunk if that is more, and at most an hour. Pure; not thread-safe.
class FailingChunks {
 public:
  void OnFailure(ChunkHandle chunk, const absl::Status& error, absl::Duration first_pause,
                 SteadyTime now);
  // The success of a chunk that has failed repeatedly ends all pauses, since the cause may be gone.
  void OnSuccess(ChunkHandle chunk);
  void EndPauses() { ++epoch_; }
  // Examines the next few entries, and drops those that need the work no longer.
  void Prune(absl::FunctionRef<bool(ChunkHandle)> is_pending);

  bool IsPaused(ChunkHandle chunk, SteadyTime now) const;
  std::vector<ChunkHandle> ListPaused(SteadyTime now) const;
  // The number of chunks with three failures over two minutes, and the last error. Empty if none.
  std::string DescribeStuck() const;

 private:
  struct Entry {
    SteadyTime since;
    SteadyTime until;
    uint32_t epoch = 0;  // `until` holds while this is epoch_
    uint8_t failures = 0;
    bool stuck = false;
  };

  absl::btree_map<ChunkHandle, Entry> entries_;
  uint32_t epoch_ = 0;
  size_t stuck_count_ = 0;  // the entries with `stuck`
  std::string stuck_error_;
  ChunkHandle next_pruned_;
};

// The replicas that were found intact since some work began that will give up redundancy. Only the
// result of a command counts, since an order can fail, time out or be lost. Pure; not thread-safe.
class FreshChecks {
 public:
  // Commands up to `last_command_id` precede the work.
  explicit FreshChecks(uint64_t last_command_id) : since_(last_command_id) {}

  void OnIntact(ServerIndex server, ChunkHandle handle, uint64_t command_id) {
    if (command_id > since_) intact_.emplace(server, handle);
  }
  void OnUnsound(ServerIndex server, ChunkHandle handle) { intact_.erase({server, handle}); }
  void OnSessionEnded(ServerIndex server) {
    std::erase_if(intact_, [&](const auto& replica) { return replica.first == server; });
  }
  bool IsIntact(ServerIndex server, ChunkHandle handle) const {
    return intact_.contains({server, handle});
  }

 private:
  uint64_t since_;
  std::set<std::pair<ServerIndex, ChunkHandle>> intact_;
};

}  // namespace ballast::master
