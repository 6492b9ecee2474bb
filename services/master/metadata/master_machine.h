// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "common/raft/state_machine.h"
#include "common/types/cluster/shard_config.h"
#include "common/types/command_schema.h"
#include "common/types/ids.h"
#include "services/master/metadata/chunks/chunk_table.h"
#include "services/master/metadata/objects/object_table.h"
#include "services/master/metadata/shard/shard.h"

namespace ballast::master {

// The replicated state of one master group: its shards, group time and the last configuration.
// Applies master_log::Entry, returns master_log::EntryResult.
//
// Images: "group", and "shard-00000".. for every shard that this group has ever had state for. Each
// has an applied index of its own; an entry's commands are applied to those images only that are
// behind it. Replay after a restore must begin no later than after the index that was applied when
// ImageNames was called for that snapshot, and go on without gaps; then the state equals that of a
// straight replay, byte for byte.
//
// Configurations. A shard that another group had is *incoming* until it has been received; one that
// another group gets is *leaving*, and served here until that takes over
// (docs/design/shard_migration.md). One that nobody owns now is *frozen*: not served, nothing of it
// garbage, all of it in its image; it is served again, as it was, when this group owns it again. A
// shard that comes from nobody and was never here is empty. Whether a configuration is accepted
// follows from the one before alone, not from the shards, so that any mix of images replays alike.
//
// With a StoreOpener, and once its log has called UseTables, the machine keeps objects and versions in
// a database. Otherwise they are in memory.
//
// Group time: the largest stamp applied, in ms.
//
// Concurrency: none. Lifetime: an observer outlives the machine.
class MasterMachine : public StateMachine {
 public:
  MasterMachine(GroupId group, uint32_t shard_count, store::StoreOpener opener = nullptr);

  // StateMachine. The result is a serialised EntryResult; empty if a part was skipped.
  std::string Apply(RaftIndex index, absl::string_view command) override;
  std::vector<std::string> ImageNames() const override;
  std::string TakeImage(const std::string& name) const override;
  std::unique_ptr<ImagePieces> BeginImage(const std::string& name) const override;
  NamedImages BeginAllImages() const override;
  absl::Status RestoreImage(const std::string& name, absl::string_view image) override;
  void Reset() override;
  void UseTables(std::shared_ptr<store::TableDirectory> directory) override;
  std::optional<MachineCheckpoint> BeginCheckpoint() override;
  bool WantsCheckpoint() const override;
  LostObjects FindLostObjects() const override;
  absl::StatusOr<FeatureLevel> RequiredLevel(absl::string_view command) const override;
  // False while a shard migrates away: once frozen, it must remain acceptable to its receiver.
  bool AllowsLevelRaise() const override;

  // Told of changes to chunk tables; at most one, set before the first Apply.
  void SetObserver(ChunkObserver* observer);

  // Called after a command was applied to a shard served here, with the group time it was applied at.
  // Null: nobody wants to know.
  using Tap = std::function<void(ShardId, uint64_t now_ms, const mlog::Command&)>;
  void SetTap(Tap tap) { tap_ = std::move(tap); }

  // The command that applies this configuration, the one after the present.
  mlog::Command::ApplyConfiguration MakeConfiguration(
      ConfigVersion version, const std::vector<GroupId>& owners,
      const std::vector<ShardId>& cancelled = {}) const;

  // --- the database; these end the life of records as Apply does ---
  // Removes some records of shards that are gone. True if there are more.
  bool Sweep();
  // What should run before Sweep, so that it does not wait for a disk; may be null.
  store::BlockingRead PlanSweep();
  // As OrderedStore::LimitCache.
  void LimitCache(bool limited);
  // What should run before a key, or one of its versions, is read or written, so that this does not wait
  // for a disk. Adds nothing if the records are cached.
  void PlanPrefetch(absl::string_view key, uint64_t version_id, std::vector<Prefetch>& plan) const;
  // Likewise for what a change of the key reads about replication targets.
  void PlanPendingPrefetch(absl::string_view key, std::vector<Prefetch>& plan) const;

  // --- damage ---
  struct SalvageHooks {
    std::function<uint64_t()> unix_ms;
    // After each attempt, possibly within a command.
    std::function<void(const absl::Status&)> on_end;
    // For a shard that has lost deleted entries or pending keys.
    std::function<void(ShardId)> on_history_lost;
  };
  // From now on, a damaged database that no other member has is rebuilt from what is readable, by the
  // read that meets the damage or by Sweep. The machine must not move afterwards.
  void EnableSalvage(SalvageHooks hooks) { salvage_hooks_ = std::move(hooks); }
  // Has the next Sweep verify such a database.
  void SuspectDamage();
  // True if the database was rebuilt, and no damage has been met since.
  bool IsSalvaged() const;
  // Changes with each rebuild, and with each attempt that finds the damage gone.
  uint64_t recoveries() const;
  // True if a read that was planned at that count, and has met damage, can be repeated.
  bool HasRecoveredSince(uint64_t count) const;
  // Of the last attempt.
  const absl::Status& salvage_status() const { return salvage_status_; }

