// SPDX-License-Identifier: Apache-2.0
#include "services/master/metadata/master_machine.h"

#include <algorithm>
#include <limits>
#include <ranges>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "common/base/check.h"
#include "common/base/status_macros.h"
#include "common/routing/shard_router.h"
#include "common/types/error.h"
#include "common/types/limits.h"
#include "services/master/metadata/group_image.h"
#include "services/master/metadata/history/deleted_entries.h"
#include "services/master/metadata/objects/version_commands.h"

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
  const auto it = std::ranges::lower_bound(accepted_, place, {}, &Accepted::place);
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
      owners_ = std::vector<GroupId>(op.shard_owner().begin(), op.shard_owner().end());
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
  const auto dropped = std::ranges::to<std::vector>(std::views::keys(shards_));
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

namespace {

constexpr uint32_t kGroupImageFormat = 1;
constexpr char kGroupImage[] = "group";

// The shard of "shard-00042"; false for any other spelling.
bool ParseShardImageName(absl::string_view name, ShardId& id) {
  uint32_t number = 0;
  if (!absl::ConsumePrefix(&name, "shard-") || !absl::SimpleAtoi(name, &number)) return false;
  id = ShardId(number);
  return ImageNameOfShard(id) == absl::StrCat("shard-", name);
}

}  // namespace

std::vector<std::string> MasterMachine::ImageNames() const {
  std::vector<std::string> names = {kGroupImage};
  for (const auto& [id, slot] : shards_) names.push_back(ImageNameOfShard(id));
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
    images.emplace_back(ImageNameOfShard(id),
                        slot->shard.BeginImage(StampOf(*slot, shares_rules_)));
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
        ImageNameOfShard(id), slot->shard.BeginCheckpoint(StampOf(*slot, shares_rules_), tables));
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
  owners_ = std::vector<GroupId>(header.shard_owner().begin(), header.shard_owner().end());
  accepted_ = std::move(accepted);
  lost_servers_.clear();
  for (uint32_t server : header.lost_servers()) lost_servers_.emplace(server);
  shares_rules_ = header.shares_rules();
  restoring_rules_ = read.rules != nullptr;
  if (restoring_rules_) rules_ = read.rules;
  return absl::OkStatus();
}

uint64_t MasterMachine::group_time_ms() const {
  return std::max(group_floor_.group_time_ms, stamp_max_ms_);
}

const Shard* MasterMachine::FindShard(ShardId id) const {
  const auto it = shards_.find(id);
  return it == shards_.end() ? nullptr : &it->second->shard;
}

ShardId MasterMachine::ShardOf(absl::string_view key) const {
  return ShardOfKey(key, shard_count_);
}

absl::StatusOr<const Shard*> MasterMachine::Serving(ShardId id) const {
  const Shard* shard = FindShard(id);
  if (shard != nullptr && shard->serving()) return shard;
  GroupId serving;
  if (shard != nullptr && shard->move().peer.value() != 0) {
    if (shard->state() == mlog::SHARD_STATE_FROZEN) {
      return NotReadyError(absl::StrCat("shard ", id.value(), " is being handed over to group ",
                                        shard->move().peer.value()),
                           absl::Milliseconds(10));
    }
    serving = shard->move().peer;  // it comes from there
  } else if (id.value() < owners_.size()) {
    serving = owners_[id.value()];
  }
  return WrongGroupError(
      config_version_.value(),
      absl::StrCat("shard ", id.value(), " is not served by group ", group_.value()),
      serving == group_ ? 0 : serving.value());
}

bool MasterMachine::HasChunk(ChunkHandle handle) const {
  const Shard* shard = FindShard(handle.shard());
  return shard != nullptr && shard->chunks().Get(handle.sequence()).has_value();
}

ChunkTable* MasterMachine::LiveChunks(ShardId id) {
  const auto it = shards_.find(id);
  return it == shards_.end() ? nullptr : &it->second->shard.mutable_chunks();
}

absl::StatusOr<const ObjectRecord*> MasterMachine::FindObject(absl::string_view key) const {
  return FindVersion(key, std::nullopt);
}

absl::StatusOr<const ObjectRecord*> MasterMachine::FindVersion(
    absl::string_view key, std::optional<uint64_t> version_id) const {
  ASSIGN_OR_RETURN(const Shard* shard, Serving(ShardOf(key)));
  const ObjectRecord* object = shard->FindEntry(key, version_id);
  if (object == nullptr || IsWhiteout(*object)) {
    return MakeError(v1::REASON_OBJECT_NOT_FOUND,
                     version_id.has_value() ? "no such version" : "no such object");
  }
  if (!object->is_delete_marker()) return object;
  v1::ErrorDetail detail;
  detail.set_reason(v1::REASON_OBJECT_NOT_FOUND);
  detail.set_delete_marker_id(PublicIdOf(*object));
  return MakeError(detail, version_id.has_value()
                               ? "the version is a delete marker"
                               : "no such object; its newest version is a delete marker");
}

// Chunks may have any lengths, so those before the first are passed to learn where it begins: at most
// 65,536.
std::vector<MasterMachine::ChunkView> MasterMachine::ViewChunks(const Shard& shard,
                                                                absl::Span<const Run> runs,
                                                                ChunkPlace first, uint64_t count) {
  std::vector<ChunkView> views;
  uint64_t position = 0;
  uint64_t offset = 0;
  const auto wants_more = [&] {
    const bool has_range = first.offset_bytes.has_value() && first.length_bytes != 0 &&
                           !views.empty() && offset - *first.offset_bytes >= first.length_bytes;
    return views.size() < count && !has_range;
  };
  const auto view = [&](uint64_t sequence, const ChunkRecord& record) {
    const std::optional<ChunkContent> content = shard.chunks().ContentOf(sequence);
    const uint64_t end = offset + (content ? content->length_bytes : record.length_bytes());
    if (first.offset_bytes.has_value() ? *first.offset_bytes < end : first.position <= position) {
      const auto copy = std::make_shared<const ChunkRecord>(record);
      views.push_back(
          {ChunkHandle(shard.id(), sequence), position, offset, copy.get(), copy, content});
    }
    ++position;
    offset = end;
    return wants_more();
  };
  for (const Run& run : runs) {
    if (wants_more()) shard.chunks().ForEachChunk(run.first, run.end(), view);
  }
  return views;
}

