// SPDX-License-Identifier: Apache-2.0
#include "programs/ballast/output/text_output.h"

#include <algorithm>
#include <cmath>
#include <map>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "catalog/protocol/version_ids.h"
#include "client/admin/disk_states.h"
#include "client/health/capacity.h"
#include "common/base/byte_units.h"
#include "common/base/printable.h"
#include "common/types/cluster/class_map.h"
#include "common/types/error.h"
#include "common/types/error_texts.h"
#include "common/types/feature_level.h"
#include "common/types/objects/storage_class.h"

namespace ballast::client {
namespace {

using enum Table::Align;

std::string MillisecondsText(uint64_t ms) {
  return absl::FormatDuration(absl::Milliseconds(static_cast<int64_t>(ms)));
}

// Fewer are under way in any busy group.
constexpr uint64_t kEntriesBehindMax = 1000;

// What is not as it should be with a member of a group that `leader` leads (null: nobody), or "".
template <typename Member>
std::string MemberTrouble(const Member* leader, const Member& member) {
  if (!member.status.ok()) {
    return ReasonOf(member.status.status()) == v1::REASON_UNSPECIFIED
               ? "no answer"
               : PrintableText(member.status.status().message());
  }
  std::vector<std::string> troubles;
  const uint64_t behind = leader == nullptr ? 0 : EntriesBehind(*leader, member);
  if (member.status->catching_up()) {
    troubles.push_back(member.status->leader_address().empty() ? "new, waits for the other members"
                                                               : "new, and has not caught up yet");
  } else if (leader != nullptr && member.status->leader_address().empty()) {
    troubles.push_back("does not hear the leader");
  }
  if (behind > kEntriesBehindMax || (behind > 0 && !troubles.empty())) {
    troubles.push_back(absl::StrCat(behind, " entries behind"));
  }
  if (!member.status->trouble().empty()) {
    troubles.push_back(PrintableText(member.status->trouble()));
  }
  return absl::StrJoin(troubles, ", ");
}

// A line for each member that is not as it should be.
template <typename Member>
std::string TroublesText(absl::Span<const Member> group) {
  std::string text;
  for (const Member& member : group) {
    const std::string trouble = MemberTrouble(LeaderOf(group), member);
    if (!trouble.empty() && member.role != MemberRole::kSpare) {
      absl::StrAppend(&text, "          ", member.address,
                      member.role == MemberRole::kLearner ? " (learner): " : ": ", trouble, "\n");
    }
  }
  return text;
}

std::string GroupText(absl::Span<const MemberStatus> group) {
  std::string line = absl::StrCat("group ", group.front().group, "   ");
  if (const MemberStatus* const leader = LeaderOf(group); leader == nullptr) {
    absl::StrAppend(&line, "NO LEADER");
  } else {
    const v1::GetGroupStatusResponse& s = *leader->status;
    absl::StrAppend(&line, "leader ", leader->address, " (term ", s.term(), "), ", s.shard_count(),
                    " shards, ", Quantity(s.object_count(), "object", "objects"), ", ",
                    Quantity(s.chunk_count(), "chunk", "chunks"));
    if (s.draft_count() > 0) {
      absl::StrAppend(&line, ", ",
                      Quantity(s.draft_count(), "unfinished write", "unfinished writes"));
    }
  }
  return absl::StrCat(line, "\n", TroublesText(group));
}

std::string ControllersText(const ClusterStatus& status) {
  const absl::Span<const ControllerStatus> controllers = status.controllers;
  std::string line = "shardctl  ";
  if (!status.controller.ok()) {
    const auto groups = ByGroup(status.members);
    const bool serves = !groups.empty() && absl::c_all_of(groups, [](const auto& group) {
      return LeaderOf(group) != nullptr;
    });
    absl::StrAppend(&line, SomeAnswer(controllers) ? "NO LEADER: " : "NO ANSWER: ",
                    serves ? "objects can be read and written, while " : "",
                    "servers, groups and settings cannot be changed (",
                    PrintableText(status.controller.message()), ")");
  } else if (const ControllerStatus* const leader = LeaderOf(controllers); leader != nullptr) {
    absl::StrAppend(&line, "leader ", leader->address, " (term ", leader->status->term(), ")");
  } else {
    absl::StrAppend(&line, "another leader is being elected");
  }
  return absl::StrCat(line, "\n", TroublesText(controllers));
}

// What to do about an error whose text does not say so itself, or "".
std::string Advice(const absl::Status& status) {
  switch (ReasonOf(status)) {
    case v1::REASON_OUTCOME_UNKNOWN:
      return "check with 'ballast stat' before trying again";
    case v1::REASON_GENERATION_GONE:
      return "it was replaced while being read; try again";
    case v1::REASON_DRAFT_ENDED:
      return "nothing was stored; try again";
    case v1::REASON_CHUNK_UNAVAILABLE:
      return "'ballast disk list' shows which disks are missing";
    case v1::REASON_NOT_LEADER:
      return "a leader needs a majority of the voters; 'ballast status' shows which are missing";
    case v1::REASON_WRONG_CLUSTER:
      return "check --cluster or BALLAST_CLUSTER";
    default:
      return "";
  }
}

template <typename Members>
FeatureLevel HighestSupported(const Members& members) {
  FeatureLevel highest = 0;
  for (const auto& member : members) {
    if (member.status.ok()) {
      highest = std::max(highest, member.status->feature_level_supported());
    }
  }
  return highest;
}

template <typename Member>
std::string UpgradeLine(const std::string& name, absl::Span<const Member> group,
                        FeatureLevel target) {
  // Only a leader is certain to have applied the latest raise.
  const Member* const leader = LeaderOf(group);
  if (leader == nullptr || leader->status->feature_level() >= target) {
    return "";
  }
  std::vector<std::string> awaited;
  for (const Member& member : group) {
    if (!member.status.ok()) {
      awaited.push_back(member.address + " (unreachable)");
    } else if (member.status->feature_level_supported() < target) {
      awaited.push_back(member.address + " (older release)");
    }
  }
  return absl::StrCat(
      "upgrade   ", name, " is at feature level ", leader->status->feature_level(), " of ", target,
      awaited.empty() ? "; all members are upgraded, the raise is pending" : "; waiting for ",
      absl::StrJoin(awaited, ", "), "\n");
}

}  // namespace

Table Table::Of(std::vector<std::string> cells) {
  Table table(std::vector(cells.size(), kLeft));
  table.Row(std::move(cells));
  return table;
}

std::string Table::ToString() const {
  std::vector<size_t> widths(columns_.size(), 0);
  for (const auto& row : rows_) {
    for (size_t i = 0; i < row.size(); ++i) {
      widths[i] = std::max(widths[i], row[i].size());
    }
  }
  std::string text;
  for (const auto& row : rows_) {
    std::string line;
    for (size_t i = 0; i < row.size(); ++i) {
      const std::string padding(widths[i] - row[i].size(), ' ');
      absl::StrAppend(&line, i == 0 ? "" : "  ", columns_[i] == kRight ? padding + row[i] : row[i],
                      columns_[i] == kLeft ? padding : "");
    }
    line.erase(line.find_last_not_of(' ') + 1);
    absl::StrAppend(&text, line, "\n");
  }
  return text;
}

std::string ObjectText(const v1::ObjectInfo& object, const std::set<std::string>& layouts,
                       uint64_t compressed_bytes) {
  auto table = Table::Of({"key", PrintableKey(object.key())});
  table.Row({"size",
             absl::StrCat(FormatBytes(object.size_bytes()), " (", object.size_bytes(), " bytes)")});
  table.Row({"generation", absl::StrCat(object.generation())});
  table.Row({"crc32c", absl::StrFormat("%08x", object.crc32c())});
  std::vector<std::string> ways;
  for (const std::string& layout : layouts) {
    if (layout == kReplicasLayout) continue;
    ways.push_back(layout == kBundleLayout ? "erasure-coded in a bundle"
                                           : "erasure-coded as " + layout);
  }
  if (ways.empty() || layouts.contains(kReplicasLayout)) {
    ways.push_back(Quantity(object.wanted_replicas(), "copy wanted", "copies wanted"));
  }
  table.Row({"stored", object.is_inline()
                           ? "inline, with the metadata"
                           : absl::StrCat(Quantity(object.chunk_count(), "chunk", "chunks"), ", ",
                                          absl::StrJoin(ways, " or "),
                                          object.follows_default_replicas() &&
                                                  layouts.size() == layouts.count(kReplicasLayout)
                                              ? " (the store's setting)"
                                              : "")});
  if (compressed_bytes != 0) {
    table.Row({"compressed", absl::StrFormat("to %s (%.1f%%)", FormatBytes(compressed_bytes),
                                             100.0 * static_cast<double>(compressed_bytes) /
                                                 static_cast<double>(object.size_bytes()))});
  }
  table.Row({"modified", TimeText(object.modified_unix_ms())});
  if (object.version_id() != 0) table.Row({"version", s3::VersionIdOf(object)});
  if (object.noncurrent_unix_ms() != 0)
    table.Row({"noncurrent since", TimeText(object.noncurrent_unix_ms())});
  if (const v1::Retention& retention = object.lock().retention(); object.lock().has_retention()) {
    table.Row(
        {"retention", absl::StrCat(retention.mode() == v1::RETENTION_MODE_COMPLIANCE ? "compliance"
                                                                                     : "governance",
                                   " until ", TimeText(retention.until_unix_ms()))});
  }
  if (object.lock().legal_hold() == v1::LEGAL_HOLD_ON) table.Row({"legal hold", "on"});
  for (const v1::UserMetadata& entry : object.metadata()) {
    table.Row({entry.name() == kStorageClassEntry ? "class" : "meta." + PrintableKey(entry.name()),
               PrintableKey(entry.value())});
  }
  return table.ToString();
}

std::string ObjectLine(const v1::ObjectInfo& object, const std::string& name) {
  if (object.is_folder()) {
    return absl::StrFormat("%10s  %8s  %23s  %s\n", "folder", "", "", name);
  }
  // An endpoint shows no generation.
  const std::string generation = object.generation() == 0 ? "-" : absl::StrCat(object.generation());
  return absl::StrFormat("%10s  %8s  %s  %s\n", FormatBytes(object.size_bytes()), generation,
                         TimeText(object.modified_unix_ms()), name);
}

std::string VersionLine(const v1::ObjectInfo& entry) {
  const std::string key = PrintableKey(entry.key());
  if (entry.is_folder())
    return absl::StrFormat("%16s  %7s  %10s  %23s  %s\n", "", "", "folder", "", key);
  return absl::StrFormat("%-16s  %-7s  %10s  %s  %s\n", s3::VersionIdOf(entry),
                         entry.noncurrent_unix_ms() == 0 ? "current" : "",
                         entry.is_delete_marker() ? "deleted" : FormatBytes(entry.size_bytes()),
                         TimeText(entry.modified_unix_ms()), key);
}

std::string StatusText(const ClusterStatus& status) {
  std::string text = absl::StrCat("cluster   ", status.cluster_id, ", ", status.shard_count,
                                  " shards, configuration ", status.config_version, "\n");
  absl::StrAppend(&text, ControllersText(status));
  absl::StrAppend(&text, UpgradeText(status.controllers, status.members));
  if (status.config_version == 0) {
    absl::StrAppend(&text, status.controller.ok()
                               ? "groups    none yet: ballast group join 1 HOST:PORT\n"
                               : "groups    not known\n");
  }
  uint64_t below_wanted = 0;
  uint64_t without_replica = 0;
  uint64_t unsettled = 0;
  bool has_leader = false;
  for (const absl::Span<const MemberStatus> group : ByGroup(status.members)) {
    if (const MemberStatus* const leader = LeaderOf(group); leader != nullptr) {
      has_leader = true;
      below_wanted += leader->status->chunks_below_wanted();
      without_replica += leader->status->chunks_without_live_replica();
      unsettled += leader->status->shards_unsettled();
    }
    absl::StrAppend(&text, GroupText(group));
  }

  std::vector<std::string> counts;
  // Servers that somebody else speaks for hold nothing of this cluster.
  std::vector<ServerView> servers = JoinServers(status);
  std::erase_if(servers, [](const ServerView& view) { return view.registered->no_placement(); });
  for (const v1::Liveness liveness :
       {v1::LIVENESS_ALIVE, v1::LIVENESS_SUSPECT, v1::LIVENESS_DEAD, v1::LIVENESS_UNKNOWN}) {
    const auto count = absl::c_count_if(servers, [liveness](const ServerView& view) {
      return liveness == (view.status != nullptr ? view.status->liveness() : v1::LIVENESS_UNKNOWN);
    });
    if (count > 0) {
      counts.push_back(absl::StrCat(count, " ", LivenessName(liveness)));
    }
  }
  const v1::Capacity capacity = MeasureCapacity(status, {});
  absl::StrAppend(&text, "servers   ", counts.empty() ? "none" : absl::StrJoin(counts, ", "));
  if (capacity.total_bytes() > 0) {
    absl::StrAppend(&text, "; ", FormatBytes(capacity.used_bytes()), " of ",
                    FormatBytes(capacity.total_bytes()), " used");
    if (capacity.reclaimable_bytes() > 0) {
      absl::StrAppend(&text, ", of which ", FormatBytes(capacity.reclaimable_bytes()),
                      " reclaimable");
    }
  }
  if (!status.servers.ok()) {
    absl::StrAppend(&text, " (", PrintableText(status.servers.status().message()), ")");
  }
  std::vector<std::string> chunks;
  if (below_wanted > 0 || without_replica > 0) {
    chunks.push_back(absl::StrCat(Quantity(below_wanted, "has", "have"),
                                  " fewer copies than wanted, ",
                                  Quantity(without_replica, "has", "have"), " no live copy"));
  }
  if (!has_leader) {
    chunks.push_back("not known: no leader answers");
  } else if (unsettled > 0) {
    const std::string starting = StartingText(DiskStates(status));
    chunks.push_back(starting.empty() ? "waiting for disks to report" : starting);
  } else if (chunks.empty()) {
    const bool silent = std::ranges::any_of(DiskStates(status), [](const DiskState& disk) {
      return !disk.lost() && disk.problem == kServerIsSilent;
    });
    chunks.push_back(silent ? "repair waits for the disks that do not respond"
                            : "all have the copies they want");
  }
  absl::StrAppend(&text, "\nchunks    ", absl::StrJoin(chunks, "; "), "\n");
  return text;
}

std::string ServersText(const ClusterStatus& status, bool with_removed) {
  Table table({kRight, kLeft, kLeft, kLeft, kLeft, kLeft, kRight, kRight, kRight, kRight, kRight,
               kLeft, kLeft});
  table.Row({"NO", "DISK", "ADDRESS", "ZONE", "STATE", "LIVENESS", "USED", "CAPACITY", "%",
             "CHUNKS", "HEARD", "LABEL", "HEALTH"});
  const std::vector<ServerView> views = JoinServers(status, with_removed);
  std::map<std::string, int> name_uses;
  for (const ServerView& view : views)
    ++name_uses[QualifiedName(status.registry, *view.registered)];
  for (const ServerView& view : views) {
    const v1::RegisteredServer& r = *view.registered;
    std::vector<std::string> row = {
        absl::StrCat(r.server_index()),
        r.name().empty() ? NameOr("", r.server_id())
                         : NameOr(QualifiedName(status.registry, r), r.server_id()),
        r.address(), r.zone().empty() ? "-" : r.zone(), std::string(StateName(r.state()))};
    if (!r.name().empty() && name_uses[QualifiedName(status.registry, r)] > 1) {
      absl::StrAppend(&row[1], " (", r.server_id().substr(0, kServerIdPrefixMin), ")");
    }
    if (view.status == nullptr) {
      row.insert(row.end(), {"unknown", "-", "-", "-", "-", "-", "-"});
    } else {
      const v1::ServerStatus& s = *view.status;
      const int64_t heard = s.last_heartbeat_ms_ago();
      // Of a dead server's last report, only a fault still holds.
      const bool stale = s.liveness() == v1::LIVENESS_DEAD &&
                         (s.loading() || s.health() == "ok" || s.health() == "stopping");
      const std::string health = s.loading() ? "loading" : PrintableKey(s.health());
      row.insert(row.end(),
                 {std::string(LivenessName(s.liveness())), FormatBytes(s.used_bytes()),
                  FormatBytes(s.capacity_bytes()), absl::StrFormat("%.1f", s.utilization_pct()),
                  absl::StrCat(s.chunk_count()),
                  heard < 0 ? "never" : absl::StrFormat("%.1fs", static_cast<double>(heard) / 1000),
                  stale ? std::string("-") : health});
    }
    row.insert(row.end() - 1, DiskLabel(r).empty() ? "-" : DiskLabel(r));
    table.Row(std::move(row));
  }
  return table.ToString();
}

std::string SettingsText(const v1::Settings& settings) {
  auto table = Table::Of({"default-replicas", absl::StrCat(settings.default_replicas())});
  table.Row({"min-replicas", absl::StrCat(settings.min_replicas())});
  table.Row({"inline-bytes", absl::StrCat(settings.inline_bytes())});
  table.Row({"heartbeat-interval", MillisecondsText(settings.heartbeat_interval_ms())});
  table.Row({"draft-expiry", MillisecondsText(settings.draft_expiry_ms())});
  table.Row({"grace", MillisecondsText(settings.grace_ms())});
  table.Row({"session-idle", MillisecondsText(settings.session_idle_ms())});
  const auto limit = [&table](const std::string& name, uint32_t mbps) {
    table.Row({name, mbps == 0 ? std::string("no limit") : absl::StrCat(mbps, " MB/s")});
  };
  limit("repair-mbps", settings.repair_server_mbps());
  limit("repair-mbps-total", settings.repair_total_mbps());
  limit("rebalance-mbps", settings.rebalance_server_mbps());
  limit("rebalance-mbps-total", settings.rebalance_total_mbps());
  table.Row({"rebalance-auto", settings.rebalance_auto() == 2 ? "off" : "on"});
  table.Row({"scrub-days", absl::StrCat(settings.scrub_days())});
  table.Row({"master-groups",
             settings.master_groups() == 0 ? "auto" : absl::StrCat(settings.master_groups())});
  table.Row({"compression", settings.compression() == v1::COMPRESSION_ON ? "on" : "off"});
  return table.ToString();
}

std::string TimeText(uint64_t unix_ms) {
  return absl::FormatTime("%Y-%m-%d %H:%M:%S UTC",
                          absl::FromUnixMillis(static_cast<int64_t>(unix_ms)), absl::UTCTimeZone());
}

std::string WaitText(int64_t ms) { return absl::FormatDuration(absl::Seconds((ms + 999) / 1000)); }

std::string EtaText(int64_t eta_ms) {
  return eta_ms < 0 ? std::string("ETA unknown") : absl::StrCat("ETA ", WaitText(eta_ms));
}

std::string EnumText(absl::string_view name) {
  if (name.empty() || absl::EndsWith(name, "_UNSPECIFIED")) return "unknown";
  return absl::StrReplaceAll(absl::AsciiStrToLower(name.substr(name.find('_') + 1)), {{"_", " "}});
}

std::string NameOr(const std::string& name, const std::string& id) {
  return name.empty() ? id : name;
}

std::string RebalanceProgressText(const v1::RebalanceState& state) {
  switch (state.phase()) {
    case v1::RebalanceState::PHASE_PLANNING:
      return "rebalancing: planning";
    case v1::RebalanceState::PHASE_MOVING:
      if (state.moves_planned() == 0) return "rebalancing: planning";
      return absl::StrFormat("rebalancing: %d of %d moves, %s of %s, %d in flight, %s",
                             state.moves_done(), state.moves_planned(),
                             FormatBytes(state.bytes_moved()), FormatBytes(state.bytes_planned()),
                             state.moves_under_way(), EtaText(state.eta_ms()));
    default:
      return state.note().empty() ? "rebalancing: idle"
                                  : absl::StrCat("rebalancing: idle; ", state.note());
  }
}

std::string RateText(uint64_t bytes, absl::Duration took) {
  const double seconds = std::max(absl::ToDoubleSeconds(took), 1e-3);
  const auto rate = static_cast<uint64_t>(static_cast<double>(bytes) / seconds);
  return absl::StrFormat("%s in %.1f s (%s/s)", FormatBytes(bytes), seconds, FormatBytes(rate));
}

std::string ErrorText(absl::string_view what, const absl::Status& status) {
  const bool is_missing =
      ReasonOf(status) == v1::REASON_OBJECT_NOT_FOUND && !IsAboutVersion(status);
  std::string text = absl::StrCat("ballast: ", what, what.empty() ? "" : ": ",
                                  is_missing ? "no such object" : status.message());
  const std::string advice = Advice(status);
  if (!advice.empty()) {
    absl::StrAppend(&text, " (", advice, ")");
  }
  // Servers' texts are not ours: one line stays one line.
  return PrintableText(text) + "\n";
}

std::string ProgressText(absl::string_view label, uint64_t done, uint64_t total,
                         absl::Duration elapsed, int width) {
  constexpr int kLabelMax = 30;
  constexpr int kBarMax = 30;
  const double seconds = std::max(absl::ToDoubleSeconds(elapsed), 1e-3);
  const double rate = static_cast<double>(done) / seconds;
  std::string name = PrintableText(label);
  if (name.size() > kLabelMax) {
    size_t begin = name.size() - (kLabelMax - 2);
    while (begin < name.size() && (static_cast<unsigned char>(name[begin]) & 0xC0) == 0x80) {
      ++begin;  // not inside a character
    }
    name = absl::StrCat("..", name.substr(begin));
  }
  const std::string rate_text = absl::StrCat(FormatBytes(static_cast<uint64_t>(rate)), "/s");
  if (total == 0) {
    return absl::StrCat(name, "  ", FormatBytes(done), "  ", rate_text)
        .substr(0, static_cast<size_t>(std::max(width, 0)));
  }
  const double share = std::min(1.0, static_cast<double>(done) / static_cast<double>(total));
  std::string eta = "-";
  if (rate > 0) {
    eta = absl::FormatDuration(
        absl::Seconds(std::ceil(static_cast<double>(total - std::min(done, total)) / rate)));
  }
  const std::string before = absl::StrFormat("%s %3d%% ", name, static_cast<int>(share * 100));
  const std::string after =
      absl::StrCat(" ", FormatBytes(done), "/", FormatBytes(total), "  ", rate_text, "  ETA ", eta);
  const int room = std::min(kBarMax, width - static_cast<int>(before.size() + after.size()) - 2);
  std::string bar;
  if (room >= 5) {
    const int filled = static_cast<int>(share * room);
    bar = absl::StrCat("[", std::string(static_cast<size_t>(filled), '#'),
                       std::string(static_cast<size_t>(room - filled), '.'), "]");
  }
  return absl::StrCat(before, bar, after).substr(0, static_cast<size_t>(std::max(width, 0)));
}

std::string UpgradeText(const std::vector<ControllerStatus>& controllers,
                        const std::vector<MemberStatus>& masters) {
  const FeatureLevel target = std::max(HighestSupported(controllers), HighestSupported(masters));
  std::string text = UpgradeLine("shardctl", absl::MakeConstSpan(controllers), target);
  for (const absl::Span<const MemberStatus> group : ByGroup(masters)) {
    text += UpgradeLine(absl::StrCat("group ", group.front().group), group, target);
  }
  return text;
}

}  // namespace ballast::client
