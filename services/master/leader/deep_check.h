// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "common/base/steady_time.h"
#include "common/env/later.h"
#include "common/types/ids.h"

namespace ballast::master {

class Leader;

// What became of one replica that its server was to read.
struct CheckedReplica {
  enum class Outcome {
    kSound,
    kDamaged,     // its bytes do not fit their checksums, or the disk cannot read them
    kMissing,     // the server does not have it
    kUnanswered,  // nothing is known
  };
  ChunkHandle handle;
  ServerIndex server;
  uint32_t length_bytes = 0;
  Outcome outcome = Outcome::kUnanswered;
  std::string text = {};  // why it is unanswered
  // `handle` is a coded chunk, and `server` checks its parity. kDamaged: that does not match the data.
  bool of_parity = false;
};

// Has chunk servers read replicas from their disks now, and says what that shows: for `ballast fsck
// --deep`. On many servers at once, a few replicas on each, so that clients, and the checks that
// deletes wait for, have their turn.
//
// Guarantees: `done` runs once, unless the term ends before; at the latest kSilenceMax after the
// last answer that came, and kTimeMax after the call. Answers count whoever had asked.
// Concurrency: everything on the executor.
class DeepCheck {
 public:
  static constexpr size_t kUnderWayMax = 4;  // at one server, other checks included
  static constexpr absl::Duration kSilenceMax = absl::Seconds(20);
  static constexpr absl::Duration kTimeMax = absl::Seconds(60);

  using Done = absl::AnyInvocable<void(std::vector<CheckedReplica>)>;

  explicit DeepCheck(Leader& leader);

  void Run(std::vector<CheckedReplica> replicas, Done done);

  // The server has read the replica, or could not.
  void OnChecked(ServerIndex server, ChunkHandle handle, const absl::Status& status,
                 bool of_parity = false);

 private:
  using Key = std::pair<ServerIndex, ChunkHandle>;
  struct Call {
    SteadyTime began;
    SteadyTime heard;  // the last answer
    std::vector<CheckedReplica> results;
    std::map<Key, size_t> open;  // place in results
    Done done;
  };

  // Gives commands that found no room before, and ends calls that are over.
  void Step();
  // Gives up on servers that cannot answer.
  void DropSilent(Call& call);

  Leader& leader_;
  std::vector<std::unique_ptr<Call>> calls_;
  LaterRun step_;
};

}  // namespace ballast::master
