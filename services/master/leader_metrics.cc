// SPDX-License-Identifier: Apache-2.0
#include "services/master/leader_metrics.h"

#include <algorithm>
#include <map>
#include <utility>

#include "absl/strings/str_cat.h"
#include "services/master/leader/leader.h"
#include "services/master/metadata/events/event_calls.h"

namespace ballast::master {
namespace {

void CollectContents(Leader& leader, metrics::Samples& samples) {
  const MasterMachine::Counts counts = leader.machine().Count();
  samples.Gauge("ballast_master_shards", "Shards that the group serves.", counts.shards);
  samples.Gauge("ballast_master_unsettled_shards",
                "Shards whose redundancy is unknown, because servers have yet to report.",
                leader.fleet.CountUnsettled());
  samples.Gauge("ballast_master_objects", "Objects, including Ballast's own records.",
                counts.objects);
  samples.Gauge("ballast_master_chunks", "Chunks; each fragment of a stripe counts as one.",
                counts.chunks);
  samples.Gauge("ballast_master_deleted_bytes",
                "Disk space of deleted objects that is freed after their grace period.",
                leader.machine().SumDoomed().disk_bytes);
}

void CollectServers(Leader& leader, metrics::Samples& samples) {
  std::map<LivenessState, uint64_t> servers;
  uint64_t draining = 0;
  for (const v1::RegisteredServer& server : leader.fleet.directory().registry().servers()) {
    if (server.state() == v1::SERVER_STATE_REMOVED) continue;
    ++servers[leader.fleet.liveness.state(ServerIndex(server.server_index()))];
    draining += server.state() == v1::SERVER_STATE_DRAINING;
  }
  for (const LivenessState state : {LivenessState::kAlive, LivenessState::kSuspect,
                                    LivenessState::kDead, LivenessState::kUnknown}) {
    samples.Gauge("ballast_master_servers", "Chunk servers that are not removed, by liveness.",
                  servers[state], {{"state", std::string(LivenessName(state))}});
  }
  samples.Gauge("ballast_master_draining_servers", "Chunk servers that are being drained.",
                draining);
}

void CollectRepair(Leader& leader, metrics::Samples& samples) {
  const RepairQueue::Counts& counts = leader.repair.queue().counts();
  const auto chunks_with = [&](NeedClass need) { return counts.needs[static_cast<size_t>(need)]; };
  samples.Gauge("ballast_master_unavailable_chunks",
                "Chunks that cannot be read from live servers.", counts.lost);
  for (const auto& [need, copies] : {std::pair(NeedClass::kOneLeft, "1"),
                                     {NeedClass::kTwoLeft, "2"},
                                     {NeedClass::kMoreLeft, "3+"}}) {
    samples.Gauge("ballast_master_degraded_chunks",
                  "Chunks with less redundancy than wanted, by the copies that are left.",
                  chunks_with(need), {{"copies", copies}});
  }
  samples.Gauge("ballast_master_misplaced_chunks", "Chunks in fewer zones than they could be.",
                chunks_with(NeedClass::kSpread));
  samples.Gauge("ballast_master_scattered_chunks",
                "Chunks and fragments that wait to be moved into a copyset.",
                chunks_with(NeedClass::kGather));
}

void CollectBacklog(Leader& leader, metrics::Samples& samples) {
  const RepairQueue::Counts& counts = leader.repair.queue().counts();
  uint64_t drain_bytes = 0;
  for (const auto& [server, left] : counts.draining) drain_bytes += left.bytes;
  uint64_t rebalance_bytes = 0;
  if (const auto& episode = leader.rebalance.episode();
      episode.has_value() && episode->phase() != RebalanceEpisode::Phase::kEnded) {
    const RebalanceEpisode::Progress& progress = episode->progress();
    rebalance_bytes =
        progress.bytes_planned - std::min(progress.bytes_planned, progress.bytes_moved);
  }
  for (const auto& [bytes, purpose] : {std::pair(counts.bytes_short, "repair"),
                                       {drain_bytes, "drain"},
                                       {rebalance_bytes, "rebalance"}}) {
    samples.Gauge("ballast_master_backlog_bytes", "Bytes that remain to be copied.", bytes,
                  {{"purpose", purpose}});
  }
}

void CollectClasses(Leader& leader, const v1::ProtectionState& state, metrics::Samples& samples) {
  if (leader.fleet.directory().settings().classes().empty()) return;
  const ClusterView& view = leader.fleet.Servers();
  for (const v1::ProtectionState::Class& one : state.classes()) {
    const metrics::Labels labels = {{"class", one.name()}};
    double used = 0;
    double capacity = 0;
    for (const ServerView& server : view.servers()) {
      if (!TakesPart(server) || !view.classes().IsHome(StorageClassNamed(one.name()), server.tier))
        continue;
      used += static_cast<double>(server.used_bytes);
      capacity += static_cast<double>(server.capacity_bytes);
    }
    samples.Gauge("ballast_master_class_used_ratio",
                  "Part of a storage class's disks that is in use.", used / std::max(capacity, 1.0),
                  labels);
    samples.Gauge("ballast_master_class_stored_bytes", "Bytes of the objects in a storage class.",
                  one.stored_bytes(), labels);
    samples.Gauge("ballast_master_class_misplaced_bytes",
                  "Bytes of a storage class on disks with another label.", one.misplaced_bytes(),
                  labels);
    samples.Counter("ballast_master_class_lost_objects_total",
                    "Expendable objects that were deleted because their disk was lost.",
                    one.lost_objects(), labels);
  }
}

void CollectCopies(Leader& leader, metrics::Samples& samples) {
  for (const auto& [purpose, name] : {std::pair(CopyPurpose::kRepair, "repair"),
                                      {CopyPurpose::kDrain, "drain"},
                                      {CopyPurpose::kRebalance, "rebalance"},
                                      {CopyPurpose::kSpread, "spread"},
                                      {CopyPurpose::kRelocate, "class"},
                                      {CopyPurpose::kRequested, "requested"}}) {
    const CopyHistory::Totals& totals = leader.copies.scheduler.history().totals(purpose);
    const metrics::Labels labels = {{"purpose", name}};
    samples.Counter("ballast_master_copies_total", "Chunks copied between servers.", totals.done,
                    labels);
    samples.Counter("ballast_master_copy_failures_total", "Copies that failed.", totals.failed,
                    labels);
    samples.Counter("ballast_master_copied_bytes_total", "Bytes copied between servers.",
                    totals.bytes, labels);
  }
  const v1::ProtectionState conversions = leader.conversions.State();
  samples.Gauge("ballast_master_converting_shards",
                "Shards that have yet to be converted to the wanted erasure profile.",
                conversions.shards_left());
  samples.Counter("ballast_master_converted_bytes_total",
                  "Bytes converted to another erasure profile.", conversions.bytes_converted());
  CollectClasses(leader, conversions, samples);
}

void CollectMigrations(Leader& leader, metrics::Samples& samples) {
  const v1::ListMigrationsResponse report = leader.receiver.Report();
  for (const bool incoming : {true, false}) {
    const uint64_t shards = std::ranges::count_if(report.migrations(), [&](const auto& migration) {
      return (migration.to_group() == leader.machine().group().value()) == incoming;
    });
    samples.Gauge("ballast_master_migrating_shards", "Shards that migrate to or from the group.",
                  shards, {{"direction", incoming ? "in" : "out"}});
  }
}

void CollectEvents(Leader& leader, metrics::Samples& samples) {
  v1::GetEventBacklogResponse response;
  ReadEventBacklog(leader.machine(), response, leader.proposer().event_limit_bytes());
  uint64_t full_queues = 0;
  uint64_t failing_keys = 0;
  uint32_t used_percent = 0;
  for (const auto& backlog : response.backlogs()) {
    // A queue at its limit that drops nothing refuses changes.
    const bool drops = std::ranges::contains(response.losses(), backlog.target(),
                                             &v1::GetEventBacklogResponse::Loss::target);
    if (backlog.used_percent() >= 100 && !drops) ++full_queues;
    failing_keys += backlog.failing_keys();
    used_percent = std::max(used_percent, backlog.used_percent());
  }
  samples.Gauge("ballast_master_queued_events", "Bucket notifications that await delivery.",
                CountHeldEvents(leader.machine()));
  samples.Gauge("ballast_master_full_event_queues",
                "Queues of notifications that are full and refuse changes.", full_queues);
  samples.Gauge("ballast_master_event_queue_used_ratio",
                "Part of its limit that the fullest queue of notifications takes.",
                used_percent / 100.0);
  samples.Gauge("ballast_master_event_failing_keys", "Keys whose oldest notification has failed.",
                failing_keys);
  uint64_t dropped = 0;
  uint64_t dropped_unix_ms = 0;
  for (const auto& loss : response.losses()) {
    dropped += loss.events();
    dropped_unix_ms = std::max(dropped_unix_ms, loss.last_unix_ms());
  }
  samples.Gauge("ballast_master_dropped_events",
                "Notifications that the present webhooks have lost.", dropped);
  samples.Gauge("ballast_master_event_dropped_timestamp_seconds",
                "When a notification was last lost; 0 if none was.", dropped_unix_ms / 1000);
}

}  // namespace

void CollectLeaderMetrics(Leader& leader, metrics::Samples& samples) {
  samples.SetCommonLabels({{"group", absl::StrCat(leader.machine().group().value())}});
  CollectContents(leader, samples);
  CollectServers(leader, samples);
  CollectRepair(leader, samples);
  CollectBacklog(leader, samples);
  CollectCopies(leader, samples);
  CollectMigrations(leader, samples);
  CollectEvents(leader, samples);
}

}  // namespace ballast::master
