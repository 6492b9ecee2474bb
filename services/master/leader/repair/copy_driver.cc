// SPDX-License-Identifier: Apache-2.0
#include "services/master/leader/repair/copy_driver.h"

#include <memory>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "common/base/log.h"
#include "common/types/error.h"
#include "services/master/leader/erasure/stripe_scrub.h"
#include "services/master/leader/leader.h"
#include "services/master/leader/proposer.h"
#include "services/master/metadata/results.h"

namespace ballast::master {
namespace {

constexpr size_t kTextMax = 256;
constexpr size_t kTrimsExaminedMax = 512;  // in one step, beside those that have just changed
constexpr size_t kTrimEndsMax = 512;       // proposed and not answered yet
// Above the usual limit, so that a backlog of other checks cannot take every place.
constexpr size_t kUrgentVerifiesMax = CommandSender::kVerifiesMax + 8;

// A server's word for what became of its command.
absl::Status StatusOf(const v1::CommandResult& result) {
  if (result.code() == 0) {
    return absl::OkStatus();
  }
  const auto reason = static_cast<v1::Reason>(result.reason());
  const std::string text = result.text().substr(0, kTextMax);
  return v1::Reason_IsValid(reason) && reason != v1::REASON_UNSPECIFIED
             ? MakeError(reason, text)
             : MakeError(v1::REASON_COPY_FAILED, text);
}

// How to compute a fragment from its siblings.
v1::Command::Derivation RebuildOf(Leader& leader, const StripeStatus& stripe) {
  const auto index = static_cast<int>(stripe.index);
  v1::Command::Derivation derivation;
  if (stripe.bundled()) {
    *derivation.mutable_bundle() = leader.DescribeBundle(stripe.chunk.shard(), *stripe.bundle);
    derivation.mutable_bundle()->mutable_pieces(index)->clear_replicas();
  } else {
    *derivation.mutable_source() = leader.DescribeStripe(stripe.chunk);
    derivation.mutable_source()->mutable_fragments(index)->clear_replicas();
  }
  stripe.layout.profile.CopyTo(derivation);
  derivation.set_index(stripe.index);
  return derivation;
}

// A leader's knowledge as decisions about copies and trims see it.
class LeaderCopyView final : public CopyView {
 public:
  explicit LeaderCopyView(Leader& leader) : leader_(leader), fleet_(leader.fleet) {}

  std::optional<ChunkStatus> FindChunk(ChunkHandle handle) const override {
    return fleet_.FindChunk(handle);
  }
  ServerStanding FindServer(ServerIndex server) const override {
    ServerStanding standing;
    const v1::RegisteredServer* const entry = fleet_.directory().Find(server);
    standing.removed = entry != nullptr && entry->state() == v1::SERVER_STATE_REMOVED;
    if (entry == nullptr || standing.removed) {
      return standing;
    }
    standing.registered = true;
    standing.draining = entry->state() == v1::SERVER_STATE_DRAINING;
    standing.liveness = fleet_.liveness.state(server);
    standing.holder = fleet_.liveness.holder(server);
    standing.heartbeat_count = fleet_.liveness.heartbeat_count(server);
    if (const ServerReport* const report = fleet_.FindReport(server)) {
      standing.loading = report->health == v1::SERVER_HEALTH_LOADING;
      standing.takes_replicas = MayTakeReplicas(*entry) && report->health == v1::SERVER_HEALTH_OK;
      standing.free_bytes = fleet_.FreeBytes(server);
    }
    return standing;
  }
  std::optional<uint32_t> HeldBytes(ServerIndex server, ChunkHandle handle) const override {
    const std::optional<ReplicaFacts> facts = fleet_.replicas.HeldFacts(server, handle);
    return facts.has_value() ? std::optional<uint32_t>(facts->length_bytes) : std::nullopt;
  }
  bool HoldsCorrupt(ServerIndex server, ChunkHandle handle) const override {
    const std::optional<ReplicaFacts> facts = fleet_.replicas.HeldFacts(server, handle);
    return facts.has_value() && facts->corrupt;
  }
  bool IsTrimmed(ServerIndex server, ChunkHandle handle) const override {
    const TrimSet* const trims = leader_.catalog().trims(handle.shard());
    return trims != nullptr && trims->Contains(handle.sequence(), server);
  }
  bool IsListComplete(ServerIndex server, ShardId shard) const override {
    return fleet_.replicas.IsComplete(server, shard);
  }
  bool KeepsSpread(ChunkHandle handle, ServerIndex from, ServerIndex to) const override {
    const std::optional<ChunkStatus> chunk = fleet_.FindSettledChunk(handle);
    const ClusterView& view = fleet_.Servers();
    const int source = view.PositionOf(from);
    const int target = view.PositionOf(to);
    if (!chunk.has_value() || source < 0 || target < 0) return true;
    // It still relies on its place among its siblings.
    if (chunk->unbundling() && chunk->present() < static_cast<int>(chunk->wanted_replicas)) {
      return false;
    }
    if (chunk->placed_as_fragment()) {
      return chunk->stripe->FitsAt(view, target) || !chunk->stripe->FitsAt(view, source);
    }
    const auto is_shared = [&](int position) {
      return chunk->Count([&](const ReplicaStatus& other) {
        return other.counts && other.server != from &&
               view.ZoneAt(other.position) == view.ZoneAt(position);
      }) > 0;
    };
    return !is_shared(target) || is_shared(source);
  }
  bool IsSettled(ShardId shard) const override { return fleet_.IsSettled(shard); }
  bool IsUnderWay(ServerIndex server, CommandKind kind, ChunkHandle handle) const override {
    return leader_.commands.ledger.IsUnderWay(server, kind, handle);
  }
  uint64_t LastCommand() const override { return leader_.commands.ledger.last_id(); }
  uint64_t LastOldCommand() const override { return leader_.commands.ledger.last_old_id(); }

