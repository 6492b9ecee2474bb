// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "common/types/error.h"
#include "common/types/ids.h"
#include "common/types/limits.h"
#include "services/master/metadata/chunks/chunk_table.h"
#include "services/master/metadata/chunks/doomed_list.h"
#include "services/master/metadata/chunks/runs.h"
#include "services/master/metadata/database/auxiliary_table.h"
#include "services/master/metadata/events/pending_keys.h"
#include "services/master/metadata/history/deleted_entries.h"
#include "services/master/metadata/objects/draft_table.h"
#include "services/master/metadata/objects/object_record.h"
#include "services/master/metadata/objects/object_table.h"
#include "services/master/metadata/objects/rule_table.h"
#include "services/master/metadata/results.h"
#include "services/master/metadata/shard/session_table.h"
#include "services/master/metadata/shard/shard_pieces.h"
#include "services/master/migrations/event_queues.h"

namespace ballast::master {

// One shard of the metadata: all its replicated state, and what each command does to it.
//
// Invariants (import proves them of foreign bytes):
//  * every chunk of the chunk table belongs to exactly one object, version, draft or doomed entry, and
//    every chunk these name is in the table; every fragment belongs to exactly one chunk;
//    parity chunks and dead members belong to exactly one bundle, which has a live member;
//  * a key has at most one null entry; its newest entry is its object, or else a delete marker;
//  * handles, drafts, sessions and generations come from counters that never go back, so none is
//  ever
//    used twice, not even after a delete;
//  * a command that is refused changes nothing but its session, except Commit, which ends its draft
//    when its precondition fails.
//
// Deterministic: state and results follow from the commands and the group times given.
// Concurrency: none. Ownership: owns its tables; the observer, if any, outlives it.
class Shard {
 public:
  // By SkipHandles. Part of what the log means: never to be changed.
  static constexpr uint64_t kSkippedHandles = uint64_t{1} << 32;
  // Keeps the header within one record. Runs beyond it stay quarantined.
  static constexpr int kExemptRunsMax = 16384;

  // A new shard, not served. Without a database its objects are in memory.
  Shard(ShardId id, uint32_t shard_count, std::shared_ptr<ObjectDatabase> database = nullptr);
  Shard(Shard&&) = default;
  Shard& operator=(Shard&&) = default;

  ShardId id() const { return id_; }
  mlog::ShardState state() const { return state_; }
  // True if requests of clients are executed here.
  bool serving() const {
    return state_ == mlog::SHARD_STATE_OWNED || state_ == mlog::SHARD_STATE_LEAVING;
  }
  // True if this group also sees to its replicas.
  bool owned() const { return state_ == mlog::SHARD_STATE_OWNED; }
  ConfigVersion acquired_version() const { return acquired_version_; }

  // --- from configuration to configuration; what does not fit the state changes nothing ---
  // The shard is this group's. `from`: who had it, 0: nobody or we ourselves. NONE -> OWNED, empty;
  // FROZEN -> OWNED, as it was; with another group: -> INCOMING. True if anything changed.
  bool Acquire(ConfigVersion version, GroupId from);
  // The move to that group is cancelled. LEAVING -> OWNED; FROZEN -> INCOMING, `kept`. False and nothing
  // changed if the shard is neither: Acquire it.
  bool TakeBack(ConfigVersion version, GroupId from);
  // The shard is another group's, or (0) nobody's. OWNED -> LEAVING, or FROZEN. True if it is served no
  // longer, or not for long: what was nobody's and gets an owner stays FROZEN and is on its way there.
  bool Lose(ConfigVersion version, GroupId to);

  // --- on its way to or from another group (docs/design/shard_migration.md) ---
  struct Move {
    GroupId peer;           // the other group; 0: none
    ConfigVersion version;  // the configuration that moves it
    uint64_t received_bytes = 0;
    bool received_all = false;  // the image was read
    uint64_t replayed = 0;      // commands behind it
    // The move to `peer` was cancelled. INCOMING: what was frozen is still here; OWNED: `peer` has nothing.
    bool kept = false;
  };
  const Move& move() const { return move_; }
  // True for the commands that ApplyMove executes, whatever the state.
  static bool IsMove(mlog::Command::OpCase op);
  // Refusals: FETCH_ENDED   a piece or command that does not follow what is here: begin anew
  //           WRONG_GROUP   the shard is not on its way by that configuration
  mlog::Result ApplyMove(const mlog::Command& command, uint64_t now_ms);
  // The digest of an image and the commands behind it, command by command.
  static uint32_t ExtendDigest(uint32_t digest, uint64_t now_ms, absl::string_view command);

