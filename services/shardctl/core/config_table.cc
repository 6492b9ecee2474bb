// SPDX-License-Identifier: Apache-2.0
#include "services/shardctl/core/config_table.h"

#include <algorithm>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "common/base/check.h"
#include "common/base/status_macros.h"
#include "common/routing/shard_router.h"
#include "common/types/error.h"
#include "services/shardctl/core/command.h"

namespace ballast::shardctl {
namespace {

absl::Status WrongImage(absl::string_view what) {
  return absl::DataLossError(absl::StrCat("shardctl image: ", what));
}

absl::Status UnknownGroup(uint32_t group, absl::string_view what) {
  return MakeError(v1::REASON_UNKNOWN_GROUP, absl::StrCat("group ", group, what));
}

// Once there is a group, nobody's shards are nobody's: this controller never takes a shard from a
// group without giving it to another.
bool EveryShardHasAnOwner(const ShardConfig& config) {
  return !std::ranges::contains(config.owners, GroupId(0));
}

GroupWeights WeightsOf(const ShardConfig& config) {
  GroupWeights weights;
  for (const GroupMembers& member : config.groups) {
    weights[member.group] = member.weight;
  }
  return weights;
}

// Adds the group or replaces the one with its number.
void PutGroup(GroupMembers group, std::vector<GroupMembers>& groups) {
  const auto place = std::ranges::lower_bound(groups, group.group, {}, &GroupMembers::group);
  if (place != groups.end() && place->group == group.group) {
    *place = std::move(group);
  } else {
    groups.insert(place, std::move(group));
  }
}

}  // namespace

const ShardConfig* ConfigTable::Find(ConfigVersion version) const {
  return version.value() >= 1 && version <= current_version() ? &configs_[version.value() - 1]
                                                              : nullptr;
}

const GroupMembers* ConfigTable::FindMember(GroupId group) const {
  return configs_.empty() ? nullptr : configs_.back().FindGroup(group);
}

std::vector<GroupId> ConfigTable::StayingGroups() const {
  std::vector<GroupId> staying;
  if (!configs_.empty()) {
    for (const GroupMembers& member : configs_.back().groups) {
      if (!leaving_.contains(member.group)) {
        staying.push_back(member.group);
      }
    }
  }
  return staying;
}

absl::Status ConfigTable::CheckExpected(bool has_expected, uint64_t expected) const {
  if (has_expected && expected != configs_.size()) {
    return MakeError(
        v1::REASON_VERSION_MISMATCH,
        absl::StrCat("the current configuration is number ", configs_.size(), ", not ", expected));
  }
  return absl::OkStatus();
}

absl::Status ConfigTable::CheckShard(uint32_t shard) const {
  return shard < shard_count_
             ? absl::OkStatus()
             : InvalidArgument(absl::StrCat("shard is 0 to ", shard_count_ - 1, ", not ", shard));
}

absl::Status ConfigTable::CheckArrived(const AssignmentPlan& plan) const {
  for (const ShardMove& move : plan.moves) {
    const auto migration = migrations_.find(move.shard);
    if (migration != migrations_.end()) {
      return MakeError(
          v1::REASON_SHARDS_MOVING,
          absl::StrCat("shard ", move.shard.value(), " is still on its way from group ",
                       migration->second.from_group(), " to group ", migration->second.to_group()));
    }
  }
  return absl::OkStatus();
}

const ShardConfig& ConfigTable::OwnedSince(ShardId shard) const {
  const GroupId owner = configs_.back().owners[shard.value()];
  auto since = configs_.rbegin();
  while (std::next(since) != configs_.rend() && std::next(since)->owners[shard.value()] == owner) {
    ++since;
  }
  return *since;
}

std::set<GroupId> ConfigTable::EmptiedGroups() const {
  std::set<GroupId> emptied = leaving_;
  for (const auto& [shard, migration] : migrations_) {
    emptied.erase(GroupId(migration.from_group()));
  }
  return emptied;
}

void ConfigTable::Add(ShardConfig next, std::vector<ShardId> cancelled) {
  CHECK(EveryShardHasAnOwner(next)) << "configuration " << current_version().Next();
  next.version = current_version().Next();
  next.cancelled = std::move(cancelled);
  for (uint32_t i = 0; !configs_.empty() && i < shard_count_; ++i) {
    const GroupId from = configs_.back().owners[i];
    if (next.owners[i] != from) {
      Migration migration;
      migration.set_shard(i);
      migration.set_config_version(next.version.value());
      migration.set_from_group(from.value());
      migration.set_to_group(next.owners[i].value());
      CHECK(migrations_.emplace(ShardId(i), migration).second) << "shard " << i << " is on its way";
    }
  }
  for (const GroupId group : EmptiedGroups()) {
    std::erase_if(next.groups, [&](const GroupMembers& member) { return member.group == group; });
    leaving_.erase(group);
  }
  configs_.push_back(std::move(next));
}

// --- commands ------------------------------------------------------------------------------------

absl::Status ConfigTable::Apply(const Command::Join& join) {
  RETURN_IF_ERROR(ValidateLogGroup(join.group()));
  GroupMembers group = MembersOf(join.group());
  const GroupMembers* const member = FindMember(group.group);
  if (member != nullptr && join.group().weight() == 0) {
    group.weight = member->weight;
  }
  const bool is_leaving = leaving_.contains(group.group);
  const bool is_known = member != nullptr && *member == group;
  if (is_known && !is_leaving) {
    return absl::OkStatus();
  }
  RETURN_IF_ERROR(CheckExpected(join.has_expected_version(), join.expected_version()));
  ShardConfig next = configs_.empty() ? ShardConfig{.owners = std::vector<GroupId>(shard_count_)}
                                      : configs_.back();
  if (member == nullptr && next.groups.size() >= kGroupsMax) {
    return InvalidArgument(absl::StrCat("a cluster has at most ", kGroupsMax, " groups"));
  }
  const bool has_other_weight = member != nullptr && member->weight != group.weight;
  PutGroup(group, next.groups);
  if (member == nullptr || is_leaving || has_other_weight) {
    const GroupWeights weights = WeightsOf(next);
    AssignmentPlan plan = member == nullptr || is_leaving
                              ? PlanJoin(next.owners, StayingGroups(), group.group, weights)
                              : PlanLevel(next.owners, StayingGroups(), weights);
    const absl::Status arrived = CheckArrived(plan);
    if (!arrived.ok()) {
      if (member != nullptr) {
        group.weight = member->weight;
        if (group != *member) {  // the shards on their way are fetched from the new addresses
          PutGroup(group, next.groups);
          Add(std::move(next));
        }
      }
      return arrived;
    }
    leaving_.erase(group.group);
    next.owners = std::move(plan.owners);
  }
  Add(std::move(next));
  return absl::OkStatus();
}

absl::Status ConfigTable::Apply(const Command::Leave& leave) {
  const GroupId group(leave.group_id());
  if (FindMember(group) == nullptr) {
    return UnknownGroup(leave.group_id(), " is no member");
  }
  if (leaving_.contains(group)) {
    return absl::OkStatus();
  }
  RETURN_IF_ERROR(CheckExpected(leave.has_expected_version(), leave.expected_version()));
  const std::vector<GroupId> staying = StayingGroups();
  if (staying.size() == 1) {
    return MakeError(v1::REASON_LAST_GROUP,
                     "the last group cannot leave: its shards could go nowhere");
  }
  AssignmentPlan plan =
      PlanLeave(configs_.back().owners, staying, group, WeightsOf(configs_.back()));
  RETURN_IF_ERROR(CheckArrived(plan));
  leaving_.insert(group);
  ShardConfig next = configs_.back();
  next.owners = std::move(plan.owners);
  Add(std::move(next));
  return absl::OkStatus();
}

absl::Status ConfigTable::Apply(const Command::Move& move) {
  RETURN_IF_ERROR(CheckShard(move.shard()));
  const GroupId group(move.group_id());
  if (FindMember(group) == nullptr) {
    return UnknownGroup(move.group_id(), " is no member");
  }
  if (leaving_.contains(group)) {
    return UnknownGroup(move.group_id(), " is leaving");
  }
  const std::vector<GroupId>& owners = configs_.back().owners;
  if (owners[move.shard()] == group) {
    return absl::OkStatus();
  }
  RETURN_IF_ERROR(CheckExpected(move.has_expected_version(), move.expected_version()));
  AssignmentPlan plan = PlanMove(owners, ShardId(move.shard()), group);
  RETURN_IF_ERROR(CheckArrived(plan));
  ShardConfig next = configs_.back();
  next.owners = std::move(plan.owners);
  Add(std::move(next));
  return absl::OkStatus();
}

absl::Status ConfigTable::Apply(const Command::SetWeight& set) {
  const GroupMembers* const member = FindMember(GroupId(set.group_id()));
  if (member == nullptr || leaving_.contains(member->group)) {
    return UnknownGroup(set.group_id(), member == nullptr ? " is no member" : " is leaving");
  }
  Command::Join join;
  *join.mutable_group() = ToLog(*member);
  join.mutable_group()->set_weight(set.weight());
  CopyExpectedVersion(set, join);
  return Apply(join);
}

absl::Status ConfigTable::Apply(const Command::Cancel& cancel) {
  RETURN_IF_ERROR(CheckShard(cancel.shard()));
  const ShardId shard(cancel.shard());
  if (configs_.empty()) {
    return MakeError(v1::REASON_SHARD_ARRIVED, "there are no groups yet");
  }
  const ShardConfig& since = OwnedSince(shard);
  if (std::binary_search(since.cancelled.begin(), since.cancelled.end(), shard)) {
    return absl::OkStatus();
  }
  const auto migration = migrations_.find(shard);
  if (migration == migrations_.end()) {
    return MakeError(v1::REASON_SHARD_ARRIVED,
                     absl::StrCat("shard ", cancel.shard(), " is not on its way: group ",
                                  since.owners[cancel.shard()].value(), " has it by configuration ",
                                  since.version.value()));
  }
  RETURN_IF_ERROR(CheckExpected(cancel.has_expected_version(), cancel.expected_version()));
  const GroupId from(migration->second.from_group());
  migrations_.erase(migration);
  leaving_.erase(from);
  ShardConfig next = configs_.back();
  next.owners[cancel.shard()] = from;
  Add(std::move(next), {shard});
  return absl::OkStatus();
}

absl::Status ConfigTable::Apply(const Command::FinishMigrations& finish) {
  for (const auto& finished : finish.finished()) {
    const auto migration = migrations_.find(ShardId(finished.shard()));
    if (migration != migrations_.end() && migration->second.to_group() == finish.group_id() &&
        migration->second.config_version() == finished.config_version()) {
      migrations_.erase(migration);
    }
  }
  if (!EmptiedGroups().empty()) {
    Add(configs_.back());
  }
  return absl::OkStatus();
}

// --- images --------------------------------------------------------------------------------------

void ConfigTable::Clear() {
  configs_.clear();
  migrations_.clear();
  leaving_.clear();
}

void ConfigTable::Save(log::Image* image) const {
  for (const ShardConfig& config : configs_) {
    *image->add_configurations() = ToLog(config);
  }
  for (const auto& [shard, migration] : migrations_) {
    *image->add_migrations() = migration;
  }
  for (const GroupId group : leaving_) {
    image->add_leaving_groups(group.value());
  }
}

absl::Status ConfigTable::Restore(const log::Image& image) {
  Clear();
  const absl::Status status = RestoreAll(image);
  if (!status.ok()) {
    Clear();
  }
  return status;
}

absl::Status ConfigTable::RestoreAll(const log::Image& image) {
  for (const log::Configuration& configuration : image.configurations()) {
    ASSIGN_OR_RETURN(ShardConfig config, FromLog(configuration));
    if (config.version != current_version().Next() || config.owners.size() != shard_count_ ||
        config.groups.empty() || !EveryShardHasAnOwner(config)) {
      return WrongImage(absl::StrCat("configuration ", configs_.size() + 1, " is wrong"));
    }
    configs_.push_back(std::move(config));
  }
  for (const Migration& migration : image.migrations()) {
    const ShardId shard(migration.shard());
    const ShardConfig* const before = Find(ConfigVersion(migration.config_version() - 1));
    const ShardConfig* const after = Find(ConfigVersion(migration.config_version()));
    const GroupId from(migration.from_group());
    const GroupId to(migration.to_group());
    if (before == nullptr || after == nullptr || shard.value() >= shard_count_ || from == to ||
        before->owners[shard.value()] != from || after->owners[shard.value()] != to ||
        configs_.back().owners[shard.value()] != to || FindMember(from) == nullptr ||
        !migrations_.emplace(shard, migration).second) {
      return WrongImage(absl::StrCat("the way of shard ", migration.shard(), " is wrong"));
    }
  }
  for (const uint32_t id : image.leaving_groups()) {
    const GroupId group(id);
    if (FindMember(group) == nullptr || !leaving_.insert(group).second ||
        std::count(configs_.back().owners.begin(), configs_.back().owners.end(), group) != 0) {
      return WrongImage(absl::StrCat("group ", id, " cannot be leaving"));
    }
  }
  return EmptiedGroups().empty() ? absl::OkStatus() : WrongImage("a group that has left is there");
}

namespace {

// How much a shard belongs with a group: the one thing that chooses among equally cheap plans.
uint64_t Affinity(ShardId shard, GroupId group) {
  std::string bytes(8, '\0');
  for (size_t i = 0; i < 4; ++i) {
    bytes[i] = static_cast<char>(shard.value() >> (8 * i));
    bytes[4 + i] = static_cast<char>(group.value() >> (8 * i));
  }
  return StableHash(bytes);
}

// Shards that each group holds now; those of no group stand under 0.
using Holdings = std::map<GroupId, std::vector<ShardId>>;

Holdings HoldingsOf(const std::vector<GroupId>& owners, const std::vector<GroupId>& groups) {
  Holdings holdings;
  for (const GroupId group : groups) {
    holdings[group];
  }
  for (size_t i = 0; i < owners.size(); ++i) {
    const bool stays = std::binary_search(groups.begin(), groups.end(), owners[i]);
    holdings[stays ? owners[i] : GroupId(0)].push_back(ShardId(static_cast<uint32_t>(i)));
  }
  return holdings;
}

// Each group's part, rounded down. What is left over goes, one each, to groups whose part is no whole number:
// first to those that hold most above their target, ties to lower ids.
std::map<GroupId, size_t> TargetsOf(const Holdings& holdings, size_t shard_count,
                                    const std::vector<GroupId>& groups,
                                    const GroupWeights& weights) {
  const auto weight_of = [&](GroupId group) {
    const auto weight = weights.find(group);
    return weight == weights.end() ? size_t{1} : size_t{weight->second};
  };
  size_t total = 0;
  for (const GroupId group : groups) {
    total += weight_of(group);
  }
  std::map<GroupId, size_t> targets;
  std::vector<std::pair<int64_t, GroupId>> rounded;  // what it holds above its target, negated
  size_t left = shard_count;
  for (const GroupId group : groups) {
    const size_t part = shard_count * weight_of(group);
    targets[group] = part / total;
    left -= part / total;
    if (part % total != 0) {
      rounded.emplace_back(
          static_cast<int64_t>(part / total) - static_cast<int64_t>(holdings.at(group).size()),
          group);
    }
  }
  std::sort(rounded.begin(), rounded.end());
  for (size_t i = 0; i < left; ++i) {
    ++targets[rounded.at(i).second];
  }
  return targets;
}

// What groups hold above their targets and what has no owner, by shard. A group lets go of the
// shards that belong with it least.
std::vector<ShardId> ShardsToPlace(const Holdings& holdings,
                                   const std::map<GroupId, size_t>& targets) {
  std::vector<ShardId> homeless;
  for (const auto& [group, shards] : holdings) {
    std::vector<std::pair<uint64_t, ShardId>> ranked;
    for (const ShardId shard : shards) {
      ranked.emplace_back(Affinity(shard, group), shard);
    }
    std::sort(ranked.begin(), ranked.end());
    const size_t target = group == GroupId(0) ? 0 : targets.at(group);
    for (size_t i = 0; i + target < ranked.size(); ++i) {
      homeless.push_back(ranked[i].second);
    }
  }
  std::sort(homeless.begin(), homeless.end());
  return homeless;
}

AssignmentPlan PlanBetween(const std::vector<GroupId>& before, std::vector<GroupId> after) {
  AssignmentPlan plan{.owners = std::move(after), .moves = {}};
  for (size_t i = 0; i < before.size(); ++i) {
    if (before[i] != plan.owners[i]) {
      plan.moves.push_back({ShardId(static_cast<uint32_t>(i)), before[i], plan.owners[i]});
    }
  }
  return plan;
}

}  // namespace

AssignmentPlan PlanLevel(const std::vector<GroupId>& owners, const std::vector<GroupId>& groups,
                         const GroupWeights& weights) {
  CHECK(!groups.empty());
  CHECK(groups.front() != GroupId(0));
  CHECK(std::is_sorted(groups.begin(), groups.end()));
  CHECK(std::adjacent_find(groups.begin(), groups.end()) == groups.end());

  const Holdings holdings = HoldingsOf(owners, groups);
  const auto targets = TargetsOf(holdings, owners.size(), groups, weights);
  std::map<GroupId, size_t> room;  // only groups below their targets
  for (const auto& [group, target] : targets) {
    if (holdings.at(group).size() < target) {
      room[group] = target - holdings.at(group).size();
    }
  }
  std::vector<GroupId> after = owners;
  for (const ShardId shard : ShardsToPlace(holdings, targets)) {
    CHECK(!room.empty());
    const auto best = std::ranges::max_element(
        room, {}, [&](const auto& entry) { return Affinity(shard, entry.first); });
    after[shard.value()] = best->first;
    if (--best->second == 0) {
      room.erase(best);
    }
  }
  CHECK(room.empty());
  return PlanBetween(owners, std::move(after));
}

AssignmentPlan PlanJoin(const std::vector<GroupId>& owners, const std::vector<GroupId>& groups,
                        GroupId joining, const GroupWeights& weights) {
  std::vector<GroupId> all = groups;
  const auto place = std::lower_bound(all.begin(), all.end(), joining);
  CHECK(place == all.end() || *place != joining) << "group " << joining << " is a member";
  all.insert(place, joining);
  return PlanLevel(owners, all, weights);
}

AssignmentPlan PlanLeave(const std::vector<GroupId>& owners, const std::vector<GroupId>& groups,
                         GroupId leaving, const GroupWeights& weights) {
  std::vector<GroupId> rest = groups;
  const auto place = std::lower_bound(rest.begin(), rest.end(), leaving);
  CHECK(place != rest.end() && *place == leaving) << "group " << leaving << " is no member";
  rest.erase(place);
  return PlanLevel(owners, rest, weights);
}

AssignmentPlan PlanMove(const std::vector<GroupId>& owners, ShardId shard, GroupId to) {
  CHECK_LT(shard.value(), owners.size());
  std::vector<GroupId> after = owners;
  after[shard.value()] = to;
  return PlanBetween(owners, std::move(after));
}

}  // namespace ballast::shardctl
