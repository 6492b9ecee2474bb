// SPDX-License-Identifier: Apache-2.0
// What MaintenanceReport says of one server or chunk.
#include <cmath>
#include <optional>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "common/base/byte_units.h"
#include "common/base/status_macros.h"
#include "common/types/error.h"
#include "services/master/leader/leader.h"
#include "services/master/leader/maintenance_report.h"
#include "services/master/leader/stripe_info.h"
#include "services/master/maintenance/utilisation.h"
#include "services/master/metadata/heat.h"

namespace ballast::master {
namespace {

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
    const double off = server->utilization_pct - utilisation.mean_pct;
    response.add_notes(absl::StrFormat(
        "%.1f %% full, %.1f points %s the mean of %d servers%s", server->utilization_pct,
        std::abs(off), off < 0 ? "below" : "above", utilisation.servers,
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
