// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/statusor.h"
#include "common/base/crc32c.h"
#include "common/base/steady_time.h"
#include "common/env/later.h"
#include "common/raft/state_machine.h"
#include "common/types/ids.h"
#include "protos/migration_service.pb.h"

namespace ballast::master {

class Leader;

// Gives the shards that are leaving this group to those who fetch them: protos/migration_service.proto
// is the contract, docs/internals/protocols/shard_migration.md the protocol.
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
  // The same, but it reads the database on this thread.
  absl::StatusOr<v1::FetchShardResponse> FetchShard(const v1::FetchShardRequest& request);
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
  // With `pending`, these set that instead of waiting for a disk: run it, and repeat the call. For that,
  // `request` gets the id of a fetch that it begins.
  absl::StatusOr<v1::FetchShardResponse> TakePiece(v1::FetchShardRequest& request,
                                                   store::BlockingRead* pending);
  absl::Status SendNext(Fetch& fetch, store::BlockingRead* pending) const;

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

}  // namespace ballast::master
