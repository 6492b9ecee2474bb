// SPDX-License-Identifier: Apache-2.0
#include "programs/ballast/output/text_output.h"

#include <algorithm>
#include <map>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "common/base/byte_units.h"
#include "common/base/printable.h"

namespace ballast::client {
namespace {

// "0-3, 7, 9-12".
std::string RangesText(const std::set<uint32_t>& numbers) {
  std::vector<std::string> ranges;
  for (auto first = numbers.begin(); first != numbers.end();) {
    auto last = first;
    for (auto next = std::next(last); next != numbers.end() && *next == *last + 1; ++next) {
      last = next;
    }
    ranges.push_back(first == last ? absl::StrCat(*first) : absl::StrCat(*first, "-", *last));
    first = std::next(last);
  }
  return absl::StrJoin(ranges, ", ");
}

std::string PhaseText(const v1::MigrationInfo& migration) {
  return EnumText(v1::MigrationInfo::Phase_Name(migration.phase()));
}

std::string BytesText(const v1::MigrationInfo& migration) {
  return migration.image_bytes() == 0 ? FormatBytes(migration.bytes())
                                      : absl::StrCat(FormatBytes(migration.bytes()), " of ",
                                                     FormatBytes(migration.image_bytes()));
}

}  // namespace

std::string GroupsText(const v1::QueryResponse& cluster) {
  const v1::Configuration& configuration = cluster.configuration();
  if (configuration.version() == 0) {
    return "no groups yet: ballast group join 1 HOST:PORT\n";
  }
  using enum Table::Align;
  Table table({kRight, kRight, kRight, kLeft, kLeft});
  table.Row({"GROUP", "SHARDS", "WEIGHT", "MASTERS", "STATE"});
  for (const v1::GroupInfo& group : configuration.groups()) {
    const uint32_t id = group.group_id();
    const auto& moving = cluster.moving();
    const auto coming =
        absl::c_count_if(moving, [&](const auto& shard) { return shard.to_group() == id; });
    const auto going =
        absl::c_count_if(moving, [&](const auto& shard) { return shard.from_group() == id; });
    std::vector<std::string> state = {
        absl::c_linear_search(cluster.leaving_groups(), id) ? "leaving" : "member"};
    if (coming > 0) {
      state.push_back(absl::StrCat(Quantity(coming, "shard", "shards"), " on the way to it"));
    }
    if (going > 0) {
      state.push_back(absl::StrCat(Quantity(going, "shard", "shards"), " on the way from it"));
    }
    table.Row({absl::StrCat(id), absl::StrCat(absl::c_count(configuration.shard_owner(), id)),
               absl::StrCat(std::max(group.weight(), uint32_t{1})),
               absl::StrJoin(group.masters(), ", ",
                             [](std::string* out, const v1::MasterAddress& master) {
                               absl::StrAppend(out, master.address());
                             }),
               absl::StrJoin(state, ", ")});
  }
  return absl::StrCat("configuration ", configuration.version(), "\n", table.ToString());
}

std::string ShardsText(const v1::QueryResponse& cluster, const std::vector<uint32_t>& wanted) {
  const auto& owners = cluster.configuration().shard_owner();
  const std::set<uint32_t> chosen(wanted.begin(), wanted.end());
  const auto shown = [&](uint32_t shard) { return chosen.empty() || chosen.contains(shard); };
  std::map<uint32_t, std::set<uint32_t>> of_group;
  for (int shard = 0; shard < owners.size(); ++shard) {
    if (shown(static_cast<uint32_t>(shard))) {
      of_group[owners[shard]].insert(static_cast<uint32_t>(shard));
    }
  }
  std::map<std::pair<uint32_t, uint32_t>, std::set<uint32_t>> moving;
  for (const v1::MovingShard& shard : cluster.moving()) {
    if (shown(shard.shard())) {
      moving[{shard.from_group(), shard.to_group()}].insert(shard.shard());
    }
  }
  std::string text;
  for (const auto& [group, shards] : of_group) {
    absl::StrAppend(&text, "group ", group, ": ", RangesText(shards), "\n");
  }
  for (const auto& [groups, shards] : moving) {
    absl::StrAppend(&text, "on the way from group ", groups.first, " to group ", groups.second,
                    ": ", RangesText(shards), "\n");
  }
  return text;
}

std::string ShardText(const v1::ShardExplanation& shard) {
  std::string text =
      absl::StrCat("shard ", shard.shard(), " belongs to group ", shard.owner_group());
  const v1::MigrationInfo& moving = shard.moving();
  const uint64_t since = shard.has_moving() ? moving.config_version() : shard.since_version();
  absl::StrAppend(&text, since == 0 ? "" : absl::StrCat(" since configuration ", since), "\n");
  if (shard.has_moving()) {
    absl::StrAppend(&text, "  on the way from group ", moving.from_group(), ": ", PhaseText(moving),
                    ", ", BytesText(moving), "\n");
    if (!moving.waiting_for().empty()) {
      absl::StrAppend(&text, "  waiting for: ", PrintableText(moving.waiting_for()), "\n");
    }
  }
  if (shard.serving_group() == 0) {
    absl::StrAppend(&text, "  no group says that it serves it now\n");
  } else {
    absl::StrAppend(&text, "  served by group ", shard.serving_group(), ": ", shard.object_count(),
                    " objects, ", shard.chunk_count(), " chunks\n");
  }
  return text;
}

std::string MigrationsText(const v1::ListMigrationsResponse& migrations) {
  if (migrations.migrations().empty()) {
    return "no shards are on their way\n";
  }
  using enum Table::Align;
  Table table({kRight, kRight, kRight, kRight, kLeft, kRight, kRight, kLeft});
  table.Row({"SHARD", "VERSION", "FROM", "TO", "PHASE", "RECEIVED", "FOR", "WAITING FOR"});
  for (const v1::MigrationInfo& migration : migrations.migrations()) {
    table.Row({absl::StrCat(migration.shard()), absl::StrCat(migration.config_version()),
               absl::StrCat(migration.from_group()), absl::StrCat(migration.to_group()),
               PhaseText(migration), BytesText(migration),
               WaitText(static_cast<int64_t>(migration.since_ms())),
               migration.waiting_for().empty() ? "-" : PrintableText(migration.waiting_for())});
  }
  return table.ToString();
}

std::string MasterGroupsText(const v1::admin::MasterGroups& groups) {
  if (groups.groups_size() <= 1 && groups.wanted() <= 1 && groups.limit().empty()) return "";
  const auto present = static_cast<uint32_t>(groups.groups_size());
  std::string text = absl::StrCat(
      "groups    ", present,
      groups.wanted() == present ? "" : absl::StrCat(", changing to ", groups.wanted()),
      groups.fixed() == 0 ? " (automatic)" : absl::StrCat(" (set to ", groups.fixed(), ")"),
      groups.limit().empty() ? "" : ": ", PrintableText(groups.limit()), "\n");
  for (const v1::admin::MasterGroups::Step& step : groups.steps()) {
    absl::StrAppend(&text, "          ", PrintableText(step.text()), "\n");
  }
  return text;
}

std::string ArrivalText(const ArrivalProgress& progress) {
  std::string text = absl::StrCat(progress.arrived, " of ",
                                  Quantity(progress.shards, "shard", "shards"), " have arrived");
  // One is enough for a line: the one that is furthest, or the first that waits.
  const auto furthest =
      std::max_element(progress.under_way.begin(), progress.under_way.end(),
                       [](const auto& a, const auto& b) { return a.phase() < b.phase(); });
  if (furthest != progress.under_way.end()) {
    absl::StrAppend(&text, "; shard ", furthest->shard(), ": ", PhaseText(*furthest), ", ",
                    BytesText(*furthest));
    if (!furthest->waiting_for().empty()) {
      absl::StrAppend(&text, ", waiting for ", furthest->waiting_for());
    }
  }
  return text;
}

}  // namespace ballast::client
