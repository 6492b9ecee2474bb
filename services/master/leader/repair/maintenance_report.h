// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "common/types/ids.h"
#include "protos/master_service.pb.h"
#include "protos/shardctl_service.pb.h"
#include "services/master/fleet/replica_status.h"
#include "services/master/maintenance/balance/rebalance_episode.h"
#include "services/master/maintenance/repair/copy_task.h"

namespace ballast::master {

class Leader;

// Puts what a leader knows and does into numbers and words for people. It decides nothing, and
// nothing depends on its words. Meaning and failures are those of the calls in master_service.proto.
//
// Concurrency: everything on the executor.
class MaintenanceReport {
 public:
  explicit MaintenanceReport(Leader& leader) : leader_(leader) {}

  v1::GetMaintenanceResponse State(uint32_t moves_shown);
  v1::RepairState Repair();
  std::vector<v1::DrainState> Drains();
  v1::RebalanceState Rebalance(uint32_t moves_shown);
  // `done` runs once, unless the term ends before.
  void PlanRebalance(uint32_t moves_shown,
                     absl::AnyInvocable<void(absl::StatusOr<v1::RebalanceState>)> done);
  v1::CheckBalanceResponse Balance();

  // --- explanations.cc ---
  // Every registered chunk server, by index.
  std::vector<v1::ServerStatus> Servers();
  absl::StatusOr<v1::ChunkExplanation> ExplainChunk(ChunkHandle handle);
  absl::StatusOr<v1::ExplainResponse> ExplainServer(absl::string_view server_id);

 private:
  v1::DrainState DrainOf(const v1::RegisteredServer& server);
  // What is kept since the metadata proved to be an old copy; empty: nothing.
  std::string Quarantined();
  // Why the server cannot be emptied now; empty: nothing is in the way.
  std::string WhyNotDrained(ServerIndex server);
  v1::RebalanceState Describe(const RebalanceEpisode& episode, uint32_t moves_shown);
  // --- explanations.cc ---
  std::string NameOf(ServerIndex server) const;
  std::string StandingOf(const ReplicaStatus& replica) const;
  absl::StatusOr<v1::ChunkExplanation> ExplainStripe(ChunkHandle handle, const ChunkRecord& record);
  std::string NeedOf(const ChunkStatus& chunk);
  std::string HistoryLine(const CopyHistory::Entry& entry) const;

  Leader& leader_;
};

}  // namespace ballast::master