  // --- the group ---
  GroupId group() const { return group_; }
  uint32_t shard_count() const { return shard_count_; }
  uint64_t group_time_ms() const;
  ConfigVersion config_version() const { return config_version_; }
  RaftIndex applied() const { return applied_; }
  // Dead chunk servers that repair no longer waits for.
  const std::set<ServerIndex>& lost_servers() const { return lost_servers_; }

  // Whether checkpoints and backups have the rules in every shard, until set_group_rules is applied.
  bool RepeatsRules() const { return !shares_rules_ && rules_->size() > 0; }

  // The objects that have moved from images into the database since it was opened.
  uint64_t imported_objects() const { return imported_objects_; }

  // --- shards ---
  // Frees those that were restored, so that images can be checked one at a time. Requires: no observer.
  void DropShards() { shards_.clear(); }
  // Null if there never was state for it.
  const Shard* FindShard(ShardId id) const;
  // fn(const Shard&) for all there are, by id.
  template <typename Fn>
  void ForEachShard(Fn&& fn) const {
    for (const auto& [id, slot] : shards_) fn(static_cast<const Shard&>(slot->shard));
  }
  // The same for those that are served here.
  template <typename Fn>
  void ForEachServedShard(Fn&& fn) const {
    for (const auto& [id, slot] : shards_) {
      if (slot->shard.serving()) fn(std::as_const(slot->shard));
    }
  }
  ShardId ShardOf(absl::string_view key) const;
  // The shard if it is served here; otherwise FAILED_PRECONDITION / WRONG_GROUP.
  absl::StatusOr<const Shard*> Serving(ShardId id) const;

  // --- live views ---
  // Whether servers store a sealed chunk or fragment under this handle.
  bool HasChunk(ChunkHandle handle) const;
  // The chunk table of a shard for walking over live views; null if there is no such shard.
  ChunkTable* LiveChunks(ShardId id);

  // --- objects ---
  // WRONG_GROUP, or NOT_FOUND / OBJECT_NOT_FOUND. The record lives until the next Apply.
  absl::StatusOr<const ObjectRecord*> FindObject(absl::string_view key) const;
  // The same for a version; the current one if `version_id` is absent. The error names a delete marker.
  absl::StatusOr<const ObjectRecord*> FindVersion(absl::string_view key,
                                                  std::optional<uint64_t> version_id) const;

  struct ChunkView {
    ChunkHandle handle;
    uint64_t position = 0;
    uint64_t offset_bytes = 0;
    const ChunkRecord* record = nullptr;
    std::shared_ptr<const ChunkRecord> copy = nullptr;   // owns `record`
    std::optional<ChunkContent> content = std::nullopt;  // of a compressed chunk
  };
  // Where a page of chunks begins.
  struct ChunkPlace {
    uint64_t position = 0;
    std::optional<uint64_t> offset_bytes = {};  // instead: at the chunk that holds this byte
    uint64_t length_bytes = 0;  // unless 0: no chunk beyond so many bytes from there
  };
  // Up to `count` chunks of one generation of an object from `first` on; none if it is inline or ends
  // before.
  //   WRONG_GROUP
  //   ABORTED / GENERATION_GONE       it was replaced or deleted, and its grace period is over
  //   NOT_FOUND / OBJECT_NOT_FOUND    that generation never was
  absl::StatusOr<std::vector<ChunkView>> FindChunks(absl::string_view key, Generation generation,
                                                    ChunkPlace first, uint64_t count) const;

  // Of all shards served here. Entries live until the next Apply.
  ListPage List(const ListQuery& query) const;
  // The tables that List looks through.
  std::vector<const ObjectTable*> ServedObjects() const;

  struct Counts {
    uint64_t shards = 0;  // served
    uint64_t objects = 0;
    uint64_t chunks = 0;
    uint64_t drafts = 0;
    uint64_t doomed = 0;  // handles
    uint64_t sessions = 0;
  };
  Counts Count() const;

  // Chunks of deleted and replaced objects in their grace period.
  struct Doomed {
    uint64_t handles = 0;
    uint64_t disk_bytes = 0;    // that deleting them will free, about
    uint64_t first_due_ms = 0;  // group time; meaningful if there are handles
    uint64_t last_due_ms = 0;
    uint64_t last_grace_due_ms = 0;  // as in DoomedList
  };
  Doomed SumDoomed() const;
  // What the records of deleted entries take in the database, about.
  uint64_t SumDeletedRecordBytes() const;

 private:
  // What an image was restored with; 0 for one that was not.
  struct Floor {
    RaftIndex applied;
    uint64_t group_time_ms = 0;
  };
  struct Slot {
    Shard shard;
    Floor floor;
  };
  // Where in the log a command is.
  struct Place {
    RaftIndex index;
    uint32_t command = 0;  // position in its entry
    friend auto operator<=>(const Place&, const Place&) = default;
  };
  struct Accepted {
    ConfigVersion version;
    Place place;
  };