  // By which a group says that it has nothing of a shard; never by accident.
  static uint32_t NothingDigest(ShardId id, ConfigVersion version);

  // Executes a command for this shard at a group time. Requires: serving(); the op is not
  // group-wide. Anything in the command may be wrong; that is a refusal.
  mlog::Result Apply(const mlog::Command& command, uint64_t now_ms);

  void SetObserver(ChunkObserver* observer) { observer_ = observer; }

  // --- reads ---
  const ObjectTable& objects() const { return objects_; }
  const VersionTable& versions() const { return versions_; }
  // The version or delete marker with this id; without one, the key's newest entry. Null if there is none.
  const ObjectRecord* FindEntry(absl::string_view key, std::optional<uint64_t> version_id) const;
  // The key's object or version of this generation. Null if there is none.
  const ObjectRecord* FindGeneration(absl::string_view key, Generation generation) const {
    const ObjectRecord* const object = objects_.Find(key);
    if (object != nullptr && object->generation() == generation) return object;
    return versions_.Find(key, generation);
  }
  // Whether the lock clock has yet to reach the end of some retention.
  bool AwaitsRetention(uint64_t now_ms) const {
    return now_ms + lock_clock_offset_ms_ < retained_until_clock_ms_;
  }
  const ChunkTable& chunks() const { return chunks_; }
  // For live views only: public mutators of the records, nothing else.
  ChunkTable& mutable_chunks() { return chunks_; }
  const DraftTable& drafts() const { return drafts_; }
  const DoomedList& doomed() const { return doomed_; }
  const SessionTable& sessions() const { return sessions_; }
  const TrimSet& trims() const { return trims_; }
  // A target's events in the first are older than those in the second.
  const EventQueues& events() const { return events_; }
  const StoredEvents& stored_events() const { return stored_events_; }
  const AuxiliaryTable& auxiliary() const { return auxiliary_; }
  const DeletedEntries& deleted() const { return deleted_; }
  // Replication targets by id, with removed ones that still have records.
  const std::map<uint64_t, mlog::TargetState>& targets() const { return targets_; }
  // Null if the bucket has none.
  const mlog::BucketRules* FindRules(absl::string_view bucket) const;
  // Null unless the key or prefix is within a fork.
  const mlog::Fork* ForkOf(absl::string_view key) const;
  // Both are 0 if the key has no entry.
  struct OldestEntry {
    uint64_t generation = 0;
    uint64_t modified_unix_ms = 0;
  };
  OldestEntry OldestEntryOf(absl::string_view key) const;
  const RuleTable& rules() const { return rules_; }
  // Only for SharedRules.
  RuleTable& mutable_rules() { return rules_; }
  // Whether the outcome of set_group_rules here follows from the shared rules alone, and changes
  // nothing else. Requires: neither the shared nor the new rules have state in shards.
  bool FollowsSharedRules(const mlog::Command& command) const;
  // The lock clock at a group time.
  uint64_t ClockAt(uint64_t now_ms) const { return now_ms + lock_clock_offset_ms_; }
  const ClockPeriods& clock_periods() const { return clock_periods_; }
  // Downtime counts only for uploads: other drafts have a writer that may continue.
  bool IsDue(const Draft& draft, uint64_t now_ms) const;
  // The key's newest entry at that moment, even if it is a marker or was hidden. Null if it had none.
  const ObjectRecord* FindEntryAt(absl::string_view key, const Moment& moment) const;
  // Visits the key's entries, newest first, down to a generation. The records live only during the call.
  void ForEachEntry(absl::string_view key, uint64_t lowest_generation,
                    absl::FunctionRef<void(const ObjectRecord&)> visit) const;
  // Whether the target's rule selects the key.
  bool Selects(const mlog::TargetState& target, absl::string_view key) const;
  // Every entry of the bucket that was removed here after this time can be restored.
  uint64_t UndoCompleteFrom(UndoOwner owner, uint64_t unix_ms, uint64_t default_window_ms) const;
  // The bucket's own undo window. That of a deleted bucket is known until it has ended.
  std::optional<uint64_t> UndoWindowOf(UndoOwner owner) const;
  // Handles for conversions in progress: the end of each run, by its first sequence.
  const std::map<uint64_t, uint64_t>& reserved() const { return reserved_; }
  // How default_replicas of the registry with this version applies here.
  DefaultReplicas DefaultOf(uint32_t default_replicas, uint64_t registry_version) const {
    return {default_replicas, registry_version >= followed_registry_version_};
  }
  // Sequences 1..mark have been given out.
  uint64_t allocated_mark() const { return allocated_mark_; }
  uint64_t last_generation() const { return last_generation_; }
  uint64_t write_epoch() const { return write_epoch_; }
  // Up to here nothing is garbage: the metadata were an old copy when the mark was here.
  uint64_t quarantined_below() const { return quarantined_below_; }
  // True up to quarantined_below(), except for the handles that a restored backup accounts for.
  bool IsQuarantined(uint64_t sequence) const;
  // The first half of the fence of commands about this shard.
  uint64_t fence_version() const { return fence_base_ + acquired_version_.value(); }

