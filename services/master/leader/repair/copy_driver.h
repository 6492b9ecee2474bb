// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <optional>
#include <set>
#include <utility>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "common/env/executor.h"
#include "protos/chunkserver_control_service.pb.h"
#include "services/master/maintenance/command_ledger.h"
#include "services/master/maintenance/repair/copy_scheduler.h"

namespace ballast::master {

class Leader;

// Makes copies and drives trims (docs/design/repair.md#moving-a-replica-safely): turns what CopyScheduler and TrimPlanner
// ask for into commands and log entries, and tells whoever offered a task how it ended. One for all
// that want copies: users, repair and rebalancing.
//
// Guarantees
//   * It waits for no tick: an offer, a result, a report and an applied entry each lead to a step
//     in one of the executor's next turns. (What only time tells comes by the leader's ticks.)
//   * When a move's outcome is told, the checks that the delete of the old replica waits for have
//     been sent to the others, as far as they can be reached.
//   * Every task's callback runs once, unless the process ends first, also after this object's end.
//
// Concurrency: everything on the executor. Logged trims go on under every later leader.
class CopyDriver {
 public:
  // The task's own outcome. Or, if this node stops leading:
  //   UNAVAILABLE / NOT_LEADER, NOT_READY   it was not begun
  //   UNAVAILABLE / OUTCOME_UNKNOWN         it was; another leader may finish it
  // Never called inside the call that it was given to.
  using Done = absl::AnyInvocable<void(absl::StatusOr<CopyOutcome>)>;

  explicit CopyDriver(Leader& leader);

  void Offer(const CopyTask& task, Done done);
  // As CopyScheduler::OfferNow; `done` runs only if this is OK.
  absl::Status OfferNow(const CopyTask& task, Done done);
  // Moves a replica between two servers (ids as registered).
  void Move(ChunkHandle handle, absl::string_view from_server_id, absl::string_view to_server_id,
            Done done);

  // --- events ---
  // `command`: what it was, if it is known and had no result yet.
  void OnCommandResult(ServerIndex server, const v1::CommandResult& result,
                       const std::optional<CommandLedger::Order>& command);
  // Something was reported, or a session began anew.
  void OnReport() { step_.Soon(); }
  // The term ends: every task is told `status` or OUTCOME_UNKNOWN.
  void End(const absl::Status& status);

  // Looks at everything now.
  void Step();

  CopyScheduler scheduler;
  TrimPlanner trims;

  // `done` runs when the proposal has ended, however.
  void ProposeTrim(ChunkHandle handle, ServerIndex server, uint32_t keep,
                   absl::AnyInvocable<void()> done);
  // The beginning or the end of a trim of this chunk is proposed, and not applied yet.
  bool IsLoggingTrim(ChunkHandle handle) const;

 private:
  using TrimKey = std::pair<ChunkHandle, ServerIndex>;

  void Answer(Done done, absl::StatusOr<CopyOutcome> outcome);
  void SendReplicate(const CopyEffects::Replicate& order);
  void ProposeLocation(const CopyEffects::Log& log);
  uint64_t CarryOut(const TrimStep& step);  // the command's id; 0: none
  void ProposeTrimEnd(const TrimStep& step);
  void Finish(CopyEffects::Finished& finished);

  Leader& leader_;
  std::map<CopyId, Done> waiting_;
  std::multiset<ChunkHandle> beginning_;  // chunks of which a trim is proposed
  std::set<TrimKey> ending_;              // trims whose end is proposed
  LaterRun step_;
  Lifetime life_;
};

// OK, or INVALID_ARGUMENT naming the field.
absl::Status Check(const v1::MoveReplicasRequest& request);

// Makes all moves of a checked request, at the same time as far as their limits allow, and calls
// `done` once when all have ended: OK with `response` filled, or, if this node stopped leading
// meanwhile, with NOT_LEADER or NOT_READY if nothing was begun, otherwise OUTCOME_UNKNOWN.
//
// Concurrency: on the executor; `done` runs there, never inside the call. Request and response
// live until then.
void RunMoves(CopyDriver& copies, const v1::MoveReplicasRequest& request,
              v1::MoveReplicasResponse& response, absl::AnyInvocable<void(absl::Status)> done);

}  // namespace ballast::master
