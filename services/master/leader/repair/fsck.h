// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "common/base/steady_time.h"
#include "common/env/executor.h"
#include "common/types/ids.h"
#include "services/master/fleet/replica_status.h"
#include "services/master/maintenance/balance/removal_check.h"
#include "services/master/maintenance/shard_cursor.h"
#include "services/master/metadata/master_machine.h"

namespace ballast::master {

class Leader;

struct ChunkOwner {
  std::string key;
  uint64_t version_id = 0;  // 0: the null version
};

using ChunkOwners = std::map<ChunkHandle, ChunkOwner>;

// Finds the objects that chunks or fragments belong to. There is no index, so it scans their shards in
// slices, and gives up after a bounded number of records. Chunks of unfinished uploads and of deleted
// objects have no owner, and an object that changes between two slices may be missed.
//
// Concurrency: none.
class ChunkOwnerSearch {
 public:
  explicit ChunkOwnerSearch(const std::set<ChunkHandle>& handles);

  // Visits about `visits_max` objects and chunks. False: the search has ended.
  bool Step(const MasterMachine& machine, uint64_t visits_max);

  const ChunkOwners& owners() const { return owners_; }

 private:
  // Returns its cost for the cursor.
  size_t Visit(const Shard& shard, const ObjectRecord& object);

  std::map<ShardId, std::set<uint64_t>> wanted_;  // the first is being scanned
  ShardCursor cursor_;
  uint64_t visits_ = 0;
  ChunkOwners owners_;
};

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

// Compares the metadata with what chunk servers hold, for people. Meaning and failures are those of
// the calls of the same names in master_service.proto.
//
// Concurrency: everything on the executor. A `done` runs once, unless the term ends before.
class Fsck {
 public:
  explicit Fsck(Leader& leader) : leader_(leader) {}

  // A page: the chunks after `after`, as many as one call takes.
  v1::FsckResponse Page(ChunkHandle after);
  // Adds the keys of the objects to the findings of a page.
  void NameObjects(v1::FsckResponse page, absl::AnyInvocable<void(v1::FsckResponse)> done);
  // Both, after servers have read what they hold of these chunks.
  void DeepPage(ChunkHandle after, absl::AnyInvocable<void(v1::FsckResponse)> done);

  using OwnersDone = absl::AnyInvocable<void(const ChunkOwners&)>;
  // Runs the search with each slice in a turn of its own.
  void FindOwners(ChunkOwnerSearch search, OwnersDone done);

  using RemovalDone = absl::AnyInvocable<void(absl::StatusOr<v1::CheckRemovalResponse>)>;
  void CheckRemoval(const std::vector<std::string>& server_ids, RemovalDone done);

  absl::Status PurgeQuarantined(ChunkHandle handle, absl::string_view server_id);

 private:
  // The replicas to be read in one call, and the last chunk that they are of; none: there is no
  // chunk left.
  struct ToRead {
    std::vector<CheckedReplica> replicas;
    std::optional<ChunkHandle> until;
    std::set<ShardId> shards;  // those that were considered; the others are not reported yet
  };

  // Chunks after `after` and up to `until`, as many as one call takes.
  v1::FsckResponse Examine(ChunkHandle after, ChunkHandle until);
  void ExamineChunk(const ChunkStatus& chunk, v1::FsckResponse& response);
  void ExamineStrays(ChunkHandle from, ChunkHandle to, v1::FsckResponse& response);
  void AddFinding(ChunkHandle handle, ServerIndex server, v1::FsckResponse::Finding::Kind kind,
                  std::string text, v1::FsckResponse& response) const;
  ToRead ChooseToRead(ChunkHandle after);
  void AddChecks(const std::vector<CheckedReplica>& checked, v1::FsckResponse& response) const;
  // A slice; the next one in a turn of its own.
  void GoOnChecking(std::unique_ptr<RemovalCheck> check, RemovalDone done);

  Leader& leader_;
  Lifetime life_;
};

}  // namespace ballast::master