  bool IsAllocated(uint64_t sequence) const { return sequence > 0 && sequence <= allocated_mark_; }
  // True if an object, a doomed entry or a draft has this handle (a draft: sealed or not), or a conversion.
  // Replicas of a chunk that has become a stripe are not referenced.
  bool IsReferenced(uint64_t sequence) const {
    return chunks_.Get(sequence).has_value() || drafts_.Owns(sequence) || IsReserved(sequence);
  }
  // True only if no replica of this handle can ever be needed again: it was given out by this
  // shard, nothing has it, and it is not quarantined.
  bool IsProvableGarbage(uint64_t sequence) const {
    return IsAllocated(sequence) && !IsQuarantined(sequence) && !IsReferenced(sequence);
  }

  // --- image (protos/internal/master_log.proto: ImageRecord) ---
  struct ImageStamp {
    RaftIndex applied;
    uint64_t group_time_ms = 0;
    bool shares_rules = false;  // as in ShardHeader; requires rules().shares()
  };
  // Holds `stamp`.
  std::unique_ptr<ShardPieces> BeginImage(const ImageStamp& stamp) const;
  // An image without the records that are in the database, whose tables it adds to `tables`.
  std::unique_ptr<ShardPieces> BeginCheckpoint(
      const ImageStamp& stamp, std::vector<ObjectDatabase::OwnedTable>& tables) const;
  void ListTables(std::vector<ObjectDatabase::OwnedTable>& tables) const;
  // Makes the shard consistent again after its auxiliary table has lost records at this time.
  void ReconcileAuxiliary(uint64_t unix_ms, uint64_t now_ms);
  // The same for objects and versions, and records the loss (database_salvage.h). Frees no chunk, and leaves
  // the counters alone, on which the rest of the log depends.
  void ReconcileEntries(const EntryLosses& losses, uint64_t unix_ms);

  struct Imported;
  // DATA_LOSS on anything malformed or inconsistent. Re-exporting what was imported with its own
  // stamp gives the same bytes.
  // `of_checkpoint`: `database` is that of the image's checkpoint. `rules`: those of its group's image, to
  // which it may refer.
  static absl::StatusOr<Imported> Import(ShardId id, uint32_t shard_count, absl::string_view image,
                                         std::shared_ptr<ObjectDatabase> database = nullptr,
                                         bool of_checkpoint = false,
                                         std::shared_ptr<const SharedRules> rules = nullptr);
  // Moves the group times in one record of an image, for a group whose time differs by so much.
  static void ShiftTimes(mlog::ImageRecord& record, int64_t offset_ms);

 private:
  class Importer;
  class Reading;
  class Reconciler;
  friend class ChunkImport;

