// SPDX-License-Identifier: Apache-2.0
#include "services/master/metadata/master_machine.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "common/base/check.h"
#include "common/base/status_macros.h"
#include "common/routing/shard_router.h"
#include "common/types/limits.h"
#include "services/master/metadata/log_schema.h"

// Applying entries. Images: master_machine_image.cc; reads: master_machine_reads.cc.

namespace ballast::master {

MasterMachine::MasterMachine(GroupId group, uint32_t shard_count, store::StoreOpener opener)
    : group_(group), shard_count_(shard_count), opener_(std::move(opener)) {
  CHECK_GT(group.value(), 0u);
  CHECK(shard_count > 0 && shard_count <= kShardsMax) << " shards " << shard_count;
}

absl::StatusOr<FeatureLevel> MasterMachine::RequiredLevel(absl::string_view command) const {
  return LogSchema().RequiredLevel(command);
}

bool MasterMachine::AllowsLevelRaise() const {
  return std::none_of(shards_.begin(), shards_.end(), [](const auto& slot) {
    const Shard& shard = slot.second->shard;
    return shard.move().peer.value() != 0 && (shard.state() == mlog::SHARD_STATE_LEAVING ||
                                              shard.state() == mlog::SHARD_STATE_FROZEN);
  });
}

std::string MasterMachine::Apply(RaftIndex index, absl::string_view command) {
  CHECK_GT(index, applied_);
  mlog::Entry entry;
  CHECK(entry.ParseFromArray(command.data(), static_cast<int>(command.size())))
      << " log entry " << index << " is not a master_log.Entry";
  applied_ = index;
  stamp_max_ms_ = std::max(stamp_max_ms_, entry.stamp_ms());
  skipped_ = false;
  restoring_rules_ = false;
  if (database_ != nullptr) database_->TrimCache();
  mlog::EntryResult results;
  for (int i = 0; i < entry.commands_size(); ++i) {
    SalvageIfDamaged();
    SettleSalvage();
    const mlog::Command& one = entry.commands(i);
    // The log halts earlier, with RequiredLevel's message; this protects callers without a log.
    CHECK(one.op_case() != mlog::Command::OP_NOT_SET ||
          mlog::Command::GetReflection()->GetUnknownFields(one).empty())
        << " log entry " << index << " holds a command that this release does not understand";
    *results.add_results() =
        one.has_apply_configuration()
            ? ApplyConfiguration(one.apply_configuration(), {index, static_cast<uint32_t>(i)})
        : one.has_set_lost_servers() ? SetLostServers(one.set_lost_servers(), index)
        : one.has_set_group_rules()  ? SetGroupRules(one, index)
                                     : ApplyToShard(one, index);
    if (one.has_set_bucket_rules()) unfolded_.insert(one.set_bucket_rules().bucket());
  }
  FoldRules();
  return skipped_ ? std::string() : results.SerializeAsString();
}

mlog::Result MasterMachine::SetLostServers(const mlog::Command::SetLostServers& op,
                                           RaftIndex index) {
  if (index <= group_floor_.applied) {
    skipped_ = true;
  } else {
    lost_servers_.clear();
    for (uint32_t server : op.server_indexes()) lost_servers_.emplace(server);
  }
  return {};
}

mlog::Result MasterMachine::ApplyToShard(const mlog::Command& command, RaftIndex index) {
  const ShardId id(command.shard());
  const auto it = shards_.find(id);
  if (it != shards_.end()) {
    Slot& slot = *it->second;
    if (index <= slot.floor.applied) {
      skipped_ = true;
      return {};
    }
    const uint64_t now_ms = std::max(slot.floor.group_time_ms, stamp_max_ms_);
    if (Shard::IsMove(command.op_case())) {
      const bool owned = slot.shard.owned();
      mlog::Result result = slot.shard.ApplyMove(command, now_ms);
      slot.shard.mutable_chunks().Shrink();
      AttachRules(slot.shard);
      if (owned != slot.shard.owned() && observer_ != nullptr) observer_->OnShardReplaced(id);
      return result;
    }
    if (slot.shard.serving()) {
      mlog::Result result = slot.shard.Apply(command, now_ms);
      slot.shard.mutable_chunks().Shrink();
      if (tap_) tap_(id, now_ms, command);
      return result;
    }
  }
  // The hint is the group image's, which may be ahead in a replay.
  skipped_ |= index <= group_floor_.applied;
  mlog::Result result = Refusal(v1::REASON_WRONG_GROUP, "the shard is not served by this group");
  result.set_config_version(config_version_.value());
  return result;
}

mlog::Result MasterMachine::CheckConfiguration(const mlog::Command::ApplyConfiguration& op) const {
  if (op.version() != config_version_.value() + 1) {
    return Refusal(v1::REASON_VERSION_MISMATCH, "not the configuration after the current one");
  }
  if (static_cast<uint32_t>(op.shard_owner_size()) != shard_count_) {
    return Refusal(v1::REASON_INVALID_ARGUMENT, "shard_owner has not one group for each shard");
  }
  for (size_t shard = 0; shard < owners_.size(); ++shard) {
    const GroupId before = owners_[shard];
    const GroupId after(op.shard_owner(static_cast<int>(shard)));
    if (before.value() == 0 || before == after) continue;
    if (after.value() == 0) {
      if (before == group_) continue;
      // It could come to us from nobody then, and be taken for new while its owner still has it.
      return Refusal(v1::REASON_INVALID_ARGUMENT,
                     "shard_owner: another group's shard loses its owner");
    }
  }
  std::vector<ShardId> cancelled;  // only the controller knows
  for (const mlog::Command::ApplyConfiguration::Source& source : op.sources()) {
    if (source.cancelled()) cancelled.push_back(ShardId(source.shard()));
  }
  const mlog::Command::ApplyConfiguration wanted = MakeConfiguration(
      ConfigVersion(op.version()), {op.shard_owner().begin(), op.shard_owner().end()}, cancelled);
  if (op.SerializeAsString() != wanted.SerializeAsString()) {
    return Refusal(v1::REASON_INVALID_ARGUMENT, "sources: not what the last configuration says");
  }
  return {};
}

mlog::Command::ApplyConfiguration MasterMachine::MakeConfiguration(
    ConfigVersion version, const std::vector<GroupId>& owners,
    const std::vector<ShardId>& cancelled) const {
  mlog::Command::ApplyConfiguration op;
  op.set_version(version.value());
  for (size_t shard = 0; shard < owners.size(); ++shard) {
    op.add_shard_owner(owners[shard].value());
    const GroupId before = shard < owners_.size() ? owners_[shard] : GroupId();
    if (owners[shard] == group_ && before != group_ && before.value() != 0) {
      mlog::Command::ApplyConfiguration::Source& source = *op.add_sources();
      source.set_shard(static_cast<uint32_t>(shard));
      source.set_group(before.value());
      source.set_cancelled(
          std::binary_search(cancelled.begin(), cancelled.end(), ShardId(source.shard())));
    }
  }
  return op;
}

bool MasterMachine::WasAccepted(Place place) const {
  const auto it = std::lower_bound(accepted_.begin(), accepted_.end(), place,
                                   [](const Accepted& a, Place p) { return a.place < p; });
  const bool found = it != accepted_.end() && it->place == place;
  CHECK(found || it != accepted_.begin() || accepted_.size() < kAcceptedConfigurationsMax)
      << " replay begins " << kAcceptedConfigurationsMax << " configurations before its image";
  return found;
}

mlog::Result MasterMachine::ApplyConfiguration(const mlog::Command::ApplyConfiguration& op,
                                               Place place) {
  mlog::Result result;
  if (place.index <= group_floor_.applied) {
    // The group image is ahead and tells what became of this command; shards may be behind.
    skipped_ = true;
    if (!WasAccepted(place)) return {};
  } else {
    result = CheckConfiguration(op);
    if (result.code() == 0) {
      config_version_ = ConfigVersion(op.version());
      owners_.clear();
      for (uint32_t owner : op.shard_owner()) owners_.push_back(GroupId(owner));
      accepted_.push_back({config_version_, place});
      if (accepted_.size() > kAcceptedConfigurationsMax) accepted_.erase(accepted_.begin());
    }
    result.set_config_version(config_version_.value());
    if (result.code() != 0) return result;
  }
  std::vector<ShardId> replaced;
  auto source = op.sources().begin();
  for (uint32_t number = 0; number < shard_count_; ++number) {
    const GroupId owner(op.shard_owner(static_cast<int>(number)));
    const bool comes = source != op.sources().end() && source->shard() == number;
    const bool cancelled = comes && source->cancelled();
    const GroupId from(comes ? (source++)->group() : 0);
    if ((cancelled && TakeBack(ShardId(number), from, ConfigVersion(op.version()), place.index)) ||
        SetOwner(ShardId(number), owner, from, ConfigVersion(op.version()), place.index)) {
      replaced.push_back(ShardId(number));
    }
  }
  // Told when all shards are as the configuration says.
  for (ShardId id : replaced) {
    if (observer_ != nullptr) observer_->OnShardReplaced(id);
  }
  return result;
}

bool MasterMachine::TakeBack(ShardId id, GroupId from, ConfigVersion version, RaftIndex index) {
  const auto it = shards_.find(id);
  return it != shards_.end() && index > it->second->floor.applied &&
         it->second->shard.TakeBack(version, from);
}

bool MasterMachine::SetOwner(ShardId id, GroupId owner, GroupId from, ConfigVersion version,
                             RaftIndex index) {
  auto it = shards_.find(id);
  if (it == shards_.end()) {
    if (owner != group_) return false;
    it = shards_
             .emplace(id, std::make_unique<Slot>(
                              Slot{Shard(id, shard_count_, EnsureDatabase()), Floor{}}))
             .first;
    it->second->shard.SetObserver(observer_);
  }
  Slot& slot = *it->second;
  if (index <= slot.floor.applied) return false;
  return owner == group_ ? slot.shard.Acquire(version, from) : slot.shard.Lose(version, owner);
}

void MasterMachine::SetObserver(ChunkObserver* observer) {
  observer_ = observer;
  for (auto& [id, slot] : shards_) slot->shard.SetObserver(observer);
}

void MasterMachine::Reset() {
  std::vector<ShardId> dropped;
  for (const auto& [id, slot] : shards_) dropped.push_back(id);
  shards_.clear();
  database_.reset();
  salvage_status_ = absl::OkStatus();
  next_salvage_unix_ms_ = 0;
  from_checkpoint_ = converted_ = false;
  imported_objects_ = 0;
  applied_ = RaftIndex();
  stamp_max_ms_ = 0;
  group_floor_ = Floor{};
  config_version_ = ConfigVersion();
  owners_.clear();
  accepted_.clear();
  rules_ = std::make_shared<SharedRules>();
  unfolded_.clear();
  shares_rules_ = restoring_rules_ = false;
  rule_changes_ = checkpoint_chunks_ = 0;
  lost_servers_.clear();
  if (observer_ == nullptr) return;
  for (ShardId id : dropped) observer_->OnShardReplaced(id);
}

}  // namespace ballast::master
