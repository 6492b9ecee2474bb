// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <deque>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "common/env/clock.h"
#include "common/env/executor.h"
#include "common/env/files/file_system.h"
#include "common/types/cluster/shard_config.h"
#include "protos/shardctl_service.pb.h"
#include "services/master/fleet/fleet.h"
#include "services/master/leader/leader.h"
#include "services/master/leader/objects/placement_view.h"
#include "services/master/leader/proposer.h"

namespace ballast::master {

// A member of a group of masters, without its network, disk and log: what lasts longer than a term,
// and the Leader while this node leads. Everything that puts a master to work (Server, simulation,
// tests) is built around it.
//
// It takes what the shard controller says to where it belongs: the registry and the settings into
// the directory; configurations into the group's log, one after another and none skipped, as long
// as this node leads. Members that do not lead keep the configurations that their log has not
// reached yet, so whoever leads next goes on from there.
//
// Concurrency: everything on `executor`. Ownership: executor, clock, machine and log outlive it.
class Member final : public PlacementView {
 public:
  Member(Executor& executor, Clock& clock, MasterMachine& machine, MemberOptions options);
  // Requires: Attach(nullptr) was called, or the log is gone with its calls unanswered.
  ~Member() override = default;

  // From now on `log` drives the machine. Null: no longer; what waits is answered NOT_READY.
  void Attach(ReplicatedLog* log);
  // To be called from the log's role observer. `leader`: host:port of whoever leads, or empty.
  void OnRole(const ReplicatedLog::State& state, const std::string& leader);
  // The same leader has another address, or its address has become known.
  void SetLeaderAddress(const std::string& leader) { leader_address_ = leader; }
  // Null while this node does not lead.
  Leader* leader() { return leader_.get(); }
  // NOT_LEADER with a hint.
  absl::Status NotLeading() const { return NotLeaderError(leader_address_); }

  // --- from the shard controller ---
  void OnRegistry(const v1::Registry& registry);
  // The registry that this master kept on its disk (ServerDirectory::Recall), before it leads.
  void RecallRegistry(const v1::Registry& registry) { directory_.Recall(registry); }
  // Called with consecutive numbers (ShardctlWatcher).
  void OnConfiguration(const ShardConfig& configuration);

  // --- from chunk servers ---
  // A heartbeat of a stream whose number was `stream`, 0 before its first one. Returns its number;
  // 0: `sink` was closed.
  uint64_t OnStreamHeartbeat(uint64_t stream, HeartbeatSink& sink,
                             std::shared_ptr<const v1::Heartbeat> heartbeat);
  void OnStreamEnded(uint64_t stream);
  void OnUnaryHeartbeat(std::shared_ptr<const v1::Heartbeat> heartbeat,
                        HeartbeatHandler::UnaryDone done);

  // ChunkServerControl.FindStripe.
  absl::StatusOr<v1::Stripe> FindStripe(ChunkHandle chunk, bool for_view = false);

  Executor& executor() { return executor_; }
  MasterMachine& machine() { return machine_; }
  Proposer& proposer() { return proposer_; }
  const ServerDirectory& directory() const { return directory_; }

  // --- PlacementView: the leader's answers ---
  absl::StatusOr<std::vector<Placement>> PlaceChunks(const PlacementRequest& request) override;
  std::vector<v1::ReplicaLocation> ReadableReplicas(ChunkHandle handle,
                                                    const ChunkRecord& record) const override;
  std::vector<Placement> PlaceStripes(const PlacementRequest& request,
                                      ErasureProfile profile) override;
  const ProtectionPolicy& policy() const override;
  v1::Compression compression() const override;
  bool MayLink() const override;
  bool IsDoubted(ServerIndex server) const override;
  Standing StandingOf(ServerIndex server) const override;
  bool AwaitsFirstHeartbeats() const override;
  bool MaySeal(const ChunkWrite& write, absl::Span<const ServerIndex> servers) const override;
  bool MaySealStripe(absl::Span<const ServerIndex> servers, StorageClass of) const override;
  bool DeleteIfLost(const ObjectRecord& object) const override;
  void ReportBadReplica(ChunkHandle handle, absl::string_view server_id) override;

 private:
  void EndTerm(const absl::Status& why);
  void ProposeConfiguration();

  Executor& executor_;
  Clock& clock_;
  MasterMachine& machine_;
  const MemberOptions options_;
  Proposer proposer_;
  ServerDirectory directory_;
  std::string leader_address_;
  std::map<ServerIndex, SteadyTime> doubted_until_;
  std::deque<ShardConfig> configurations_;  // ascending, not applied as far as we know
  bool proposing_ = false;                  // the first of them
  LaterRun propose_configuration_;
  Lifetime life_;
  std::unique_ptr<Leader> leader_;
};

// The registry of chunk servers and the cluster's settings, as shardctl last told them, in a file of
// the master's folder: a master that starts while shardctl is away goes on with them
// (services/master/FORMATS.md). Blocking.

// Replaces the file; durable on return, and never torn.
absl::Status WriteRegistryFile(FileSystem& fs, const std::string& path,
                               const v1::Registry& registry);

//   NOT_FOUND   there is none
//   DATA_LOSS   it is damaged
absl::StatusOr<v1::Registry> ReadRegistryFile(FileSystem& fs, const std::string& path);

}  // namespace ballast::master