  std::unique_ptr<ShardPieces> BeginPieces(const ImageStamp& stamp, bool with_tables) const;
  // By TableKind.
  template <typename Self>
  static auto TablesOf(Self& shard) {
    return std::array{&shard.objects_, &shard.versions_.records_, &shard.versions_.null_entries_,
                      &shard.received_, &shard.auxiliary_.records_};
  }

  // `exact_ms` is for the lock clock. It differs from `now_ms` only in the replay of another group's
  // commands, whose outcomes must repeat.
  mlog::Result ApplyAnyway(const mlog::Command& command, uint64_t now_ms, uint64_t exact_ms);
  mlog::Result Execute(const mlog::Command& command, uint64_t now_ms);
  // Everything but what it is: number, observer, and how it stands.
  void Empty();
  void ForgetReceived();
  // shard_moves.cc
  mlog::Result Receive(const mlog::Command::ReceiveShard& op, uint64_t now_ms);
  mlog::Result ReadReceived(const mlog::Command::ReceiveShard& op, uint64_t now_ms);
  mlog::Result Replay(const mlog::Command::ReplayCommands& op, uint64_t now_ms);
  mlog::Result InstallReceived(const mlog::Command::InstallShard& op);
  mlog::Result ReleaseFrozen(const mlog::Command::ReleaseShard& op);
  mlog::Result Keep(const mlog::Command::KeepShard& op);
  mlog::Result OpenSession(uint64_t now_ms);
  mlog::Result PutInline(const mlog::Command& command, uint64_t now_ms);
  mlog::Result BeginWrite(const mlog::Command::BeginWrite& op, uint64_t now_ms);
  mlog::Result ReserveDraft(const mlog::Command::ReserveDraft& op, uint64_t now_ms);
  mlog::Result AllocateChunks(const mlog::Command::AllocateChunks& op, uint64_t now_ms);
  mlog::Result SealChunks(const mlog::Command::SealChunks& op, uint64_t now_ms);
  mlog::Result Commit(const mlog::Command& command, uint64_t now_ms);
  // shard_versions.cc
  // Null if the key's bucket was never versioned.
  const mlog::BucketRules* RulesOf(absl::string_view key) const;
  mlog::Result SetBucketRules(const mlog::BucketRules& op, size_t buckets_max);
  mlog::Result SetObjectLock(const mlog::Command& command);
  mlog::Result Delete(const mlog::Command& command, uint64_t now_ms);
  bool AddsMarker(const mlog::Command& deletion) const;
  bool MeetsExpiry(const ObjectRecord& entry, const mlog::VersionOptions& options) const;
  // The entry that a command acts on: the version that it names, or else the current one.
  const ObjectRecord* TargetOf(absl::string_view key, const mlog::VersionOptions& options) const;
  LockTime LockTimeAt(uint64_t unix_ms) const { return {unix_ms, lock_clock_ms_}; }
  // With the downtime that counts for this version.
  LockTime LockTimeFor(const ObjectRecord& version, uint64_t unix_ms) const;
  // Every write is these two steps. The first decides id and lock of a key's next entry, and changes
  // nothing; `facts.modified_unix_ms` is the leader's clock. OBJECT_LOCKED, INVALID_ARGUMENT.
  absl::Status PrepareEntry(const mlog::VersionOptions& options, ObjectFacts& facts) const;
  // Makes it the newest entry, with the next generation. A null entry replaces the one before.
  mlog::Result AddEntry(ObjectFacts facts, uint64_t grace_ms, uint64_t now_ms);
  // Removes an entry permanently. The next older one becomes the newest.
  void RemoveEntry(const ObjectRecord& entry, uint64_t grace_ms, uint64_t now_ms);
  // Stores an entry in the table that `in_history` names, in the place of its earlier facts.
  void StoreEntry(ObjectFacts facts);
  // shard_undo.cc
  // Dooms the chunks of an entry that is about to be removed, and keeps its record if its bucket does.
  void Retire(const ObjectRecord& entry, bool replaced, uint64_t grace_ms, uint64_t now_ms);
  // What a RestoreDeleted would restore: the record's generation, and the entry with its chunks.
  // No entry: it is the key's newest one already. OBJECT_NOT_FOUND.
  struct Restorable {
    Generation generation;
    std::optional<ObjectFacts> entry;
  };
  absl::StatusOr<Restorable> FindRestorable(const mlog::RestoreDeleted& op) const;
  mlog::Result RestoreDeleted(const mlog::Command& command, uint64_t now_ms);
  void ExpireDeleted(const mlog::ExpireDeleted& op, uint64_t now_ms);
  void RemoveDoomed(uint64_t handles_max, uint64_t now_ms);
  // Fills in the shard's own fields of `rules`, which are about to replace the bucket's.
  void AdoptUndoWindow(mlog::BucketRules& rules);
  // Before `removal` takes the rules of a deleted bucket away.
  void DetachDeleted(const mlog::BucketRules& removal);
  // Gives a restored bucket its entries back, if `op` has an undo window and the revision of its deletion.
  bool AttachDeleted(const mlog::BucketRules& op);
  // shard_snapshots.cc
  // Likewise.
  void AdoptSnapshots(mlog::BucketRules& rules) const;
  // OBJECT_LOCKED if a snapshot shows the entry, or its removal would change a fork.
  absl::Status CheckNotInSnapshot(const ObjectRecord& entry) const;
  // When an entry that is superseded at `unix_ms` becomes noncurrent. No fork loses it by that.
  uint64_t NoncurrentTime(const ObjectRecord& entry, uint64_t unix_ms) const;
  // The key's newest entry has stopped being that (1), or has become it again (-1).
  void CountHeld(const ObjectRecord& entry, int change);
  // Forks, in shard_history.cc
  // ExecuteWithEvents, also in a fork. INHERITED, before anything has changed.
  mlog::Result ExecuteOnKey(const mlog::Command& command, uint64_t now_ms);
  // Requires: its generation is below those of the key's entries.
  void StoreAsOldest(ObjectFacts facts);
  mlog::Result AddCopyOfInherited(ObjectFacts facts);
  // OBJECT_LOCKED if these rules lack a snapshot that a fork uses.
  absl::Status CheckKeepsForks(const mlog::BucketRules& rules) const;
  // Notes in `changed` the mutable metadata that forks have inherited from `entry`. OBJECT_LOCKED.
  absl::Status KeepForForks(const ObjectRecord& entry, ObjectFacts& changed) const;
  // shard_replication.cc
  using TargetVisitor =
      absl::FunctionRef<void(const mlog::ReplicationTargets::Target&, mlog::TargetState&)>;
  // Visits the targets that select the key.
  void ForEachTarget(absl::string_view key, TargetVisitor visit);
  // INVALID_ARGUMENT if an id is another bucket's, or that of a removed target.
  absl::Status CheckTargets(const mlog::BucketRules& rules) const;
  // For rules that are about to replace the bucket's.
  void AdoptTargets(const mlog::BucketRules& rules);
  bool IsDelivered(const ObjectRecord& entry);
  // These three are called before the change is stored. `replaced` may be null.
  void QueueNewEntry(ObjectFacts& facts, const ObjectRecord* replaced);
  void QueueChange(ObjectFacts& facts, bool rewritten);
  void QueueRemoval(const ObjectRecord& entry);
  void ScanForTarget(const mlog::ScanForTarget& op);
  // shard_receipts.cc
  mlog::Result AcknowledgePending(const mlog::AcknowledgePending& op);
  void AcknowledgeKey(const mlog::AcknowledgePending::Key& done, mlog::TargetState& target,
                      PendingKeysWriter& pending);
  // Replaces or, without `receipt`, removes the entry's receipt of a target. False if there is no such entry.
  bool SetReceipt(absl::string_view key, Generation generation, uint64_t target,
                  const mlog::EntryNotes::Receipt* receipt);
  // Applies `counts_repair` and `damaged` to an entry that has a receipt.
  void NoteRepair(const mlog::AcknowledgePending::Key& done, Generation generation,
                  uint64_t target);
  // Sets the record's lowest generation and bytes from the key's entries. False if none is undelivered.
  bool FindUndelivered(absl::string_view key, const mlog::TargetState& target,
                       mlog::PendingRecord& record) const;
  // shard_events.cc
  bool IsExpiry() const {
    return command_->has_delete_object() &&
           command_->event_origin().type() == mlog::EVENT_TYPE_EXPIRY;
  }
  // Execute, and queues the events of the change. EVENT_QUEUE_FULL, before anything has changed.
  mlog::Result ExecuteWithEvents(const mlog::Command& command, uint64_t now_ms);
  void MaintainEvents();
  void AddEvents(const mlog::Command& command);
  // shard_updates.cc
  // The command without its conditions, if they were about an object that a salvage has lost since.
  // Otherwise null.
  std::unique_ptr<mlog::Command> WaiveLostConditions(const mlog::Command& command);
  // The refusal if a condition that any command may carry does not hold.
  std::optional<mlog::Result> CheckCommandConditions(const mlog::Command& command);
  mlog::Result UpdateMetadata(const mlog::Command& command);
  mlog::Result RaiseWriteEpoch(const mlog::Command::RaiseWriteEpoch& op);
  // shard_stripes.cc
  bool IsReserved(uint64_t sequence) const;
  mlog::Result ReserveHandles(const mlog::Command::ReserveHandles& op);
  mlog::Result ConvertChunk(const mlog::Command::ConvertChunk& op);
  // False, and nothing changes, unless all of the run is quarantined and unused.
  // `with_next` also releases the handle after it.
  bool TakeFromQuarantine(Run run, bool with_next);
  // Ends the reservation that begins with this run. False if there is none.
  bool TakeReservation(Run run);
  // For a chunk that the draft has not sealed yet. Adds the fragments' handles to `handles`.
  absl::Status CheckSealedStripe(const Draft& draft, const mlog::SealedChunk& chunk,
                                 std::set<uint64_t>& handles) const;
  // Requires: the chunk has no fragments, and the stripe was checked.
  void AddFragments(uint64_t sequence, const mlog::SealedStripe& stripe);
  // Does nothing to a chunk without fragments.
  void EraseFragments(uint64_t sequence);
  // shard_bundles.cc
  mlog::Result FormBundle(const mlog::Command::FormBundle& op);
  mlog::Result DrainBundle(uint64_t first_parity);
  mlog::Result DissolveBundle(uint64_t first_parity);
  // These two also insert and erase its parity and dead members.
  void AddBundle(const Bundle& bundle, const mlog::Command::FormBundle& op);
  void EndBundle(const Bundle& bundle);
  void TrimAllBut(uint64_t sequence, ServerIndex keeper);
  // False if the chunk is in no bundle.
  bool MarkMemberDead(uint64_t sequence);
  // shard_uploads.cc
  mlog::Result BeginUpload(const mlog::Command::BeginUpload& op, uint64_t now_ms);
  mlog::Result FinishPart(const mlog::Command::FinishPart& op, uint64_t now_ms);
  mlog::Result CommitUpload(const Draft& upload, const mlog::Command& command, uint64_t now_ms);
  void EndParts(DraftId upload);
  mlog::Result SetReplication(const mlog::Command& command);
  mlog::Result FollowDefaultReplicas(const mlog::Command::FollowDefaultReplicas& op);
  void SetRule(const ObjectRecord& object, const ReplicaRule& rule);
  ReplicaSource SourceOnCommit(const Draft& draft, const mlog::Command::Commit& op) const;
  mlog::Result UpdateLocations(const mlog::Command::UpdateLocations& op);
  mlog::Result Trim(const mlog::Command::Trim& op);
  mlog::Result EndTrim(uint64_t handle, uint32_t server_index, bool gone);
  mlog::Result SkipHandles(ChunkHandle seen);

