// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "common/env/later.h"
#include "common/types/ids.h"
#include "protos/master_service.pb.h"
#include "services/master/fleet/replica_status.h"
#include "services/master/leader/chunk_owners.h"
#include "services/master/leader/deep_check.h"
#include "services/master/maintenance/removal_check.h"

namespace ballast::master {

class Leader;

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