absl::StatusOr<std::vector<MasterMachine::ChunkView>> MasterMachine::FindChunks(
    absl::string_view key, Generation generation, ChunkPlace first, uint64_t count) const {
  ASSIGN_OR_RETURN(const Shard* shard, Serving(ShardOf(key)));
  if (const ObjectRecord* object = shard->FindGeneration(key, generation)) {
    return ViewChunks(*shard, object->chunks(), first, count);
  }
  const DoomedEntry* doomed = shard->doomed().Find(key, generation);
  if (doomed != nullptr && !doomed->removing) {
    return ViewChunks(*shard, doomed->chunks, first, count);
  }
  if (generation.value() == 0 || generation.value() > shard->last_generation()) {
    return MakeError(v1::REASON_OBJECT_NOT_FOUND, "the object never had this generation");
  }
  return MakeError(v1::REASON_GENERATION_GONE,
                   "the object was replaced or deleted since it was looked up");
}

ListPage MasterMachine::List(const ListQuery& query) const {
  return ListObjects(ServedObjects(), query);
}

std::vector<const ObjectTable*> MasterMachine::ServedObjects() const {
  std::vector<const ObjectTable*> tables;
  ForEachServedShard([&](const Shard& shard) { tables.push_back(&shard.objects()); });
  return tables;
}

MasterMachine::Counts MasterMachine::Count() const {
  Counts counts;
  ForEachServedShard([&](const Shard& shard) {
    ++counts.shards;
    counts.objects += shard.objects().size();
    counts.chunks += shard.chunks().chunk_count();
    counts.drafts += shard.drafts().size();
    counts.doomed += shard.doomed().handle_count();
    counts.sessions += shard.sessions().size();
  });
  return counts;
}

uint64_t MasterMachine::SumDeletedRecordBytes() const {
  uint64_t bytes = 0;
  for (const auto& [id, slot] : shards_) {
    if (slot->shard.owned()) bytes += RecordBytesThatGiveWay(slot->shard.deleted());
  }
  return bytes;
}

MasterMachine::Doomed MasterMachine::SumDoomed() const {
  Doomed sum;
  for (const auto& [id, slot] : shards_) {
    const DoomedList& doomed = slot->shard.doomed();
    if (!slot->shard.serving() || doomed.size() == doomed.retained_count()) continue;
    sum.first_due_ms = sum.handles == 0 ? doomed.first_due_ms()
                                        : std::min(sum.first_due_ms, doomed.first_due_ms());
    sum.last_due_ms = std::max(sum.last_due_ms, doomed.last_due_ms());
    sum.last_grace_due_ms = std::max(sum.last_grace_due_ms, doomed.last_grace_due_ms());
    sum.handles += doomed.handle_count() - doomed.retained_handles();
    sum.disk_bytes += doomed.disk_bytes();
  }
  return sum;
}

const std::vector<ShardId>& MachineCatalog::owned_shards() const {
  if (owned_as_of_ == ConfigVersion(0) || owned_as_of_ != machine_.config_version()) {
    owned_.clear();
    machine_.ForEachShard([this](const Shard& shard) {
      if (shard.owned()) {
        owned_.push_back(shard.id());
      }
    });
    owned_as_of_ = machine_.config_version();
  }
  return owned_;
}

ChunkTable* MachineCatalog::chunks(ShardId shard) {
  const Shard* const found = machine_.FindShard(shard);
  return found != nullptr && found->owned() ? machine_.LiveChunks(shard) : nullptr;
}

const TrimSet* MachineCatalog::trims(ShardId shard) const {
  const Shard* const found = machine_.FindShard(shard);
  return found != nullptr && found->owned() ? &found->trims() : nullptr;
}

HandleMarks MachineCatalog::marks(ShardId shard) const {
  const Shard* const found = machine_.FindShard(shard);
  if (found == nullptr || !found->owned()) {
    // Its handles are another group's business: none is above these.
    return {ChunkHandle::kSequenceMax, ChunkHandle::kSequenceMax};
  }
  return {found->allocated_mark(), found->quarantined_below()};
}

bool MachineCatalog::IsOfInterruptedWrite(ChunkHandle handle) const {
  const Shard* const shard = machine_.FindShard(handle.shard());
  const Draft* const draft =
      shard == nullptr ? nullptr : shard->drafts().OwnerOf(handle.sequence());
  // A writer renews its draft three times within the expiry.
  return draft != nullptr && (draft->renewed_ms <= began_ms_ ||
                              draft->renewed_ms + draft->expiry_ms / 2 < machine_.group_time_ms());
}

HandleStanding MachineCatalog::StandingOf(ChunkHandle handle) const {
  const Shard* const shard = machine_.FindShard(handle.shard());
  if (shard == nullptr || !shard->owned()) {
    return HandleStanding::kNotOurs;
  }
  if (shard->IsReferenced(handle.sequence())) {
    return HandleStanding::kReferenced;
  }
  return shard->IsProvableGarbage(handle.sequence()) ? HandleStanding::kGarbage
                                                     : HandleStanding::kUnaccounted;
}

}  // namespace ballast::master