  // OK, or why this key does not belong here.
  absl::Status CheckKey(absl::string_view key) const;
  // Whether the object is of the generation that `op` wants, if it wants one; 0: there is none.
  template <typename Op>
  bool Matches(const Op& op) const {
    return !op.has_if_generation_match() || Matches(op, objects_.Find(op.key()));
  }
  template <typename Op>
  static bool Matches(const Op& op, const ObjectRecord* target) {
    return !op.has_if_generation_match() ||
           op.if_generation_match() == (target ? target->generation().value() : 0);
  }
  absl::Status CheckSeal(const Draft& draft, const mlog::SealedChunk& chunk) const;
  // What is sealed is what the operation says: a Commit or a FinishPart.
  template <typename Op>
  static absl::Status CheckSealed(const Draft& draft, const Op& op) {
    if (op.chunk_count() != draft.prefix_count() || draft.sealed_count() != draft.prefix_count()) {
      return InvalidArgument("sealed positions are not 0..chunk_count-1");
    }
    if (op.size_bytes() != draft.prefix_bytes()) {
      return InvalidArgument("size_bytes is not the sum of the chunks' lengths");
    }
    return Crc32c{op.crc32c()} == draft.prefix_crc32c()
               ? absl::OkStatus()
               : InvalidArgument("crc32c does not fit the chunks' checksums");
  }
  // Of what begins a write.
  template <typename Op>
  static absl::Status CheckReplicaCounts(const Op& op) {
    if (!mlog::ReplicaSource_IsValid(op.replica_source())) {
      return InvalidArgument("replica_source is unknown");
    }
    if (op.wanted_replicas() == 0 || op.wanted_replicas() > kReplicasMax) {
      return InvalidArgument("wanted_replicas is not 1..5");
    }
    return op.required_replicas() == 0 || op.required_replicas() > op.wanted_replicas()
               ? InvalidArgument("required_replicas is not 1..wanted_replicas")
               : absl::OkStatus();
  }
  // The draft if chunks may be written into it: it is no upload and no finished part. Null if not.
  Draft* FindWriting(uint64_t draft_id);
  static mlog::Result GenerationMismatch();
  static mlog::Result DraftEnded();
  static mlog::Result TooManyDrafts();
  bool CanAllocate(uint64_t count) const;
  mlog::Run AllocateFor(Draft& draft, uint64_t count);
  // Ends a draft; with `keep_chunks` its sealed chunks stay in the chunk table. An upload's parts end with it.
  void EndDraft(DraftId id, bool keep_chunks);
  void EraseChunk(uint64_t sequence);
  // Its chunks, if any, become doomed. Does not remove the object.
  void Doom(const ObjectRecord& object, uint64_t grace_ms, uint64_t now_ms,
            mlog::Doomed::Undo undo = mlog::Doomed::UNDO_UNSPECIFIED);