 private:
  Leader& leader_;
  Fleet& fleet_;
};

constexpr int kMovesMax = 1024;

struct Gathering {
  v1::MoveReplicasResponse* response = nullptr;
  int missing = 0;
  absl::AnyInvocable<void(absl::Status)> done;
  bool some_begun = false;    // certainly
  absl::Status failure = {};  // of the call
};

void Take(Gathering& gathering, int index, absl::StatusOr<CopyOutcome> outcome) {
  if (!outcome.ok()) {
    const bool unknown = ReasonOf(outcome.status()) == v1::REASON_OUTCOME_UNKNOWN;
    if (gathering.failure.ok() || unknown) {
      gathering.failure = outcome.status();
    }
  } else {
    const absl::Status& status = outcome->status;
    v1::MoveReplicasResponse::Outcome& entry = *gathering.response->mutable_outcomes(index);
    entry.set_bytes_copied(outcome->bytes_copied);
    SetStatus(status, entry);
    gathering.some_begun |= status.ok() || outcome->bytes_copied > 0;
  }
  if (--gathering.missing > 0) {
    return;
  }
  if (!gathering.failure.ok() && gathering.some_begun) {
    gathering.failure = MakeError(v1::REASON_OUTCOME_UNKNOWN,
                                  "the leader changed after some of the moves were made");
  }
  gathering.done(gathering.failure);
}

}  // namespace

CopyDriver::CopyDriver(Leader& leader)
    : leader_(leader), step_(leader.executor(), [this] { Step(); }) {
  for (const ShardId shard : leader.catalog().owned_shards()) {
    if (!leader.catalog().trims(shard)->empty()) {
      trims.NoteShard(shard);
    }
  }
}

void CopyDriver::Answer(Done done, absl::StatusOr<CopyOutcome> outcome) {
  leader_.executor().Post([done = std::move(done), outcome = std::move(outcome)]() mutable {
    done(std::move(outcome));
  });
}

// --- tasks ---------------------------------------------------------------------------------------

void CopyDriver::Offer(const CopyTask& task, Done done) {
  const absl::StatusOr<CopyId> id = scheduler.Offer(task, leader_.Now());
  if (!id.ok()) {
    Answer(std::move(done), CopyOutcome{id.status(), 0});
    return;
  }
  waiting_.emplace(*id, std::move(done));
  step_.Soon();
}

absl::Status CopyDriver::OfferNow(const CopyTask& task, Done done) {
  const absl::StatusOr<CopyId> id =
      scheduler.OfferNow(task, LeaderCopyView(leader_), leader_.Now());
  if (id.ok()) {
    waiting_.emplace(*id, std::move(done));
    step_.Soon();
  }
  return id.status();
}

void CopyDriver::Move(ChunkHandle handle, absl::string_view from_server_id,
                      absl::string_view to_server_id, Done done) {
  const ServerDirectory& directory = leader_.fleet.directory();
  if (!directory.known()) {
    Answer(std::move(done), RegistryUnknown());
    return;
  }
  const v1::RegisteredServer* const from = directory.FindById(from_server_id);
  const v1::RegisteredServer* const to = directory.FindById(to_server_id);
  if (from == nullptr || to == nullptr) {
    Answer(std::move(done),
           CopyOutcome{MakeError(v1::REASON_UNKNOWN_SERVER, from == nullptr
                                                                ? "from_server_id is not registered"
                                                                : "to_server_id is not registered"),
                       0});
    return;
  }
  if (handle.shard().value() < leader_.machine().shard_count()) {
    const absl::StatusOr<const Shard*> shard = leader_.machine().Serving(handle.shard());
    if (!shard.ok() || !(*shard)->owned()) {
      // Whoever asks finds the group that sees to this chunk.
      Answer(
          std::move(done),
          CopyOutcome{shard.ok() ? NotReadyError("the chunk's shard is migrating to another group",
                                                 absl::Milliseconds(100))
                                 : shard.status(),
                      0});
      return;
    }
  }
  Offer({handle, ServerIndex(to->server_index()), ServerIndex(from->server_index()),
         CopyPurpose::kRequested},
        std::move(done));
}

void CopyDriver::End(const absl::Status& status) {
  for (auto& [id, done] : std::exchange(waiting_, {})) {
    Answer(std::move(done), scheduler.HasBegun(id)
                                ? MakeError(v1::REASON_OUTCOME_UNKNOWN,
                                            "the leader changed while the replica was copied")
                                : status);
  }
}

void CopyDriver::Finish(CopyEffects::Finished& finished) {
  const CopyTask& task = finished.task;
  const absl::Status& status = finished.outcome.status;
  const bool unbundles = task.purpose == CopyPurpose::kDrain && task.trim_from == ServerIndex(0);
  Log(status.ok() ? (unbundles ? LogLevel::kDebug : LogLevel::kInfo) : LogLevel::kWarning,
      status.ok() ? "master.replica_copied" : "master.copy_failed",
      {{"chunk", task.handle.ToString()},
       {"target", task.target.value()},
       {"source_trimmed", task.trim_from.value()},
       {"purpose", CopyPurposeName(task.purpose)},
       {"bytes", finished.outcome.bytes_copied},
       {"error", status.message()}});
  if (auto waiting = waiting_.extract(finished.copy)) {
    waiting.mapped()(std::move(finished.outcome));
  }
}

// --- events --------------------------------------------------------------------------------------

void CopyDriver::OnCommandResult(ServerIndex server, const v1::CommandResult& result,
                                 const std::optional<CommandLedger::Order>& command) {
  const absl::Status status = StatusOf(result);
  scheduler.OnResult(server, result.command_id(), status, result.bytes());
  leader_.conversions.OnCommandResult(server, result.command_id(), status);
  leader_.bundles.OnCommandResult(server, result.command_id(), status);
  if (!command.has_value()) return step_.Soon();
  if (command->kind == CommandKind::kVerify) {
    if (status.ok()) {
      leader_.fleet.replicas.OnVerified(server, command->handle);
      trims.OnChecked(server, command->handle, result.command_id());
      leader_.bundles.OnIntact(server, command->handle, result.command_id());
      leader_.inherited_spares.OnIntact(server, command->handle, result.command_id());
    } else {
      leader_.OnUnsound(server, command->handle);
    }
    leader_.checks.OnChecked(server, command->handle, status);
    leader_.adoption.OnChecked(server, result);
  } else if (command->kind == CommandKind::kReplicate) {
    if (status.ok() && result.bytes() > 0) {
      leader_.bundles.OnIntact(server, command->handle, result.command_id());
    }
    leader_.parity_adoption.OnDerived(result);
    leader_.scrub.OnDerived(command->handle, status);
    leader_.checks.OnChecked(server, command->handle, status, /*of_parity=*/true);
  } else if (command->kind == CommandKind::kLabel) {
    leader_.adoption.OnLabel(result);
    leader_.parity_adoption.OnLabel(result);
  } else if (command->kind == CommandKind::kKeep && status.ok()) {
    trims.OnKept(server, command->handle);
    leader_.commands.ledger.Cancel(server, CommandKind::kDelete, command->handle);
  } else if (command->kind == CommandKind::kDelete) {
    leader_.commands.OnDeleteResult(server, command->handle, status);
    if (status.ok()) trims.OnDeleted(server, command->handle);
  }
  step_.Soon();
}

// --- a step --------------------------------------------------------------------------------------

void CopyDriver::Step() {
  if (scheduler.empty() && !trims.active()) {
    return;
  }
  const LeaderCopyView view(leader_);
  CopyEffects effects;
  scheduler.Step(view, leader_.Now(), effects);
  for (const CopyEffects::Replicate& order : effects.replicates) {
    SendReplicate(order);
  }
  for (const CopyEffects::Verify& order : effects.verifies) {
    leader_.commands.Verify(order.server, order.handle);
  }
  for (const CopyEffects::Log& log : effects.logs) {
    ProposeLocation(log);
  }
  if (trims.active()) {
    trims.Step(view, leader_.catalog(), kTrimsExaminedMax,
               [this](const TrimStep& step) { return CarryOut(step); });
  }
  leader_.commands.Flush();
  // Last, so that whoever is told finds the commands that follow from it on their way.
  for (CopyEffects::Finished& finished : effects.finished) {
    Finish(finished);
  }
  if (!effects.finished.empty()) {
    step_.Soon();  // others may begin
    leader_.bundles.OnReport();
  }
}

void CopyDriver::SendReplicate(const CopyEffects::Replicate& order) {
  const CopyTask& task = order.task;
  v1::Command::Replicate replicate;
  replicate.set_length_bytes(order.length_bytes);
  replicate.set_crc32c(order.crc32c.value);
  replicate.set_traffic(BudgetOf(task.purpose) == CopyBudget::kRepair
                            ? v1::TRAFFIC_CLASS_REPAIR
                            : v1::TRAFFIC_CLASS_REBALANCE);
  replicate.set_total_share_ppm(order.share_ppm);
  if (const std::optional<ChunkStatus> chunk = leader_.fleet.FindChunk(task.handle)) {
    replicate.set_deferrable(task.purpose == CopyPurpose::kRepair && chunk->copies_at_hand() > 1);
    replicate.set_uses_reserve(chunk->may_use_reserve() || leader_.bundles.IsForming(task.handle));
    if (replicate.uses_reserve() && task.purpose != CopyPurpose::kRepair) {
      replicate.set_traffic(leader_.bundles.traffic());
    }
  }
  if (order.rebuilds) {
    *replicate.mutable_derivation() =
        RebuildOf(leader_, *leader_.fleet.FindChunk(task.handle)->stripe);
  } else {
    for (ServerIndex source : order.sources) {
      *replicate.add_sources() = leader_.fleet.LocationOf(*leader_.fleet.directory().Find(source));
    }
  }
  const ChunkTable& table = *leader_.catalog().chunks(task.handle.shard());
  if (const std::optional<uint64_t> sequence = table.ChunkOfFragment(task.handle.sequence())) {
    const ChunkHandle chunk(task.handle.shard(), *sequence);
    *replicate.mutable_label() = LabelOf(chunk, leader_.DescribeStripe(chunk));
  }
  if (order.is_first) {
    leader_.fleet.Promise(task.target, order.length_bytes, leader_.Now());
  }
  const uint64_t id = leader_.commands.Replicate(task.target, task.handle, std::move(replicate));
  if (id != 0) {
    scheduler.OnOrdered(order.copy, id);
  }
}

void CopyDriver::ProposeLocation(const CopyEffects::Log& log) {
  std::vector<mlog::Command> commands = {CommandFor(log.handle.shard())};
  auto* const change = commands[0].mutable_update_locations()->add_changes();
  change->set_handle(log.handle.value());
  change->add_add_servers(log.add.value());
  if (log.drop != ServerIndex(0)) {
    change->add_drop_servers(log.drop.value());
  }
  if (log.trim != ServerIndex(0)) {
    commands.push_back(TrimCommand(log.handle, log.trim, log.keep));
    beginning_.insert(log.handle);
  }
  ProposeAll(leader_.proposer(), std::move(commands),
             life_.Guard([this, log, copy = log.copy](const ProposedResults& results) {
               if (log.trim != ServerIndex(0)) beginning_.erase(beginning_.find(log.handle));
               absl::Status status = FirstLogFailure(results);
               if (status.ok()) {
                 status = ToStatus(*results.back());
                 if (ReasonOf(status) == v1::REASON_INVALID_ARGUMENT) {
                   status = MakeError(v1::REASON_CHUNK_NOT_FOUND, "the chunk no longer exists");
                 }
               }
               scheduler.OnLogged(copy, status);
               step_.Soon();
             }));
}

// --- trims ---------------------------------------------------------------------------------------

void CopyDriver::ProposeTrim(ChunkHandle handle, ServerIndex server, uint32_t keep,
                             absl::AnyInvocable<void()> done) {
  beginning_.insert(handle);
  leader_.proposer().Propose(TrimCommand(handle, server, keep),
                             life_.Guard([this, handle, done = std::move(done)](
                                             const absl::StatusOr<mlog::Result>&) mutable {
                               beginning_.erase(beginning_.find(handle));
                               done();
                               step_.Soon();
                             }));
}

bool CopyDriver::IsLoggingTrim(ChunkHandle handle) const {
  const auto ending = ending_.lower_bound({handle, ServerIndex(0)});
  return beginning_.contains(handle) || (ending != ending_.end() && ending->first == handle);
}

uint64_t CopyDriver::CarryOut(const TrimStep& step) {
  switch (step.kind) {
    case TrimStep::Kind::kDelete:
      // The entry in flight may end this trim, or take away a replica that was checked for it.
      if (IsLoggingTrim(step.handle)) return 0;
      return leader_.commands.Delete(step.server, step.handle, step.length_bytes,
                                     v1::Command::Delete::CAUSE_TRIM);
    case TrimStep::Kind::kVerify:
      return leader_.commands.Verify(
          step.server, step.handle, step.urgent ? kUrgentVerifiesMax : CommandSender::kVerifiesMax);
    case TrimStep::Kind::kKeep:
      return leader_.commands.Keep(step.server, step.handle);
    case TrimStep::Kind::kRevoke:
    case TrimStep::Kind::kFinish:
      ProposeTrimEnd(step);
      break;
  }
  return 0;
}

void CopyDriver::ProposeTrimEnd(const TrimStep& step) {
  const TrimKey key(step.handle, step.server);
  if (ending_.size() >= kTrimEndsMax || !ending_.insert(key).second) {
    return;
  }
  const bool finished = step.kind == TrimStep::Kind::kFinish;
  mlog::Command command = CommandFor(step.handle.shard());
  if (finished) {
    command.mutable_finish_trim()->set_handle(step.handle.value());
    command.mutable_finish_trim()->set_server_index(step.server.value());
  } else {
    command.mutable_revoke_trim()->set_handle(step.handle.value());
    command.mutable_revoke_trim()->set_server_index(step.server.value());
  }
  leader_.proposer().Propose(
      std::move(command),
      life_.Guard([this, key, finished](const absl::StatusOr<mlog::Result>& result) {
        ending_.erase(key);
        if (!result.ok()) {
          return;  // the next tick tries again: a log that takes nothing refuses at once
        }
        // Bundling trims replicas of every small object.
        const bool routine = finished && leader_.bundles.Find(key.first).has_value();
        Log(routine ? LogLevel::kDebug : LogLevel::kInfo,
            finished ? "master.trim_finished" : "master.trim_revoked",
            {{"chunk", key.first.ToString()}, {"server", key.second.value()}});
        step_.Soon();
      }));
}

absl::Status Check(const v1::MoveReplicasRequest& request) {
  if (request.moves_size() == 0 || request.moves_size() > kMovesMax) {
    return InvalidArgument("moves must be 1..1024");
  }
  for (int i = 0; i < request.moves_size(); ++i) {
    const v1::MoveReplicasRequest::Move& move = request.moves(i);
    if (move.from_server_id().empty() || move.to_server_id().empty()) {
      return InvalidArgument(absl::StrCat("moves[", i, "] has no source or no target"));
    }
  }
  return absl::OkStatus();
}

void RunMoves(CopyDriver& copies, const v1::MoveReplicasRequest& request,
              v1::MoveReplicasResponse& response, absl::AnyInvocable<void(absl::Status)> done) {
  auto gathering =
      std::make_shared<Gathering>(Gathering{&response, request.moves_size(), std::move(done)});
  for (int i = 0; i < request.moves_size(); ++i) {
    response.add_outcomes();
    const v1::MoveReplicasRequest::Move& move = request.moves(i);
    copies.Move(ChunkHandle(move.handle()), move.from_server_id(), move.to_server_id(),
                [gathering, i](absl::StatusOr<CopyOutcome> outcome) {
                  Take(*gathering, i, std::move(outcome));
                });
  }
}

}  // namespace ballast::master
