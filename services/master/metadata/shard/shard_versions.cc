// SPDX-License-Identifier: Apache-2.0
#include <algorithm>
#include <optional>
#include <string>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/string_view.h"
#include "absl/strings/strip.h"
#include "common/base/status_macros.h"
#include "common/types/error.h"
#include "common/types/metadata_checksum.h"
#include "common/types/objects/buckets.h"
#include "common/types/objects/forks.h"
#include "common/types/objects/key.h"
#include "common/types/objects/write_fence.h"
#include "protos/internal/master_log.pb.h"
#include "protos/versions.pb.h"
#include "services/master/metadata/commands.h"
#include "services/master/metadata/database/database_salvage.h"
#include "services/master/metadata/events/pending_keys.h"
#include "services/master/metadata/objects/rule_table.h"
#include "services/master/metadata/objects/version_commands.h"
#include "services/master/metadata/results.h"
#include "services/master/metadata/shard/shard.h"

namespace ballast::master {
namespace {

// Empty for a command that changes nothing that replication sends. Beginning a write changes
// nothing either, but refusing it saves the client the transfer.
absl::string_view FencedKeyOf(const mlog::Command& command) {
  if (command.has_begin_write()) return command.begin_write().key();
  if (command.has_begin_upload()) return command.begin_upload().key();
  const bool expires =
      command.has_delete_object() && command.event_origin().type() == mlog::EVENT_TYPE_EXPIRY;
  if (expires || command.has_set_replication()) return "";
  return ChangedKey(command);
}

// A bucket's own records belong to it, and other reserved keys to no bucket.
absl::string_view FencedBucketOf(absl::string_view key) {
  if (!absl::ConsumePrefix(&key, kReservedPrefix)) return BucketOfKey(key);
  const bool of_bucket =
      absl::ConsumePrefix(&key, "s3/buckets/") || absl::ConsumePrefix(&key, "s3/deleted_buckets/");
  return of_bucket ? key : "";
}

bool FenceCovers(const mlog::WriteFence& fence, absl::string_view bucket) {
  const auto has = [bucket](const auto& names) {
    return std::binary_search(names.begin(), names.end(), bucket,
                              [](absl::string_view a, absl::string_view b) { return a < b; });
  };
  return fence.buckets().empty() ? !has(fence.open_buckets()) : has(fence.buckets());
}

// WRITES_PAUSED or STORE_MOVED if the fence refuses the command. Part of what the log means
// (docs/design/replication.md#switching-stores).
absl::Status CheckPassesFence(const mlog::WriteFence& fence, const mlog::Command& command,
                              absl::FunctionRef<bool(absl::string_view bucket)> has_rules) {
  const auto state = static_cast<v1::WriteFence::State>(fence.state());
  const auto writer = static_cast<v1::Writer>(command.request().writer());
  const absl::string_view key = FencedKeyOf(command);
  if (state == v1::WriteFence::STATE_UNSPECIFIED || writer == v1::WRITER_STORE || key.empty() ||
      !FenceCovers(fence, FencedBucketOf(key))) {
    return absl::OkStatus();
  }
  // As for replication, a key is in a bucket only if that has rules.
  if (fence.buckets().empty() && !FenceCovers(fence, kUnbucketed) && !IsReservedKey(key) &&
      !has_rules(BucketOfKey(key))) {
    return absl::OkStatus();
  }
  const bool moved = state == v1::WriteFence::STATE_MOVED;
  if (IsReservedKey(key) &&
      (writer == v1::WRITER_UNSPECIFIED || (moved && writer == v1::WRITER_ADMINISTRATOR))) {
    return absl::OkStatus();
  }
  const std::string other = fence.other_store().empty() ? "the other store" : fence.other_store();
  return moved
             ? MakeError(v1::REASON_STORE_MOVED,
                         absl::StrCat("this is a read-only copy since a switch; write to ", other))
             : MakeError(v1::REASON_WRITES_PAUSED,
                         absl::StrCat("writes are paused for a switch to ", other, "; try again"));
}

// The object that a command replaces, changes or deletes; empty for other commands.
absl::string_view TargetKey(const mlog::Command& command) {
  if (command.has_set_object_lock() || command.has_set_replication()) return "";
  return ChangedKey(command);
}

// Whether the key has no known object, or an older one than the command expects.
bool MayLackTarget(const mlog::Command& command, const ObjectRecord* object) {
  const uint64_t newest_id = command.version().if_newest_id();
  return object == nullptr || IsPlaceholder(*object) ||
         object->generation().value() < std::max({command.put_inline().if_generation_match(),
                                                  command.commit().if_generation_match(),
                                                  command.delete_object().if_generation_match(),
                                                  command.restore_deleted().if_generation_match(),
                                                  IsKeptId(newest_id) ? 0 : newest_id});
}

bool ChangesOnlyTagsOrAcl(const mlog::Command::UpdateMetadata& op) {
  return !op.has_modified_unix_ms() && absl::c_all_of(op.remove_prefixes(), IsMutableInVersion) &&
         absl::c_all_of(op.metadata(), [](const mlog::Metadata& entry) {
           return IsMutableInVersion(entry.name());
         });
}

bool NamesLock(const mlog::VersionOptions& options) {
  return options.has_retention_mode() || options.legal_hold() != mlog::LEGAL_HOLD_UNSPECIFIED;
}

absl::Status CheckLockEnabled(const mlog::BucketRules* rules) {
  return rules != nullptr && rules->object_lock()
             ? absl::OkStatus()
             : InvalidArgument("object lock is not enabled for the bucket");
}

mlog::Result NoSuchObject() { return Refusal(v1::REASON_OBJECT_NOT_FOUND, "no such object"); }

// The first id from `generation` on that belongs to this shard. The floor is above the ids of earlier levels.
uint64_t UniqueIdFrom(uint64_t generation, ShardId shard, uint64_t shard_count) {
  const uint64_t first = std::max(generation, uint64_t{1} << 32);
  return first + (shard.value() + shard_count - first % shard_count) % shard_count;
}

// Lifecycle rules count from supersedes_unix_ms, so only the history that an import carries over may
// move it into the past.
void Backdate(const mlog::VersionOptions& options, const ObjectRecord* previous,
              ObjectFacts& facts) {
  facts.modified_unix_ms = options.modified_unix_ms();
  facts.has_imported_time = options.backdating() != mlog::BACKDATING_UNSPECIFIED;
  if (!facts.has_imported_time) {
    facts.supersedes_unix_ms = facts.modified_unix_ms;
  } else if (options.backdating() == mlog::BACKDATING_HISTORY && previous != nullptr &&
             previous->has_imported_time() &&
             previous->modified_unix_ms() <= facts.modified_unix_ms) {
    facts.supersedes_unix_ms = std::min(facts.supersedes_unix_ms, facts.modified_unix_ms);
  }
}

}  // namespace

// The list of entries that each key has, and every change to it.

const mlog::BucketRules* Shard::RulesOf(absl::string_view key) const {
  const mlog::BucketRules* const rules = FindRules(BucketOfKey(key));
  return rules != nullptr && rules->versioning() != mlog::VERSIONING_UNSPECIFIED ? rules : nullptr;
}

bool Shard::FollowsSharedRules(const mlog::Command& command) const {
  const std::string& bucket = command.set_group_rules().bucket();
  return rules_.shares() && !rules_.Differs(bucket) && rules_.size() < kRuledBucketsMax &&
         (!command.has_write_epoch() || command.write_epoch() >= write_epoch_) &&
         deleted_.StatesOfName(bucket).empty();
}

// FollowsSharedRules must cover whatever this reads or changes for rules without state in shards.
mlog::Result Shard::SetBucketRules(const mlog::BucketRules& op, size_t buckets_max) {
  if (absl::Status status = CheckBucketRules(op); !status.ok()) return Refusal(status);
  if (AttachDeleted(op)) return {};
  const mlog::BucketRules* const known = FindRules(op.bucket());
  if (known != nullptr && known->revision() >= op.revision()) return {};
  if (absl::Status status = rules_.CheckLimits(op, buckets_max); !status.ok())
    return Refusal(status);
  if (absl::Status status = CheckTargets(op); !status.ok()) return Refusal(status);
  if (absl::Status status = CheckKeepsForks(op); !status.ok()) return Refusal(status);
  const uint64_t uncoverings = known == nullptr ? 0 : known->fork().uncoverings();
  AdoptTargets(op);
  if (RemovesRules(op)) {
    DetachDeleted(op);
    rules_.Erase(op.bucket());
    return {};
  }
  mlog::BucketRules rules = op;
  AdoptUndoWindow(rules);
  AdoptSnapshots(rules);
  if (rules.has_fork()) rules.mutable_fork()->set_uncoverings(uncoverings);
  rules_.Set(rules);
  return {};
}

const mlog::BucketRules* Shard::FindRules(absl::string_view bucket) const {
  return rules_.Find(bucket);
}

void Shard::ForEachEntry(absl::string_view key, uint64_t lowest_generation,
                         absl::FunctionRef<void(const ObjectRecord&)> visit) const {
  const auto visit_from_lowest = [&](const ObjectRecord& entry) {
    if (entry.generation().value() >= lowest_generation) visit(entry);
    return entry.generation().value() > lowest_generation;
  };
  const ObjectRecord* const current = objects_.Find(key);
  if (current != nullptr && !visit_from_lowest(*current)) return;
  if (versions_.records().UsageOf(BucketOfKey(key)).records == 0) return;
  versions_.records().Scan(std::string(key) + '\0', "", visit_from_lowest);
}

const ObjectRecord* Shard::FindEntry(absl::string_view key,
                                     std::optional<uint64_t> version_id) const {
  const ObjectRecord* const current = objects_.Find(key);
  if (!version_id.has_value()) return current != nullptr ? current : versions_.Newest(key);
  if (current != nullptr && PublicIdOf(*current) == *version_id) return current;
  if (*version_id == 0) return versions_.FindNull(key);
  const ObjectRecord* const entry = versions_.Find(key, Generation(*version_id));
  return entry != nullptr && PublicIdOf(*entry) == *version_id ? entry : nullptr;
}

const ObjectRecord* Shard::TargetOf(absl::string_view key,
                                    const mlog::VersionOptions& options) const {
  return options.has_version_id() ? FindEntry(key, options.version_id()) : objects_.Find(key);
}

absl::Status Shard::PrepareEntry(const mlog::VersionOptions& options, ObjectFacts& facts) const {
  const mlog::BucketRules* const rules = RulesOf(facts.key);
  const LockTime now = LockTimeAt(facts.modified_unix_ms);
  if (options.modified_unix_ms() >= kUnixMsEnd) {
    return InvalidArgument("new_version.modified_unix_ms must be before the year 10000");
  }
  if (options.copies_inherited()) {
    facts.modified_unix_ms = options.modified_unix_ms();
    return absl::OkStatus();
  }
  facts.supersedes_unix_ms = facts.modified_unix_ms;
  if (options.modified_unix_ms() != 0) Backdate(options, FindEntry(facts.key, {}), facts);
  facts.has_version_id = rules != nullptr && rules->versioning() == mlog::VERSIONING_ENABLED;
  facts.needs_unique_id = facts.has_version_id && options.unique_id();
  if (const uint64_t id = PublicIdOf(facts); IsKeptId(id) && FindEntry(facts.key, id) != nullptr) {
    std::erase_if(facts.metadata, [](const auto& entry) { return entry.first == kKeptIdEntry; });
  }
  if (const ObjectRecord* replaced = facts.has_version_id ? nullptr : FindEntry(facts.key, 0)) {
    RETURN_IF_ERROR(CheckUnlocked(replaced->lock(), LockTimeFor(*replaced, now.unix_ms),
                                  /*bypass_governance=*/false));
  }
  if (NamesLock(options)) {
    if (facts.is_delete_marker) return InvalidArgument("a delete marker cannot be locked");
    RETURN_IF_ERROR(CheckLockEnabled(rules));
    ASSIGN_OR_RETURN(facts.lock, ChangedLock({}, options, now));
  }
  if (rules != nullptr && rules->default_mode() != mlog::RETENTION_MODE_UNSPECIFIED &&
      facts.lock.mode == mlog::RETENTION_MODE_UNSPECIFIED && !facts.is_delete_marker) {
    facts.lock.mode = rules->default_mode();
    facts.lock.until_unix_ms =
        std::min(now.unix_ms + rules->default_retention_ms(), kUnixMsEnd - 1);
    facts.lock.until_clock_ms = now.clock_ms + rules->default_retention_ms();
  }
  return absl::OkStatus();
}

void Shard::StoreEntry(ObjectFacts facts) {
  retained_until_clock_ms_ = std::max(retained_until_clock_ms_, facts.lock.until_clock_ms);
  if (facts.in_history) return versions_.Put(std::move(facts));
  objects_.Put(ObjectRecord(facts));
}

mlog::Result Shard::AddEntry(ObjectFacts facts, uint64_t grace_ms, uint64_t now_ms) {
  if (command_->version().copies_inherited()) return AddCopyOfInherited(std::move(facts));
  // The skipped generation is for a copy of the key's inherited object.
  if (ForkOf(facts.key) != nullptr)
    last_generation_ = std::max(last_generation_, kInheritedGeneration) + 1;
  ++last_generation_;
  if (facts.needs_unique_id) last_generation_ = UniqueIdFrom(last_generation_, id_, shard_count_);
  facts.generation = Generation(last_generation_);
  facts.in_history = facts.is_delete_marker;
  const ObjectRecord* const null_entry = facts.has_version_id ? nullptr : FindEntry(facts.key, 0);
  QueueNewEntry(facts, null_entry);
  if (null_entry != nullptr) Retire(*null_entry, /*replaced=*/true, grace_ms, now_ms);
  const bool replaces_current = null_entry != nullptr && !null_entry->in_history();
  if (null_entry != nullptr && !replaces_current) versions_.Erase(*null_entry);
  const ObjectRecord* const previous = replaces_current ? nullptr : FindEntry(facts.key, {});
  // After a null marker is gone, the entry before it has long been noncurrent.
  if (previous != nullptr && previous->noncurrent_unix_ms() == 0) {
    CountHeld(*previous, 1);
    ObjectFacts older = previous->ToFacts();
    older.noncurrent_unix_ms = NoncurrentTime(*previous, facts.supersedes_unix_ms);
    versions_.Put(std::move(older));
  }
  if (facts.is_delete_marker) objects_.Erase(facts.key);
  mlog::Result result;
  result.set_generation(facts.generation.value());
  if (facts.has_version_id) result.set_version_id(PublicIdOf(facts));
  result.set_delete_marker(facts.is_delete_marker);
  if (observer_ != nullptr && !facts.chunks.empty()) {
    observer_->OnObjectChanged(id_, facts.key, facts.generation);
  }
  StoreEntry(std::move(facts));
  return result;
}

void Shard::RemoveEntry(const ObjectRecord& entry, uint64_t grace_ms, uint64_t now_ms) {
  const std::string key(entry.key());
  const bool was_newest = entry.noncurrent_unix_ms() == 0;
  QueueRemoval(entry);
  Retire(entry, /*replaced=*/false, grace_ms, now_ms);
  if (entry.in_history()) {
    versions_.Erase(entry);
  } else {
    objects_.Erase(key);
  }
  const ObjectRecord* const next = was_newest ? versions_.Newest(key) : nullptr;
  if (next == nullptr) return;
  CountHeld(*next, -1);
  ObjectFacts facts = next->ToFacts();
  facts.noncurrent_unix_ms = 0;
  facts.in_history = facts.is_delete_marker;
  versions_.Erase(*next);
  StoreEntry(std::move(facts));
}

bool Shard::MeetsExpiry(const ObjectRecord& entry, const mlog::VersionOptions& options) const {
  if (options.if_noncurrent_unix_ms() != 0 &&
      options.if_noncurrent_unix_ms() != entry.noncurrent_unix_ms()) {
    return false;
  }
  const bool has_object = objects_.Find(entry.key()) != nullptr;
  if (options.if_sole_entry() && versions_.CountLeading(entry.key(), 2, [](const ObjectRecord&) {
        return true;
      }) + has_object > 1) {
    return false;
  }
  if (options.if_newer_noncurrent_min() > 0) {
    // Without an object, the first entry of the table is the current marker.
    const size_t wanted =
        std::min(options.if_newer_noncurrent_min(), kNewerNoncurrentMax) + !has_object;
    const auto is_newer = [&](const ObjectRecord& other) {
      return other.generation() > entry.generation();
    };
    if (versions_.CountLeading(entry.key(), wanted, is_newer) < wanted) return false;
  }
  if (options.if_metadata().empty()) return true;
  const MetadataList metadata = entry.metadata();
  return absl::c_all_of(options.if_metadata(), [&](const mlog::Metadata& wanted) {
    return absl::c_linear_search(metadata, std::make_pair(wanted.name(), wanted.value()));
  });
}

// A key that has versions keeps them even if its bucket's rules are gone.
bool Shard::AddsMarker(const mlog::Command& deletion) const {
  if (deletion.version().has_version_id()) return false;
  const std::string& key = deletion.delete_object().key();
  if (RulesOf(key) != nullptr || versions_.Newest(key) != nullptr) return true;
  const ObjectRecord* const current = objects_.Find(key);
  return current != nullptr && current->version_id() != 0;
}

mlog::Result Shard::Delete(const mlog::Command& command, uint64_t now_ms) {
  const mlog::Command::Delete& op = command.delete_object();
  const mlog::VersionOptions& options = command.version();
  if (absl::Status status = CheckKey(op.key()); !status.ok()) return Refusal(status);
  const ObjectRecord* const target = TargetOf(op.key(), options);
  const bool adds_marker = AddsMarker(command);
  if (target == nullptr && !(adds_marker && op.mark_missing())) return NoSuchObject();
  if (!Matches(op, target)) return GenerationMismatch();
  if (command.has_version() && target != nullptr && !MeetsExpiry(*target, options)) {
    return Refusal(v1::REASON_GENERATION_MISMATCH, "the expiry condition does not hold");
  }
  if (target != nullptr && IsExpiry() && !IsDelivered(*target)) {
    return Refusal(v1::REASON_GENERATION_MISMATCH, "the entry has not been replicated yet");
  }
  const uint64_t generation = target == nullptr ? 0 : target->generation().value();
  mlog::Result result;
  if (adds_marker) {
    ObjectFacts marker;
    marker.key = op.key();
    marker.modified_unix_ms = command.wall_unix_ms();
    marker.is_inline = marker.is_delete_marker = true;
    if (options.modified_unix_ms() != 0 && !options.kept_marker_id().empty())
      marker.metadata.emplace_back(kKeptIdEntry, options.kept_marker_id());
    if (absl::Status status = PrepareEntry(options, marker); !status.ok()) return Refusal(status);
    result = AddEntry(std::move(marker), op.grace_ms(), now_ms);
  } else {
    const absl::Status unlocked = CheckUnlocked(
        target->lock(), LockTimeFor(*target, command.wall_unix_ms()), options.bypass_governance());
    if (!unlocked.ok()) return Refusal(unlocked);
    if (absl::Status status = CheckNotInSnapshot(*target); !status.ok()) return Refusal(status);
    result.set_version_id(PublicIdOf(*target));
    result.set_delete_marker(target->is_delete_marker());
    RemoveEntry(*target, op.grace_ms(), now_ms);
  }
  result.set_generation(generation);
  return result;
}

mlog::Result Shard::SetObjectLock(const mlog::Command& command) {
  const std::string& key = command.set_object_lock().key();
  if (absl::Status status = CheckKey(key); !status.ok()) return Refusal(status);
  if (absl::Status status = CheckLockEnabled(RulesOf(key)); !status.ok()) return Refusal(status);
  const ObjectRecord* const target = TargetOf(key, command.version());
  if (target == nullptr || target->is_delete_marker()) return NoSuchObject();
  const absl::StatusOr<VersionLock> lock =
      ChangedLock(target->lock(), command.version(), LockTimeFor(*target, command.wall_unix_ms()));
  if (!lock.ok()) return Refusal(lock.status());
  mlog::Result result;
  result.set_version_id(PublicIdOf(*target));
  ObjectFacts facts = target->ToFacts();
  facts.lock = *lock;
  QueueChange(facts, /*rewritten=*/false);
  StoreEntry(std::move(facts));
  return result;
}

// Changes that leave an object's bytes alone, and the conditions that order writes against them.

// The command may have been acknowledged. A refusal would lose it, and change all later generations.
std::unique_ptr<mlog::Command> Shard::WaiveLostConditions(const mlog::Command& command) {
  const absl::string_view key = TargetKey(command);
  if (database_ == nullptr || key.empty() || command.version().has_version_id()) return nullptr;
  const ObjectRecord* const object = objects_.Find(key);
  if (!MayLackTarget(command, object) ||
      !database_->PrecedesLoss(objects_.id(), key, command_unix_ms_) ||
      (object == nullptr && versions_.Newest(key) != nullptr)) {
    return nullptr;
  }
  auto waived = std::make_unique<mlog::Command>(command);
  waived->clear_if_modified_unix_ms();
  if (waived->has_version()) {
    waived->mutable_version()->clear_if_newest_id();
    waived->mutable_version()->clear_if_no_entry();
    waived->mutable_version()->clear_if_metadata();
    waived->mutable_version()->clear_if_metadata_checksum();
  }
  if (waived->has_put_inline()) waived->mutable_put_inline()->clear_if_generation_match();
  if (waived->has_commit()) waived->mutable_commit()->clear_if_generation_match();
  if (waived->has_restore_deleted()) waived->mutable_restore_deleted()->clear_if_generation_match();
  if (waived->has_delete_object()) {
    waived->mutable_delete_object()->clear_if_generation_match();
    waived->mutable_delete_object()->set_mark_missing(true);
  }
  return waived;
}

std::optional<mlog::Result> Shard::CheckCommandConditions(const mlog::Command& command) {
  if (const mlog::BucketRules* const rules = FindRules(kWriteFenceRules)) {
    const auto has_rules = [this](absl::string_view name) { return FindRules(name) != nullptr; };
    if (absl::Status status = CheckPassesFence(rules->fence(), command, has_rules); !status.ok())
      return Refusal(status);
  }
  if (command.has_write_epoch() && command.write_epoch() < write_epoch_) {
    mlog::Result refusal = Refusal(v1::REASON_STALE_WRITE_EPOCH, "the write epoch was raised");
    refusal.set_write_epoch(write_epoch_);
    return refusal;
  }
  const absl::string_view key = TargetKey(command);
  const mlog::VersionOptions& options = command.version();
  const char* failure = nullptr;
  if (command.has_if_modified_unix_ms()) {
    // A missing object is reported by the operation itself.
    const ObjectRecord* const object = TargetOf(key, options);
    if (object != nullptr && object->modified_unix_ms() != command.if_modified_unix_ms()) {
      failure = "if_modified_unix_ms does not hold";
    }
  }
  if (options.has_if_metadata_checksum()) {
    const ObjectRecord* const object = TargetOf(key, options);
    if (object != nullptr &&
        MetadataChecksum(object->metadata()) != options.if_metadata_checksum()) {
      failure = "the object's metadata has changed";
    }
  }
  if (options.has_if_newest_id() || options.if_no_entry()) {
    const ObjectRecord* const newest = FindEntry(key, std::nullopt);
    if (newest == nullptr
            ? options.has_if_newest_id()
            : options.if_no_entry() || PublicIdOf(*newest) != options.if_newest_id()) {
      failure = "the condition on the newest entry does not hold";
    }
  }
  const absl::Status status = failure != nullptr
                                  ? MakeError(v1::REASON_GENERATION_MISMATCH, failure)
                                  : CheckEncrypts(*this, command);
  if (status.ok()) return std::nullopt;
  // As after a failed if_generation_match, a draft ends and an upload stays open.
  if (const Draft* const draft = drafts_.Find(DraftId(command.commit().draft_id()));
      draft != nullptr && !draft->is_upload() && !draft->is_part() && draft->key == key) {
    EndDraft(draft->id, /*keep_chunks=*/false);
  }
  return Refusal(status);
}

mlog::Result Shard::UpdateMetadata(const mlog::Command& command) {
  const mlog::Command::UpdateMetadata& op = command.update_metadata();
  if (absl::Status status = CheckKey(op.key()); !status.ok()) return Refusal(status);
  const ObjectRecord* const object = TargetOf(op.key(), command.version());
  if (object == nullptr || object->is_delete_marker()) return NoSuchObject();
  if (!Matches(op, object)) return GenerationMismatch();
  const mlog::BucketRules* const rules = RulesOf(op.key());
  const bool immutable = object->version_id() != 0 || object->in_history() ||
                         object->lock() != VersionLock{} ||
                         (rules != nullptr && rules->versioning() == mlog::VERSIONING_ENABLED);
  const bool transition = op.transition() && SetsOnlyStorageClass(op);
  if (immutable && !transition && !ChangesOnlyTagsOrAcl(op)) {
    return Refusal(v1::REASON_VERSION_IMMUTABLE,
                   "only the tags and the ACL of a version can change; write a new version");
  }
  ObjectFacts facts = object->ToFacts();
  std::erase_if(facts.metadata, [&op](const auto& entry) {
    return absl::c_any_of(op.remove_prefixes(), [&entry](const std::string& prefix) {
      return absl::StartsWith(entry.first, prefix);
    });
  });
  absl::StatusOr<MetadataList> metadata = MergedMetadata(std::move(facts.metadata), op.metadata());
  if (!metadata.ok()) return Refusal(metadata.status());
  facts.metadata = *std::move(metadata);
  if (!transition) {
    if (absl::Status status = KeepForForks(*object, facts); !status.ok()) return Refusal(status);
  }
  if (op.has_modified_unix_ms() && command.has_undo()) {
    mlog::EntryNotes notes = NotesOf(*object);
    if (notes.first_modified_unix_ms() == 0)
      notes.set_first_modified_unix_ms(facts.modified_unix_ms);
    facts.notes = notes.SerializeAsString();
  }
  if (!transition) QueueChange(facts, /*rewritten=*/!ChangesOnlyTagsOrAcl(op));
  if (observer_ != nullptr && !facts.chunks.empty() && !ChangesOnlyTagsOrAcl(op)) {
    observer_->OnObjectChanged(id_, facts.key, facts.generation);
  }
  if (op.has_modified_unix_ms()) {
    facts.modified_unix_ms = std::max(op.modified_unix_ms(), facts.modified_unix_ms + 1);
  }
  mlog::Result result;
  result.set_generation(facts.generation.value());
  result.set_version_id(PublicIdOf(*object));
  StoreEntry(std::move(facts));
  return result;
}

mlog::Result Shard::RaiseWriteEpoch(const mlog::Command::RaiseWriteEpoch& op) {
  mlog::Result result;
  result.set_write_epoch(write_epoch_);
  write_epoch_ = std::max(write_epoch_, op.epoch());
  return result;
}

}  // namespace ballast::master
