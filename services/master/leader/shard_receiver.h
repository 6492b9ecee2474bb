// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "absl/status/status.h"
#include "common/base/steady_time.h"
#include "common/env/later.h"
#include "common/types/ids.h"
#include "protos/master_service.pb.h"
#include "protos/migration_service.pb.h"
#include "services/master/leader/shard_peers.h"
#include "services/master/metadata/results.h"

namespace ballast::master {

class Leader;

// Fetches the shards that are on their way to this group, some at a time, each by itself, so that a group
// that does not answer holds up only its own. docs/internals/protocols/shard_migration.md has the protocol.
//
// What is to be done follows from the shards' states: whoever leads next goes on.
// Concurrency: the leader's executor.
class ShardReceiver {
 public:
  // `peers` may be null: then nothing is fetched.
  ShardReceiver(Leader& leader, ShardPeers* peers);

  // Begins what can be begun. To be called often, and when a configuration was applied.
  void Step();
  void StepSoon() { step_.Soon(); }

  // Both directions, for people.
  v1::ListMigrationsResponse Report() const;

 private:
  enum class Phase { kWaiting, kImage, kCommands, kInstalled, kReleased };
  struct Task {
    GroupId from;
    ConfigVersion version;
    Phase phase = Phase::kWaiting;
    uint64_t attempt = 0;  // answers to earlier ones are of no interest
    uint64_t fetch = 0;
    uint64_t bytes = 0;        // asked for of the image
    uint64_t image_bytes = 0;  // in all
    uint64_t replayed = 0;     // commands proposed
    int rounds = 0;            // of asking for commands
    uint64_t round_end = 0;    // of commands; then the next one begins
    bool asks_again = false;   // for commands, since the last answer was lost
    bool freeze = false;       // as that call had it; stays so
    int failures = 0;          // since something was logged
    SteadyTime since;
    SteadyTime begun_at;
    SteadyTime asked_at;   // for the latest piece, or commands
    SteadyTime frozen_at;  // when the sender was asked to stop serving, or before
    SteadyTime again_at;   // not before
    absl::Status failure;
  };

  void FindTasks();
  void Begin(ShardId shard, Task& task);
  void AskForPiece(ShardId shard, Task& task);
  void TookPiece(ShardId shard, Task& task, const v1::FetchShardResponse& piece);
  void AskForCommands(ShardId shard, Task& task, bool freeze);
  void TookCommands(ShardId shard, Task& task, v1::FetchCommandsResponse commands);
  void Install(ShardId shard, Task& task, uint32_t digest);
  void Keep(ShardId shard, Task& task);
  void Release(ShardId shard, Task& task);
  void Finish();
  // Begins the task anew, or (after it was installed) does its next step once more, after a pause.
  void Retry(Task& task, const absl::Status& why);
  // Keeps the failure for people, and sets when to go on.
  void Pause(Task& task, const absl::Status& why);
  // Null if the task has begun anew or is over.
  Task* FindAttempt(ShardId shard, uint64_t attempt);
  // Runs `then(task, answer)` unless the task has begun anew or is over by then.
  template <typename Answer, typename Then>
  auto Answered(ShardId shard, const Task& task, Then then);
  void Propose(ShardId shard, Task& task, mlog::Command command,
               absl::AnyInvocable<void(Task&)> then);

  Leader& leader_;
  ShardPeers* const peers_;
  std::map<ShardId, Task> tasks_;
  std::map<GroupId, SteadyTime> rests_until_;  // when the next shard of that group may begin
  uint64_t next_attempt_ = 1;
  bool finishing_ = false;
  LaterRun step_;
  Lifetime life_;
};

}  // namespace ballast::master
