// SPDX-License-Identifier: Apache-2.0
#include "gateway/embedded/config_history.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "common/base/status_macros.h"
#include "common/types/cluster/shard_config.h"
#include "common/types/error.h"

namespace ballast::gateway {

ConfigHistory::Verdict ConfigHistory::JudgeSet(uint64_t version,
                                               const std::vector<uint32_t>& shards) const {
  const bool same = recorded_ && version == version_ && shards == shards_;
  return same ? Verdict::kSame : Verdict::kChange;
}

ConfigHistory::Verdict ConfigHistory::JudgeUpdate(uint64_t version,
                                                  const std::vector<uint32_t>& shards) const {
  if (JudgeSet(version, shards) == Verdict::kSame) {
    return Verdict::kSame;
  }
  // Not version_ + 1: that could overflow.
  return version > 0 && version - 1 == version_ ? Verdict::kChange : Verdict::kRefuse;
}

void ConfigHistory::Record(uint64_t version, const std::vector<uint32_t>& shards) {
  recorded_ = true;
  version_ = version;
  shards_ = shards;
}

namespace {

constexpr size_t kGroupsMax = 1024;

}  // namespace

absl::StatusOr<GroupId> ShardOwners::Enter(const std::string& node) {
  if (!numbers_.contains(node) && numbers_.size() >= kGroupsMax) {
    return InvalidArgument(absl::StrCat("there are ", kGroupsMax, " nodes already"));
  }
  return numbers_.try_emplace(node, static_cast<uint32_t>(numbers_.size()) + 1).first->second;
}

absl::StatusOr<ConfigVersion> ShardOwners::Set(const v1::SetGroupShardsRequest& request) {
  RETURN_IF_ERROR(ValidateGroup(request.group()));
  const GroupId group(request.group().group_id());
  if (group.value() > numbers_.size() || request.group().masters_size() != 1) {
    return InvalidArgument("a group has a number from EnterGroup, and one master");
  }
  std::vector<bool> wanted(shards_.size());
  for (const uint32_t shard : request.shards()) {
    if (shard >= shards_.size()) {
      return InvalidArgument(absl::StrCat("shards are 0 to ", shards_.size() - 1, ", not ", shard));
    }
    wanted[shard] = true;
  }
  const ConfigVersion next = version_.Next();
  std::vector<Shard> changed = shards_;
  const auto known = addresses_.find(group);
  bool changes = known == addresses_.end() ||
                 known->second.SerializeAsString() != request.group().SerializeAsString();
  for (size_t i = 0; i < changed.size(); ++i) {
    Shard& shard = changed[i];
    const bool moves = shard.from.value() != 0;
    const bool kept = !moves && shard.frozen_at.value() != 0;
    if (wanted[i] == (shard.owner == group && !kept)) {
      continue;
    }
    if (moves) {
      return MakeError(v1::REASON_SHARDS_MOVING,
                       absl::StrCat("shard ", i, " is migrating from group ", shard.from.value(),
                                    " to group ", shard.owner.value()));
    }
    changes = true;
    if (!wanted[i]) {
      shard.frozen_at = next;
    } else if (shard.owner == group || shard.owner.value() == 0) {
      shard = {.owner = group, .from = {}, .moved_at = {}, .frozen_at = {}};
    } else {
      shard.from = shard.owner;
      shard.owner = group;
      shard.moved_at = next;
    }
  }
  if (changes) {
    shards_ = std::move(changed);
    addresses_[group] = request.group();
    version_ = next;
  }
  return version_;
}

void ShardOwners::Finish(const v1::FinishMigrationsRequest& request) {
  for (const auto& finished : request.finished()) {
    if (finished.shard() >= shards_.size()) {
      continue;
    }
    Shard& shard = shards_[finished.shard()];
    if (shard.from.value() != 0 && shard.owner.value() == request.group_id() &&
        shard.moved_at.value() == finished.config_version()) {
      shard = {.owner = shard.owner, .from = {}, .moved_at = {}, .frozen_at = {}};
    }
  }
}

v1::Configuration ShardOwners::At(ConfigVersion version, GroupId asker) const {
  v1::Configuration configuration;
  configuration.set_version(version.value());
  configuration.mutable_shard_owner()->Reserve(static_cast<int>(shards_.size()));
  for (const Shard& shard : shards_) {
    const bool moves = shard.from.value() != 0;
    const bool moved = moves && version >= shard.moved_at;
    const GroupId has = moves && !moved ? shard.from : shard.owner;
    const bool frozen = !moved && shard.frozen_at.value() != 0 && version >= shard.frozen_at;
    const bool hidden = frozen && (asker == has || asker.value() == 0);
    configuration.add_shard_owner(hidden ? 0 : has.value());
  }
  for (const auto& [group, info] : addresses_) {
    *configuration.add_groups() = info;
  }
  return configuration;
}

std::vector<v1::MovingShard> ShardOwners::Moving() const {
  std::vector<v1::MovingShard> moving;
  for (size_t i = 0; i < shards_.size(); ++i) {
    if (const Shard& shard = shards_[i]; shard.from.value() != 0) {
      v1::MovingShard& one = moving.emplace_back();
      one.set_shard(static_cast<uint32_t>(i));
      one.set_config_version(shard.moved_at.value());
      one.set_from_group(shard.from.value());
      one.set_to_group(shard.owner.value());
    }
  }
  return moving;
}

}  // namespace ballast::gateway
