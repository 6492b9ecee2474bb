// SPDX-License-Identifier: Apache-2.0
#include <algorithm>
#include <limits>
#include <utility>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/strip.h"
#include "common/base/check.h"
#include "common/base/status_macros.h"
#include "common/types/limits.h"
#include "common/types/shard_image_name.h"
#include "services/master/metadata/group_image.h"
#include "services/master/metadata/master_machine.h"

namespace ballast::master {
namespace {

constexpr uint32_t kGroupImageFormat = 1;
constexpr char kGroupImage[] = "group";

// The shard of "shard-00042"; false for any other spelling.
bool ParseShardImageName(absl::string_view name, ShardId& id) {
  uint32_t number = 0;
  if (!absl::ConsumePrefix(&name, "shard-") || !absl::SimpleAtoi(name, &number)) return false;
  id = ShardId(number);
  return ShardImageName(id) == absl::StrCat("shard-", name);
}

}  // namespace

std::string ShardImageName(ShardId id) { return ImageNameOfShard(id); }

std::vector<std::string> MasterMachine::ImageNames() const {
  std::vector<std::string> names = {kGroupImage};
  for (const auto& [id, slot] : shards_) names.push_back(ShardImageName(id));
  return names;
}

std::string MasterMachine::TakeImage(const std::string& name) const {
  return BeginImage(name)->Next(std::numeric_limits<size_t>::max());
}

std::unique_ptr<ImagePieces> MasterMachine::BeginImage(const std::string& name) const {
  if (name == kGroupImage) return BeginGroupImage(/*with_rules=*/false);
  ShardId id;
  CHECK(ParseShardImageName(name, id)) << " image " << name;
  const auto it = shards_.find(id);
  CHECK(it != shards_.end()) << " image " << name;
  return it->second->shard.BeginImage(StampOf(*it->second));
}

StateMachine::NamedImages MasterMachine::BeginAllImages() const {
  NamedImages images;
  images.emplace_back(kGroupImage, BeginGroupImage(shares_rules_));
  for (const auto& [id, slot] : shards_) {
    images.emplace_back(ShardImageName(id), slot->shard.BeginImage(StampOf(*slot, shares_rules_)));
  }
  return images;
}

Shard::ImageStamp MasterMachine::StampOf(const Slot& slot, bool shares_rules) const {
  return {std::max(slot.floor.applied, applied_), std::max(slot.floor.group_time_ms, stamp_max_ms_),
          shares_rules && slot.shard.rules().shares()};
}

std::optional<MachineCheckpoint> MasterMachine::BeginCheckpoint() {
  if (database_ == nullptr) return std::nullopt;
  SettleSalvage();
  MachineCheckpoint checkpoint;
  checkpoint.images.emplace_back(kGroupImage, BeginGroupImage(shares_rules_));
  std::vector<ObjectDatabase::OwnedTable> tables;
  for (const auto& [id, slot] : shards_) {
    checkpoint.images.emplace_back(
        ShardImageName(id), slot->shard.BeginCheckpoint(StampOf(*slot, shares_rules_), tables));
  }
  checkpoint.write_tables = database_->BeginCheckpoint(tables);
  converted_ = false;
  rule_changes_ = 0;
  checkpoint_chunks_ = Count().chunks;
  return checkpoint;
}

std::unique_ptr<ImagePieces> MasterMachine::BeginGroupImage(bool with_rules) const {
  mlog::GroupHeader header;
  header.set_format(kGroupImageFormat);
  header.set_applied_index(std::max(group_floor_.applied, applied_).value());
  header.set_group_time_ms(group_time_ms());
  header.set_group_id(group_.value());
  header.set_shard_count(shard_count_);
  header.set_config_version(config_version_.value());
  for (GroupId owner : owners_) header.add_shard_owner(owner.value());
  for (const Accepted& accepted : accepted_) {
    mlog::GroupHeader::Accepted& out = *header.add_accepted();
    out.set_version(accepted.version.value());
    out.set_index(accepted.place.index.value());
    out.set_command(accepted.place.command);
  }
  for (ServerIndex server : lost_servers_) header.add_lost_servers(server.value());
  header.set_shares_rules(shares_rules_);
  return WriteGroupImage({std::move(header), with_rules ? rules_ : nullptr});
}

absl::Status MasterMachine::RestoreImage(const std::string& name, absl::string_view image) {
  if (name == kGroupImage) return RestoreGroupImage(image);
  if (name == kCatalogImageName) return RestoreDatabase(image);
  ShardId id;
  if (!ParseShardImageName(name, id) || id.value() >= shard_count_) {
    return absl::DataLossError(absl::StrCat("no image is named ", name));
  }
  return RestoreShardImage(id, image);
}

absl::Status MasterMachine::RestoreShardImage(ShardId id, absl::string_view image) {
  ASSIGN_OR_RETURN(Shard::Imported imported,
                   Shard::Import(id, shard_count_, image, EnsureDatabase(), from_checkpoint_,
                                 restoring_rules_ ? rules_ : nullptr));
  if (database_ != nullptr && !from_checkpoint_) {
    imported_objects_ += imported.shard.objects().size();
    converted_ |= imported_objects_ > 0;
  }
  std::unique_ptr<Slot>& slot = shards_[id];
  slot = std::make_unique<Slot>(
      Slot{std::move(imported.shard), Floor{imported.stamp.applied, imported.stamp.group_time_ms}});
  AttachRules(slot->shard);
  slot->shard.SetObserver(observer_);
  if (observer_ != nullptr) observer_->OnShardReplaced(id);
  return absl::OkStatus();
}

absl::Status MasterMachine::RestoreGroupImage(absl::string_view image) {
  ASSIGN_OR_RETURN(const GroupImage read, ReadGroupImage(image));
  if (read.rules != nullptr && !SharingTables().empty()) {
    return absl::DataLossError("a group image with rules must precede those of its shards");
  }
  const mlog::GroupHeader& header = read.header;
  if (header.format() != kGroupImageFormat) {
    return absl::DataLossError(absl::StrCat("group image of unknown format ", header.format()));
  }
  if (header.group_id() != group_.value() || header.shard_count() != shard_count_) {
    return absl::DataLossError(absl::StrCat("image is of group ", header.group_id(), " with ",
                                            header.shard_count(), " shards"));
  }
  const size_t owners = header.config_version() == 0 ? 0 : shard_count_;
  if (static_cast<size_t>(header.shard_owner_size()) != owners ||
      static_cast<size_t>(header.accepted_size()) > kAcceptedConfigurationsMax) {
    return absl::DataLossError("group image: header out of range");
  }
  std::vector<Accepted> accepted;
  for (const mlog::GroupHeader::Accepted& one : header.accepted()) {
    const Accepted next{ConfigVersion(one.version()), {RaftIndex(one.index()), one.command()}};
    if (next.place.index.value() > header.applied_index() ||
        (!accepted.empty() &&
         (accepted.back().place >= next.place || accepted.back().version.Next() != next.version))) {
      return absl::DataLossError("group image: configurations out of order");
    }
    accepted.push_back(next);
  }
  if ((accepted.empty() ? 0 : accepted.back().version.value()) != header.config_version()) {
    return absl::DataLossError("group image: configurations out of order");
  }
  group_floor_ = {RaftIndex(header.applied_index()), header.group_time_ms()};
  config_version_ = ConfigVersion(header.config_version());
  owners_.clear();
  for (uint32_t owner : header.shard_owner()) owners_.push_back(GroupId(owner));
  accepted_ = std::move(accepted);
  lost_servers_.clear();
  for (uint32_t server : header.lost_servers()) lost_servers_.emplace(server);
  shares_rules_ = header.shares_rules();
  restoring_rules_ = read.rules != nullptr;
  if (restoring_rules_) rules_ = read.rules;
  return absl::OkStatus();
}

}  // namespace ballast::master
