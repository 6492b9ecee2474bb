// SPDX-License-Identifier: Apache-2.0
#include "services/master/leader/repair/maintenance_report.h"

#include <algorithm>
#include <cmath>
#include <map>
#include <optional>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "common/base/byte_units.h"
#include "common/base/status_macros.h"
#include "common/types/chunks/stripe.h"
#include "common/types/error.h"
#include "services/master/leader/erasure/stripe_scrub.h"
#include "services/master/leader/leader.h"
#include "services/master/metadata/chunks/chunk_table.h"

namespace ballast::master {
namespace {

constexpr double kMegabyte = 1e6;

double Spread(const std::vector<double>& values) {
  const auto [low, high] = std::minmax_element(values.begin(), values.end());
  return values.empty() ? 0 : *high - *low;
}

// Seconds that `bytes` take at a limit; none without one.
std::optional<double> SecondsAt(uint64_t mbps, double bytes) {
  return mbps == 0 ? std::nullopt
                   : std::optional<double>(bytes / (static_cast<double>(mbps) * kMegabyte));
}

v1::Liveness ToProto(LivenessState state) {
  switch (state) {
    case LivenessState::kUnknown:
      return v1::LIVENESS_UNKNOWN;
    case LivenessState::kAlive:
      return v1::LIVENESS_ALIVE;
    case LivenessState::kSuspect:
      return v1::LIVENESS_SUSPECT;
    case LivenessState::kDead:
      return v1::LIVENESS_DEAD;
  }
  return v1::LIVENESS_UNSPECIFIED;
}

std::string HealthText(const ServerReport& report) {
  if (!report.health_text.empty()) {
    return report.health_text;
  }
  switch (report.health) {
    case v1::SERVER_HEALTH_OK:
      return "ok";
    case v1::SERVER_HEALTH_LOADING:
      return "loading";
    case v1::SERVER_HEALTH_DEGRADED:
      return "degraded";
    case v1::SERVER_HEALTH_STOPPING:
      return "stopping";
    case v1::SERVER_HEALTH_FAILED:
      return "its disk has failed";
    default:
      return "";
  }
}

std::string HandleStandingText(HandleStanding standing) {
  switch (standing) {
    case HandleStanding::kNotOurs:
      return "of a shard that this group does not serve";
    case HandleStanding::kReferenced:
      return "in use";
    case HandleStanding::kGarbage:
      return "garbage: nothing refers to it any more; its replicas are being deleted";
    case HandleStanding::kUnaccounted:
      return "quarantined: not in the metadata; kept";
  }
  return "";
}

}  // namespace

v1::GetMaintenanceResponse MaintenanceReport::State(uint32_t moves_shown) {
  v1::GetMaintenanceResponse response;
  *response.mutable_repair() = Repair();
  *response.mutable_rebalance() = Rebalance(moves_shown);
  for (v1::DrainState& drain : Drains()) {
    *response.add_drains() = std::move(drain);
  }
  for (const ShardId shard : leader_.catalog().owned_shards()) {
    response.set_trims(response.trims() + leader_.catalog().trims(shard)->size());
  }
  if (!leader_.fleet.directory().settings().protections().empty()) {
    leader_.conversions.UpdatePolicy();
    *response.mutable_protection() = leader_.conversions.State();
  }
  const auto add_stuck = [&response](const std::string& work, const FailingChunks& failing) {
    const std::string chunks = failing.DescribeStuck();
    if (!chunks.empty()) response.add_stuck(absl::StrCat(work, " keeps failing for ", chunks));
  };
  add_stuck("repair or draining", leader_.repair.failing());
  add_stuck("rebalancing", leader_.rebalance.failing());
  add_stuck("rebalancing into copysets", leader_.rebalance.failing_gathers());
  add_stuck("conversion", leader_.conversions.failing());
  add_stuck("bundling", leader_.bundles.failing());
  for (const auto& [index, failing] : leader_.commands.failing_deletes()) {
    if (const v1::RegisteredServer* const server = leader_.fleet.directory().Find(index)) {
      add_stuck("deletion on " + server->name(), failing);
    }
  }
  return response;
}

// --- repair --------------------------------------------------------------------------------------

v1::RepairState MaintenanceReport::Repair() {
  const RepairLoop& repair = leader_.repair;
  const RepairQueue::Counts& counts = repair.queue().counts();
  const CopyScheduler& copies = leader_.copies.scheduler;
  const CopyHistory::Totals& totals = copies.history().totals(CopyPurpose::kRepair);
  const auto needs = [&](NeedClass need) { return counts.needs[static_cast<size_t>(need)]; };
  v1::RepairState state;
  state.set_chunks_lost(counts.lost);
  state.set_chunks_one_left(needs(NeedClass::kOneLeft));
  state.set_chunks_two_left(needs(NeedClass::kTwoLeft));
  state.set_chunks_more_left(needs(NeedClass::kMoreLeft));
  state.set_chunks_surplus(needs(NeedClass::kSurplus));
  state.set_chunks_damaged(needs(NeedClass::kDamaged));
  state.set_chunks_misplaced(needs(NeedClass::kSpread));
  state.set_bytes_short(counts.bytes_short);
  state.set_shards_unsettled(counts.unsettled_shards);
  state.set_copies_under_way(copies.loads(CopyBudget::kRepair).under_way());
  state.set_copies_done(totals.done);
  state.set_copies_failed(totals.failed);
  state.set_bytes_copied(totals.bytes);
  const uint64_t rate = copies.history().RateOf(CopyPurpose::kRepair, leader_.Now());
  state.set_bytes_per_second(rate);
  // The rate says nothing about chunks that wait.
  const bool waits = !repair.blocked().empty() || repair.breaker().open();
  state.set_eta_ms(EtaMs(counts.bytes_short, std::nullopt, waits ? 0 : rate));
  state.set_only_last_copies(repair.breaker().open());
  if (repair.breaker().open()) {
    state.set_only_last_copies_ends_ms(
        absl::ToInt64Milliseconds(*repair.breaker().open_until() - leader_.Now()));
  }
  std::map<std::string, uint64_t, std::less<>> reasons;
  for (const auto& [handle, blocked] : repair.blocked()) {
    if (leader_.machine().HasChunk(handle)) ++reasons[blocked.why];
  }
  for (const auto& [why, count] : reasons) {
    state.add_blocked(absl::StrCat(count, count == 1 ? " chunk: " : " chunks: ", why));
  }
  state.set_quarantined(Quarantined());
  for (const ServerView& server : leader_.fleet.Servers().servers()) {
    if (state.quarantined().empty() || !server.managed || !server.live) continue;
    state.set_quarantined_bytes(state.quarantined_bytes() +
                                leader_.garbage.QuarantinedBytes(server.server));
  }
  const size_t old_shards = leader_.fleet.replicas.ChunksAbove().size();
  if (old_shards > 0) {
    state.add_blocked(absl::StrCat("nothing is levelled or deleted in ", old_shards,
                                   old_shards == 1 ? " shard: " : " shards: ", kMetadataMayBeOld));
  }
  const std::string held = repair.WhyNotTrim();
  if (!held.empty() && repair.queue().HasNeeds(NeedClass::kDrain, NeedClass::kSurplus)) {
    state.add_blocked(absl::StrCat("drains, misplaced, damaged and surplus replicas: ", held));
  }
  return state;
}

std::string MaintenanceReport::Quarantined() {
  uint64_t replicas = 0;
  for (const ServerView& server : leader_.fleet.Servers().servers()) {
    replicas += server.managed ? leader_.garbage.QuarantinedCount(server.server) : 0;
  }
  const bool was_old = absl::c_any_of(leader_.catalog().owned_shards(), [&](ShardId shard) {
    return leader_.catalog().marks(shard).quarantined_below > 0;
  });
  const bool searching = absl::c_any_of(leader_.catalog().owned_shards(), [&](ShardId shard) {
    return leader_.parity_adoption.Awaits(shard);
  });
  return replicas == 0 || !was_old
             ? ""
             : absl::StrCat(
                   "older metadata was restored: ", replicas,
                   " replicas that it cannot account for are kept so that no chunk is lost "
                   "('ballast fsck' names them)",
                   searching ? absl::StrCat("; ", kSearchingForParity, " among them") : "");
}

// --- drains --------------------------------------------------------------------------------------

std::vector<v1::DrainState> MaintenanceReport::Drains() {
  std::vector<v1::DrainState> drains;
  for (const v1::RegisteredServer& server : leader_.fleet.directory().registry().servers()) {
    if (server.state() == v1::SERVER_STATE_DRAINING) {
      drains.push_back(DrainOf(server));
    }
  }
  return drains;
}

v1::DrainState MaintenanceReport::DrainOf(const v1::RegisteredServer& server) {
  const ServerIndex index(server.server_index());
  v1::DrainState drain;
  drain.set_server_id(server.server_id());
  drain.set_name(server.name());
  const auto& draining = leader_.repair.queue().counts().draining;
  const auto found = draining.find(index);
  const auto own = found == draining.end() ? RepairQueue::Counts::Left() : found->second;
  const bool is_dead = leader_.fleet.liveness.state(index) == LivenessState::kDead;
  // Nothing more is moved from a dead server, or deleted on it.
  drain.set_bytes_left(own.bytes +
                       (is_dead ? 0 : own.trimmed_bytes + leader_.garbage.UnrecordedBytes(index)));
  const std::optional<uint64_t> held = leader_.fleet.replicas.WholeCount(index);
  drain.set_chunks_left(held.value_or(own.chunks));
  if (leader_.fleet.liveness.state(index) == LivenessState::kAlive && held == uint64_t{0}) {
    drain.set_done(true);
    drain.set_bytes_left(0);
    drain.set_progress_pct(100);
    return drain;
  }
  drain.set_progress_pct(leader_.repair.DrainedPct(index));
  drain.set_blocked(WhyNotDrained(index));
  drain.set_eta_ms(-1);
  if (drain.blocked().empty() && own.bytes > 0) {
    // Drains run side by side, so what was measured is shared by all of them.
    uint64_t all_bytes = 0;
    for (const auto& [other, left] : draining) {
      all_bytes += left.bytes;
    }
    drain.set_eta_ms(
        EtaMs(all_bytes,
              SecondsAt(leader_.fleet.directory().settings().rebalance_server_mbps(),
                        static_cast<double>(own.bytes)),
              leader_.copies.scheduler.history().RateOf(CopyPurpose::kDrain, leader_.Now())));
  }
  return drain;
}

std::string MaintenanceReport::WhyNotDrained(ServerIndex server) {
  const RepairLoop& repair = leader_.repair;
  if (leader_.fleet.liveness.state(server) == LivenessState::kDead) {
    return "it does not respond: what it held is rebuilt from the other disks";
  }
  if (repair.breaker().open()) {
    return "many disks stopped responding at once and may come back ('ballast repair all' ends the "
           "wait)";
  }
  if (std::string held = repair.WhyNotTrim(); !held.empty()) {
    return held;
  }
  std::map<absl::string_view, uint64_t> reasons;
  for (const auto& [handle, blocked] : repair.blocked()) {
    if (absl::c_linear_search(blocked.draining, server)) {
      ++reasons[blocked.why];
    }
  }
  if (!reasons.empty()) {
    const auto most = absl::c_max_element(
        reasons, [](const auto& a, const auto& b) { return a.second < b.second; });
    return absl::StrCat(most->first, leader_.inherited_spares.RetainsSealedChunks()
                                         ? "; interrupted writes may be the cause, which 'ballast "
                                           "fsck --purge all' deletes"
                                         : "");
  }
  if (leader_.inherited_spares.BlocksDrainOf(server)) {
    return "no other disk can take the data of interrupted writes";
  }
  const auto& draining = repair.queue().counts().draining;
  const auto left = draining.find(server);
  if (left != draining.end() && left->second.chunks == 0 && left->second.damaged > 0) {
    return absl::StrCat(left->second.damaged,
                        " damaged replicas lie there, which go when enough others are verified: "
                        "'ballast fsck' names them");
  }
  const uint64_t quarantined = leader_.garbage.QuarantinedCount(server);
  if ((left == draining.end() || left->second.chunks == 0) && quarantined > 0) {
    return absl::StrCat(quarantined,
                        " replicas lie there that the metadata cannot account for and nothing "
                        "deletes: 'ballast fsck' names them");
  }
  return "";
}

// --- rebalancing ---------------------------------------------------------------------------------

v1::RebalanceState MaintenanceReport::Rebalance(uint32_t moves_shown) {
  v1::RebalanceState state;
  state.set_phase(v1::RebalanceState::PHASE_IDLE);
  if (const auto& episode = leader_.rebalance.episode()) {
    using Phase = RebalanceEpisode::Phase;
    state = Describe(*episode, moves_shown);
    state.set_phase(episode->phase() == Phase::kEnded    ? v1::RebalanceState::PHASE_IDLE
                    : episode->phase() == Phase::kMoving ? v1::RebalanceState::PHASE_MOVING
                                                         : v1::RebalanceState::PHASE_PLANNING);
    if (episode->phase() == Phase::kEnded) {
      state.set_eta_ms(0);  // what failed is not tried again by this episode
    }
  } else {
    const BalanceGoal goal = leader_.rebalance.GoalNow();
    state.set_triggered(goal.triggered);
    state.set_mean_pct(goal.mean_pct);
    state.set_target_pct(goal.target_pct);
  }
  state.set_note(leader_.rebalance.note());
  return state;
}

void MaintenanceReport::PlanRebalance(
    uint32_t moves_shown, absl::AnyInvocable<void(absl::StatusOr<v1::RebalanceState>)> done) {
  auto shared = std::make_shared<decltype(done)>(std::move(done));
  const bool taken =
      leader_.rebalance.Plan([this, moves_shown, shared](const RebalanceEpisode& plan) {
        (*shared)(Describe(plan, moves_shown));
      });
  if (!taken) {
    (*shared)(MakeError(v1::REASON_OVERLOADED, "too many plans are in progress; try again soon"));
  }
}

v1::RebalanceState MaintenanceReport::Describe(const RebalanceEpisode& episode,
                                               uint32_t moves_shown) {
  BalanceGoal goal = episode.goal();
  if (episode.view().copysets() != nullptr) {
    // One side offers more than will move, so each of its servers is shown with its proportion.
    const auto expected = [&goal](uint64_t own, uint64_t all) {
      const double part =
          static_cast<double>(goal.bytes()) / std::max(static_cast<double>(all), 1.0);
      return static_cast<uint64_t>(static_cast<double>(own) * part);
    };
    for (ServerGoal& server : goal.servers) {
      server.shed_bytes = expected(server.shed_bytes, goal.shed_bytes);
      server.gain_bytes = expected(server.gain_bytes, goal.gain_bytes);
    }
  }
  const RebalanceEpisode::Progress& progress = episode.progress();
  const auto name = [this](ServerIndex server, auto& row) {
    if (const auto* const entry = leader_.fleet.directory().Find(server)) {
      row.set_server_id(entry->server_id());
      row.set_name(entry->name());
    }
  };
  const auto id_of = [this](ServerIndex server) {
    const v1::RegisteredServer* const entry = leader_.fleet.directory().Find(server);
    return entry == nullptr ? std::string() : entry->server_id();
  };
  v1::RebalanceState state;
  state.set_phase(v1::RebalanceState::PHASE_IDLE);
  state.set_triggered(goal.triggered);
  state.set_mean_pct(goal.mean_pct);
  state.set_target_pct(goal.target_pct);
  state.set_moves_planned(progress.moves_planned);
  state.set_bytes_planned(progress.bytes_planned);
  state.set_moves_done(progress.moves_done);
  state.set_moves_failed(progress.moves_failed);
  state.set_bytes_moved(progress.bytes_moved);
  state.set_moves_under_way(progress.under_way);
  std::vector<double> before;
  std::vector<double> after;
  uint64_t most = 0;  // that one server gives or gets
  for (const ServerView& server : episode.view().servers()) {
    if (!TakesPart(server)) {
      continue;
    }
    before.push_back(server.fill_pct());
    after.push_back(server.fill_pct());
    const auto own = absl::c_find_if(
        goal.servers, [&](const ServerGoal& other) { return other.server == server.server; });
    if (own == goal.servers.end()) {
      continue;
    }
    after.back() += 100 *
                    (static_cast<double>(own->gain_bytes) - static_cast<double>(own->shed_bytes)) /
                    static_cast<double>(server.capacity_bytes);
    most = std::max({most, own->shed_bytes, own->gain_bytes});
    v1::RebalanceServer& row = *state.add_servers();
    name(server.server, row);
    row.set_utilization_pct(before.back());
    row.set_planned_pct(after.back());
    row.set_shed_bytes(own->shed_bytes);
    row.set_gain_bytes(own->gain_bytes);
  }
  state.set_spread_points(Spread(before));
  state.set_planned_spread_points(Spread(after));
  // By the limits: what one server gives or gets, and the whole.
  const v1::Settings& settings = leader_.fleet.directory().settings();
  const uint64_t left =
      progress.bytes_planned - std::min(progress.bytes_planned, progress.bytes_moved);
  const double part_left =
      progress.bytes_planned == 0
          ? 1
          : static_cast<double>(left) / static_cast<double>(progress.bytes_planned);
  // A plan that is only shown has no rate of its own: what others do now says nothing of it.
  const auto& running = leader_.rebalance.episode();
  const uint64_t rate =
      running.has_value() && &episode == &*running
          ? leader_.copies.scheduler.history().RateOf(CopyPurpose::kRebalance, leader_.Now())
          : 0;
  state.set_eta_ms(EtaMs(
      left,
      std::max(SecondsAt(settings.rebalance_server_mbps(), static_cast<double>(most) * part_left),
               SecondsAt(settings.rebalance_total_mbps(), static_cast<double>(left))),
      rate));
  for (const BlockedBytes& blocked : episode.blocked()) {
    v1::RebalanceState::Blocked& row = *state.add_blocked();
    name(blocked.server, row);
    row.set_bytes(blocked.bytes);
    row.set_why(blocked.no_chunks
                    ? "it holds too few chunks of this cluster: its bytes are not ours to move"
                    : "no server may take the chunks it has: each holds them already, or zones "
                      "would be lost");
  }
  for (const PlannedMove& move : episode.FirstWaiting(moves_shown)) {
    v1::RebalanceState::Move& row = *state.add_moves();
    row.set_handle(move.handle.value());
    row.set_from_server_id(id_of(move.from));
    row.set_to_server_id(id_of(move.to));
    row.set_length_bytes(move.length_bytes);
    row.set_heat(HeatOfCode(move.heat));
  }
  return state;
}

v1::CheckBalanceResponse MaintenanceReport::Balance() {
  const ClusterView& servers = leader_.fleet.Servers();
  const Utilisation utilisation = MeasureUtilisation(servers);
  v1::CheckBalanceResponse response;
  response.set_average_utilization_pct(utilisation.mean_pct);
  response.set_threshold_points(kBalanceThresholdPoints);
  const auto add = [&](size_t position, v1::ServerUtilization& row) {
    const ServerView& server = servers.at(position);
    const v1::RegisteredServer& entry = *leader_.fleet.directory().Find(server.server);
    row.set_server_id(entry.server_id());
    row.set_name(entry.name());
    row.set_utilization_pct(server.utilization_pct);
  };
  for (const size_t position : utilisation.overloaded) {
    add(position, *response.add_overloaded());
  }
  for (const size_t position : utilisation.underloaded) {
    add(position, *response.add_underloaded());
  }
  return response;
}

// What MaintenanceReport says of one server or chunk.

// --- servers -------------------------------------------------------------------------------------

std::vector<v1::ServerStatus> MaintenanceReport::Servers() {
  const Fleet& fleet = leader_.fleet;
  leader_.headroom.Refresh();
  std::vector<v1::ServerStatus> statuses;
  for (const v1::RegisteredServer& server : fleet.directory().registry().servers()) {
    const ServerIndex index(server.server_index());
    const LivenessState state = fleet.liveness.state(index);
    v1::ServerStatus& status = statuses.emplace_back();
    status.set_server_id(server.server_id());
    status.set_server_index(server.server_index());
    status.set_address(fleet.LocationOf(server).address());
    status.set_zone(server.zone());
    status.set_name(server.name());
    status.set_no_placement(server.no_placement());
    status.set_liveness(ToProto(state));
    status.set_fails_writes(leader_.safety.FailsWrites(index, leader_.Now()));
    status.set_admin_state(server.state());
    const auto holder = fleet.liveness.holder(index);
    status.set_boot_epoch(holder.has_value() ? holder->boot_epoch : server.boot_epoch());
    // What a dead server holds does not count.
    status.set_chunk_count(state == LivenessState::kDead ? 0 : fleet.replicas.ReplicaCount(index));
    status.set_quarantined_count(leader_.garbage.QuarantinedCount(index));
    const auto ago = fleet.liveness.SinceHeartbeat(index, leader_.Now());
    status.set_last_heartbeat_ms_ago(ago.has_value() ? absl::ToInt64Milliseconds(*ago) : -1);
    if (const ServerReport* const report = fleet.FindReport(index)) {
      status.set_capacity_bytes(report->capacity_bytes);
      status.set_used_bytes(report->used_bytes);
      status.set_utilization_pct(report->utilization_pct);
      status.set_health(HealthText(*report));
      status.set_device_id(report->device_id);
      if (report->available_bytes.has_value()) status.set_available_bytes(*report->available_bytes);
      status.set_deleted_bytes(leader_.headroom.DeletedBytes(index));
      status.set_compacting_bytes(report->compacting_bytes);
      if (report->chunk_bytes.has_value()) status.set_chunk_bytes(*report->chunk_bytes);
      status.set_garbage_bytes(report->garbage_bytes);
      status.set_loading(report->health == v1::SERVER_HEALTH_LOADING);
    }
  }
  return statuses;
}

absl::StatusOr<v1::ExplainResponse> MaintenanceReport::ExplainServer(absl::string_view server_id) {
  v1::ExplainResponse response;
  for (v1::ServerStatus& status : Servers()) {
    if (status.server_id() == server_id) {
      *response.mutable_server() = std::move(status);
    }
  }
  if (!response.has_server()) {
    return MakeError(v1::REASON_UNKNOWN_SERVER, "no such chunk server is registered");
  }
  const v1::ServerStatus& status = response.server();
  const ServerIndex index(status.server_index());
  const ServerView* const server = leader_.fleet.Servers().Find(index);
  if (server != nullptr && TakesPart(*server)) {
    const Utilisation utilisation = MeasureUtilisation(leader_.fleet.Servers());
    const double off = server->utilization_pct - utilisation.tier_mean_pct[server->tier];
    response.add_notes(absl::StrFormat(
        "%.1f %% full, %.1f points %s the mean of %d servers%s", server->utilization_pct,
        std::abs(off), off < 0 ? "below" : "above",
        absl::c_count_if(leader_.fleet.Servers().servers(),
                         [&](const ServerView& other) {
                           return TakesPart(other) && other.tier == server->tier;
                         }),
        std::abs(off) > kBalanceThresholdPoints ? ": rebalancing is called for" : ""));
  }
  if (!status.health().empty() && status.health() != "ok") {
    response.add_notes(absl::StrCat("reported health: ", status.health()));
  }
  for (const CopyBudget budget : {CopyBudget::kRepair, CopyBudget::kRebalance}) {
    const CopyLoad& load = leader_.copies.scheduler.loads(budget).Of(index);
    if (load.incoming + load.outgoing > 0) {
      response.add_notes(absl::StrCat(budget == CopyBudget::kRepair ? "repair" : "rebalancing",
                                      ": receives ", load.incoming, " copies, sends ",
                                      load.outgoing));
    }
  }
  if (server != nullptr && !server->accepts) {
    response.add_notes(
        "takes no new replicas: it is not alive, not active, loading, unhealthy or "
        "registered without placement");
  }
  for (const v1::DrainState& drain : Drains()) {
    if (drain.server_id() == server_id) {
      response.add_notes(
          drain.done()
              ? std::string("drained: it can be taken away")
              : absl::StrFormat("draining: %d chunks, %s left (%.0f %%)%s%s", drain.chunks_left(),
                                FormatBytes(drain.bytes_left()), drain.progress_pct(),
                                drain.blocked().empty() ? "" : "; ", drain.blocked()));
    }
  }
  return response;
}

// --- chunks --------------------------------------------------------------------------------------

std::string MaintenanceReport::NameOf(ServerIndex server) const {
  const v1::RegisteredServer* const entry = leader_.fleet.directory().Find(server);
  if (entry == nullptr) {
    return absl::StrCat("server number ", server.value());
  }
  return entry->name().empty() ? absl::StrCat(entry->server_id(), " (", entry->address(), ")")
                               : entry->name();
}

std::string MaintenanceReport::StandingOf(const ReplicaStatus& replica) const {
  if (replica.trimmed) {
    return "being trimmed: it does not count and is deleted once enough others are verified";
  }
  if (replica.damaged) {
    return "damaged: never served; goes when enough others are verified";
  }
  if (replica.missing) {
    return "missing from its server's report: does not count";
  }
  if (replica.away) {
    return "counts, though its server's process seems to have ended";
  }
  if (replica.counts) {
    return replica.verified ? "counts, verified" : "counts, not verified since its server's start";
  }
  if (replica.expected) {
    return replica.current ? "just written: its server has not reported it yet"
                           : "not confirmed: its server's report is not complete yet";
  }
  switch (leader_.fleet.liveness.state(replica.server)) {
    case LivenessState::kDead: {
      const ServerReport* const report = leader_.fleet.FindReport(replica.server);
      return report != nullptr && report->health == v1::SERVER_HEALTH_FAILED
                 ? "on a server whose disk has failed: does not count"
                 : "on a dead server: does not count";
    }
    case LivenessState::kUnknown:
      return "on a server that was not heard of since this leader began";
    default:
      return "does not count";
  }
}

std::string MaintenanceReport::NeedOf(const ChunkStatus& chunk) {
  const Assessment assessment = Assess(leader_.fleet.Servers(), chunk);
  std::string need;
  switch (assessment.need) {
    case ChunkNeed::kNone:
      return "";
    case ChunkNeed::kLost:
      if (chunk.stripe.has_value()) {
        return "is missing, and too few other fragments are left to rebuild it: bring back their "
               "disks";
      }
      return "no copy can be read: bring back one of its disks";
    case ChunkNeed::kCopy:
      need = chunk.rebuildable() ? "is missing, and can be rebuilt from the other fragments"
                                 : absl::StrCat("has ", chunk.at_hand(), " of ",
                                                chunk.wanted_replicas, " replicas");
      break;
    case ChunkNeed::kDrain:
    case ChunkNeed::kLeave:
      need = "has a copy on a disk that is being drained";
      break;
    case ChunkNeed::kSpread:
      need = chunk.stripe.has_value()
                 ? "is too close to other fragments, and there is space elsewhere"
                 : "has two replicas in one zone, and there is room in another";
      break;
    case ChunkNeed::kUnbundle:
      need = "is getting its replicas back, because its bundle is being replaced";
      break;
    case ChunkNeed::kRelocate:
      need = absl::StrCat("is not yet on the disks of its class ",
                          StorageClassName(chunk.storage_class));
      break;
    case ChunkNeed::kGather:
      need = "is not within one copyset, and is moved while automatic rebalancing is on";
      break;
    case ChunkNeed::kTrim:
      need = absl::StrCat("has ", chunk.staying(), " replicas, ", chunk.wanted_replicas,
                          " are wanted: the surplus goes from the fullest server, some time after "
                          "the last server died or came back");
      break;
    case ChunkNeed::kDamaged:
      return "has a damaged replica, which goes when the others are verified";
  }
  if (leader_.copies.scheduler.HasChunk(chunk.handle)) {
    return need + "; a copy is under way";
  }
  const auto blocked = leader_.repair.blocked().find(chunk.handle);
  if (blocked != leader_.repair.blocked().end()) {
    return absl::StrCat(need, "; cannot be copied now: ", blocked->second.why);
  }
  if (assessment.need == ChunkNeed::kCopy && assessment.urgency > 1 &&
      leader_.repair.breaker().open()) {
    return need +
           "; waits, since many disks stopped responding at once and may come back "
           "('ballast repair all' ends that)";
  }
  return assessment.need == ChunkNeed::kTrim ? need : need + "; waits for its turn";
}

std::string MaintenanceReport::HistoryLine(const CopyHistory::Entry& entry) const {
  const CopyTask& task = entry.task;
  const bool is_move = task.trim_from != ServerIndex(0);
  return absl::StrCat(
      absl::FormatDuration(absl::Seconds(absl::ToInt64Seconds(leader_.Now() - entry.at))),
      " ago: ", CopyPurposeName(task.purpose),
      is_move ? absl::StrCat(": moved from ", NameOf(task.trim_from)) : std::string(": copied"),
      " to ", NameOf(task.target),
      entry.status.ok() ? std::string()
                        : absl::StrCat(", failed: ", std::string(entry.status.message())));
}

absl::StatusOr<v1::ChunkExplanation> MaintenanceReport::ExplainStripe(ChunkHandle handle,
                                                                      const ChunkRecord& record) {
  const StripeLayout layout = *record.stripe();
  if (!layout.profile.coded()) return ExplainChunk(ChunkHandle(handle.shard(), layout.first));
  v1::ChunkExplanation explanation;
  explanation.set_handle(handle.value());
  explanation.set_standing(HandleStandingText(HandleStanding::kReferenced));
  explanation.set_length_bytes(record.length_bytes());
  layout.profile.CopyTo(explanation);
  for (uint64_t sequence = layout.first; sequence < layout.end(); ++sequence) {
    ASSIGN_OR_RETURN(*explanation.add_fragments(),
                     ExplainChunk(ChunkHandle(handle.shard(), sequence)));
  }
  const uint32_t readable = CountReadableFragments(leader_.DescribeStripe(handle));
  if (readable < layout.profile.fragments()) {
    explanation.set_need(absl::StrCat("has ", readable, " of ", layout.profile.fragments(),
                                      " fragments, and needs ", layout.profile.data,
                                      " to be read"));
  }
  if (leader_.conversions.IsConverting(handle)) explanation.add_history("now: being converted");
  return explanation;
}

absl::StatusOr<v1::ChunkExplanation> MaintenanceReport::ExplainChunk(ChunkHandle handle) {
  if (const ChunkTable* const table = leader_.catalog().chunks(handle.shard())) {
    const auto record = table->GetChunk(handle.sequence());
    if (record.has_value() && record->stripe().has_value()) return ExplainStripe(handle, *record);
  }
  const HandleStanding standing = leader_.catalog().StandingOf(handle);
  v1::ChunkExplanation explanation;
  explanation.set_handle(handle.value());
  explanation.set_standing(HandleStandingText(standing));
  const std::optional<ChunkStatus> chunk = leader_.fleet.FindChunk(handle);
  if (!chunk.has_value()) {
    if (standing == HandleStanding::kNotOurs) {
      return MakeError(v1::REASON_CHUNK_NOT_FOUND, "this group does not serve the chunk's shard");
    }
    return explanation;
  }
  if (chunk->bundled()) {
    const StripeStatus& bundle = *chunk->stripe;
    const bool is_parity = bundle.index >= bundle.layout.profile.data;
    explanation.set_standing(absl::StrCat(
        is_parity            ? "parity"
        : bundle.is_member() ? "member"
                             : "deleted member",
        " of the ", bundle.layout.profile.ToString(), " bundle ", bundle.chunk.ToString(),
        ", which has ",
        bundle.Fragments([](const ReplicaStatus& r) { return r.at_hand() && !r.missing; }), " of ",
        bundle.layout.profile.fragments(), " pieces"));
    for (uint32_t i = 0; i < bundle.layout.profile.fragments(); ++i) {
      const std::optional<ChunkStatus> piece = leader_.fleet.FindChunk(bundle.HandleOf(i));
      if (!piece.has_value() || piece->handle == handle) continue;
      std::string places;
      for (const ReplicaStatus& replica : piece->replicas) {
        if (!replica.at_hand() || replica.missing) continue;
        absl::StrAppend(&places, places.empty() ? "on " : ", ", NameOf(replica.server));
      }
      if (places.empty()) places = "unavailable";
      explanation.add_history(
          absl::StrCat("now: ", i < bundle.layout.profile.data ? "member " : "parity ",
                       piece->handle.ToString(), " is ", places));
    }
  } else if (chunk->stripe.has_value()) {
    const StripeStatus& stripe = *chunk->stripe;
    explanation.set_standing(
        absl::StrCat(stripe.index < stripe.layout.profile.data ? "data" : "parity", " fragment ",
                     stripe.index, " of chunk ", stripe.chunk.ToString()));
  }
  explanation.set_length_bytes(chunk->length_bytes);
  explanation.set_wanted_replicas(chunk->wanted_replicas);
  ChunkTable& table = *leader_.catalog().chunks(handle.shard());
  table.DecayHeat(handle.sequence(), handle.sequence() + 1, leader_.HeatEpoch());
  explanation.set_heat(HeatOfCode(table.Get(handle.sequence())->heat()));
  for (const ReplicaStatus& replica : chunk->replicas) {
    v1::ChunkExplanation::Replica& row = *explanation.add_replicas();
    if (const auto* const entry = leader_.fleet.directory().Find(replica.server)) {
      row.set_server_id(entry->server_id());
    }
    row.set_name(NameOf(replica.server));
    row.set_standing(StandingOf(replica));
  }
  const std::optional<ChunkStatus> judged = leader_.fleet.FindSettledChunk(handle);
  explanation.set_need(judged.has_value() ? NeedOf(DiscountMissing(*judged))
                                          : "starting: waiting for disks to report");
  leader_.copies.scheduler.history().ForEach(handle, [&](const CopyHistory::Entry& entry) {
    explanation.add_history(HistoryLine(entry));
  });
  return explanation;
}

}  // namespace ballast::master
