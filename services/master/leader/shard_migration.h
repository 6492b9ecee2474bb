// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "common/base/crc.h"
#include "common/base/steady_time.h"
#include "common/env/executor.h"
#include "common/raft/state_machine.h"
#include "common/types/ids.h"
#include "protos/internal/migration_service.pb.h"
#include "protos/master_service.pb.h"
#include "protos/shardctl_service.pb.h"
#include "services/master/metadata/results.h"

namespace ballast::master {

class Leader;

// Other groups and the shard controller, as whoever receives shards needs them. One try a call, at the
// member that answered last or was named as the leader; the next call goes on to another one if it fails.
//
// Concurrency: called on the master's executor; `done` runs there, once, never inside the call.
class ShardPeers {
 public:
  template <typename Response>
  using Done = absl::AnyInvocable<void(absl::StatusOr<Response>)>;

  virtual ~ShardPeers() = default;
  virtual void FetchShard(GroupId from, const v1::FetchShardRequest& request,
                          Done<v1::FetchShardResponse> done) = 0;
  virtual void FetchCommands(GroupId from, const v1::FetchCommandsRequest& request,
                             Done<v1::FetchCommandsResponse> done) = 0;
  virtual void ReleaseShard(GroupId from, const v1::ReleaseShardRequest& request,
                            Done<v1::ReleaseShardResponse> done) = 0;
  virtual void FinishMigrations(const v1::FinishMigrationsRequest& request,
                                Done<v1::FinishMigrationsResponse> done) = 0;
};

// Gives the shards that are leaving this group to those who fetch them: protos/internal/migration_service.proto
// is the contract, docs/design/shard_migration.md the protocol.
//
// Guarantees: what FetchCommands calls frozen is all that was ever applied to the shard, whoever believes
// to lead: the log has said so. Everything else is lost with the term, and the receiver begins anew.
// Concurrency: the leader's executor.
class ShardSender {
 public:
  // `piece_bytes`: of an image at a time.
  ShardSender(Leader& leader, size_t piece_bytes);
  ~ShardSender();

  void FetchShard(v1::FetchShardRequest request,
                  absl::AnyInvocable<void(absl::StatusOr<v1::FetchShardResponse>)> done);
  void FetchCommands(const v1::FetchCommandsRequest& request,
                     absl::AnyInvocable<void(absl::StatusOr<v1::FetchCommandsResponse>)> done);
  void ReleaseShard(const v1::ReleaseShardRequest& request,
                    absl::AnyInvocable<void(absl::StatusOr<v1::ReleaseShardResponse>)> done);

  // Forgets images that nobody asks for any more.
  void Tick();
  // How many bytes of the shard's image have been sent, and of how many; 0 of 0: none.
  struct Sent {
    uint64_t bytes = 0;
    uint64_t image_bytes = 0;
  };
  Sent SentOf(ShardId shard) const;

 private:
  struct Fetch {
    uint64_t id = 0;
    std::unique_ptr<ImagePieces> image;  // null: all of it has been read
    std::string ahead;                   // read and not sent
    std::string piece;                   // sent last, in case it is lost
    uint64_t sent_bytes = 0;
    uint64_t image_bytes = 0;  // a guess until it has been read
    Crc32c image_crc;          // of what was sent
    std::vector<v1::master_log::Command::ReplayCommands::Applied> commands;  // since it began
    uint64_t command_bytes = 0;
    uint32_t digest = 0;  // of the image's CRC and
    size_t digested = 0;  // so many commands
    SteadyTime used;
  };
  // These set `pending` instead of waiting for a disk: run it, and repeat the call. For that,
  // `request` gets the id of a fetch that it begins.
  absl::StatusOr<v1::FetchShardResponse> TakePiece(v1::FetchShardRequest& request,
                                                   store::BlockingRead& pending);
  absl::Status SendNext(Fetch& fetch, store::BlockingRead& pending) const;

  // OK if the shard is on its way from here by that configuration.
  absl::Status Check(ShardId shard, ConfigVersion version) const;
  // Nothing of the shard is here, and no configuration up to that one can bring it.
  bool HasNothing(ShardId shard, ConfigVersion version) const;
  absl::StatusOr<Fetch*> Find(ShardId shard, uint64_t fetch);
  absl::StatusOr<v1::FetchCommandsResponse> TakeCommands(const v1::FetchCommandsRequest& request);
  void Record(ShardId shard, uint64_t now_ms, const v1::master_log::Command& command);

  Leader& leader_;
  const size_t piece_bytes_;
  std::map<ShardId, Fetch> fetches_;
  uint64_t next_fetch_;
  Lifetime life_;
};

// Fetches the shards that are on their way to this group, some at a time, each by itself, so that a group
// that does not answer holds up only its own. docs/design/shard_migration.md has the protocol.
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