  mlog::Result ApplyConfiguration(const mlog::Command::ApplyConfiguration& op, Place place);
  mlog::Result CheckConfiguration(const mlog::Command::ApplyConfiguration& op) const;
  // The shard's owner is `owner` now; if it is ours, `from` had it before. Nothing happens if its image
  // is ahead of `index`. True if it changed: what was heard of its replicas means nothing until it is
  // heard anew.
  bool SetOwner(ShardId id, GroupId owner, GroupId from, ConfigVersion version, RaftIndex index);
  // The shard's move from here to that group is cancelled. False if that is of no interest: the shard comes
  // from there as any other.
  bool TakeBack(ShardId id, GroupId from, ConfigVersion version, RaftIndex index);
  mlog::Result SetLostServers(const mlog::Command::SetLostServers& op, RaftIndex index);
  mlog::Result ApplyToShard(const mlog::Command& command, RaftIndex index);
  bool WasAccepted(Place place) const;
  mlog::Result SetGroupRules(mlog::Command command, RaftIndex index);
  // These two change only where rules are stored.
  void AttachRules(Shard& shard);
  void FoldRules();
  std::vector<RuleTable*> SharingTables();
  std::unique_ptr<ImagePieces> BeginGroupImage(bool with_rules) const;
  absl::Status RestoreGroupImage(absl::string_view image);
  absl::Status RestoreShardImage(ShardId id, absl::string_view image);
  absl::Status RestoreDatabase(absl::string_view image);
  // Opens an empty one if needed. Null if the objects are in memory.
  const std::shared_ptr<ObjectDatabase>& EnsureDatabase();
  void SalvageIfDamaged();
  // Completes a salvage. Requires: no command is being applied.
  void SettleSalvage();
  Shard::ImageStamp StampOf(const Slot& slot, bool shares_rules = false) const;
  static std::vector<ChunkView> ViewChunks(const Shard& shard, absl::Span<const Run> runs,
                                           ChunkPlace first, uint64_t count);

  const GroupId group_;
  const uint32_t shard_count_;
  ChunkObserver* observer_ = nullptr;
  Tap tap_;
  const store::StoreOpener opener_;
  std::shared_ptr<store::TableDirectory> directory_;
  std::shared_ptr<ObjectDatabase> database_;
  SalvageHooks salvage_hooks_;
  absl::Status salvage_status_;
  uint64_t next_salvage_unix_ms_ = 0;
  bool from_checkpoint_ = false;  // database_ was restored
  uint64_t imported_objects_ = 0;
  bool converted_ = false;  // it has objects from images, and no checkpoint was begun since

  RaftIndex applied_;          // last index given to Apply
  uint64_t stamp_max_ms_ = 0;  // of the entries given to Apply
  bool skipped_ = false;       // in the entry being applied
  Floor group_floor_;
  ConfigVersion config_version_;
  std::vector<GroupId> owners_;     // index = shard; empty before the first configuration
  std::vector<Accepted> accepted_;  // by place
  std::set<ServerIndex> lost_servers_;
  std::shared_ptr<SharedRules> rules_ = std::make_shared<SharedRules>();
  std::set<std::string> unfolded_;  // buckets for the next FoldRules
  bool shares_rules_ = false;       // as in GroupHeader
  bool restoring_rules_ = false;    // rules_ is as in the group's image, to which others may refer
  uint64_t rule_changes_ = 0;       // since the last checkpoint; as ObjectDatabase::changes
  uint64_t checkpoint_chunks_ = 0;  // in the last one that was begun
  std::map<ShardId, std::unique_ptr<Slot>> shards_;
};

// The schema of master_log::Entry, with the feature levels of new commands and fields.
const CommandSchema& LogSchema();

// A MasterMachine as the volatile half sees it. Concurrency: the machine's. `machine` must outlive
// it.
class MachineCatalog final : public ChunkCatalog {
 public:
  explicit MachineCatalog(MasterMachine& machine)
      : machine_(machine), began_ms_(machine.group_time_ms()) {}

  uint32_t shard_count() const override { return machine_.shard_count(); }
  const std::vector<ShardId>& owned_shards() const override;
  ChunkTable* chunks(ShardId shard) override;
  const TrimSet* trims(ShardId shard) const override;
  HandleMarks marks(ShardId shard) const override;
  HandleStanding StandingOf(ChunkHandle handle) const override;
  // True if the writer has been silent since this object was made, or has missed a renewal.
  bool IsOfInterruptedWrite(ChunkHandle handle) const override;

  // A shard was replaced outside of Apply (ChunkObserver::OnShardReplaced).
  void Invalidate() { owned_as_of_ = ConfigVersion(0); }

 private:
  MasterMachine& machine_;
  const uint64_t began_ms_;  // group time
  mutable std::vector<ShardId> owned_;
  mutable ConfigVersion owned_as_of_;  // 0: to be computed
};

}  // namespace ballast::master
