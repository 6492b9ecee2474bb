// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <set>
#include <utility>

#include "common/types/ids.h"

namespace ballast::master {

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