  ShardId id_;
  uint32_t shard_count_;
  ChunkObserver* observer_ = nullptr;
  std::shared_ptr<ObjectDatabase> database_;  // may be null

  mlog::ShardState state_ = mlog::SHARD_STATE_NONE;
  ConfigVersion acquired_version_;
  uint64_t allocated_mark_ = 0;
  uint64_t last_draft_ = 0;
  uint64_t followed_registry_version_ = 0;
  uint64_t write_epoch_ = 0;
  uint64_t last_session_ = 0;
  uint64_t last_generation_ = 0;
  uint64_t quarantined_below_ = 0;
  Runs quarantine_exempt_;  // ascending, disjoint
  uint64_t fence_base_ = 0;
  Move move_;
  ObjectTable received_;              // INCOMING: the image, until it is whole
  std::shared_ptr<Reading> reading_;  // what follows from that; null: to be made of it
  uint32_t digest_ = 0;               // INCOMING: of what has been read and replayed
  // INCOMING: group time here minus that of the group it comes from.
  int64_t time_offset_ms_ = 0;
  int64_t lock_clock_offset_ms_ = 0;
  uint64_t retained_until_clock_ms_ = 0;
  ClockPeriods clock_periods_;
  uint64_t lock_clock_ms_ = 0;              // of the command that is being applied
  const mlog::Command* command_ = nullptr;  // that is being applied
  uint64_t command_unix_ms_ = 0;            // its leader's wall clock
  RuleTable rules_;
  ObjectTable objects_;
  VersionTable versions_;
  ChunkTable chunks_;
  DraftTable drafts_;
  DoomedList doomed_;
  TrimSet trims_;
  std::map<uint64_t, uint64_t> reserved_;
  SessionTable sessions_;
  EventQueues events_;
  StoredEvents stored_events_;
  AuxiliaryTable auxiliary_;
  DeletedEntries deleted_;
  std::map<uint64_t, mlog::TargetState> targets_;
};

struct Shard::Imported {
  Shard shard;
  ImageStamp stamp;
};

}  // namespace ballast::master
