// SPDX-License-Identifier: Apache-2.0
#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "common/base/byte_units.h"
#include "common/base/status_macros.h"
#include "common/types/error.h"
#include "common/types/objects/buckets.h"
#include "common/types/objects/forks.h"
#include "common/types/objects/key.h"
#include "protos/history.pb.h"
#include "services/master/metadata/database/database_salvage.h"
#include "services/master/metadata/events/pending_keys.h"
#include "services/master/metadata/objects/rule_table.h"
#include "services/master/metadata/objects/version_commands.h"
#include "services/master/metadata/shard/shard.h"

namespace ballast::master {

// Keeping removed entries, restoring them, and letting them go.

namespace {

// An entry that is restored and removed again this often within one window is not followed further.
constexpr int kRestorationsMax = 1000;

std::optional<uint64_t> OwnWindow(const mlog::BucketRules* rules) {
  if (rules == nullptr || !rules->undo().has_window_ms()) return std::nullopt;
  return rules->undo().window_ms();
}

absl::Status NotKept() {
  return MakeError(v1::REASON_OBJECT_NOT_FOUND, "the deleted entry is no longer kept");
}

constexpr size_t kForkedNotesBytesMax = KiB(32);

bool ChangesInPlace(const mlog::Command& command) {
  return command.has_update_metadata() || command.has_set_object_lock() ||
         command.has_set_replication();
}

// Requires: the key has no null entry of its own.
bool DependsOnInherited(const mlog::Command& command, bool has_entries) {
  const mlog::VersionOptions& options = command.version();
  if (options.has_version_id()) return options.version_id() == 0 || options.if_sole_entry();
  if (has_entries) return false;
  return ChangesInPlace(command) || options.has_if_newest_id() || options.if_no_entry() ||
         command.put_inline().has_if_generation_match() ||
         command.commit().has_if_generation_match() ||
         command.restore_deleted().has_if_generation_match() ||
         command.delete_object().has_if_generation_match() ||
         (command.has_delete_object() && !command.delete_object().mark_missing());
}

// An inherited object never changes, so its generation vouches for its time and metadata.
mlog::Command WithoutAttributeConditions(mlog::Command command) {
  command.clear_if_modified_unix_ms();
  command.mutable_version()->clear_if_metadata();
  command.mutable_version()->clear_if_metadata_checksum();
  return command;
}

ObjectFacts Whiteout(const std::string& key) {
  ObjectFacts facts;
  facts.key = key;
  facts.generation = Generation(kInheritedGeneration);
  facts.is_inline = facts.is_delete_marker = true;
  return facts;
}

}  // namespace

void Shard::Retire(const ObjectRecord& entry, bool replaced, uint64_t grace_ms, uint64_t now_ms) {
  const absl::string_view bucket = BucketOfKey(entry.key());
  if (command_->undo().retains() && !IsReservedKey(entry.key()) && !IsPlaceholder(entry)) {
    deleted_.Add(auxiliary_, entry, v1::DeletedEntry::CAUSE_RETAINED,
                 {command_unix_ms_, lock_clock_ms_}, OwnWindow(FindRules(bucket)));
    return Doom(entry, DoomedList::kNeverDue, now_ms, mlog::Doomed::UNDO_RETAINED);
  }
  if (!command_->has_undo() || bucket.empty() || bucket.size() > kBucketNameBytesMax ||
      IsReservedKey(entry.key())) {
    return Doom(entry, grace_ms, now_ms);
  }
  const std::optional<uint64_t> own_ms = OwnWindow(FindRules(bucket));
  const uint64_t window_ms = own_ms.value_or(command_->undo().default_window_ms());
  const RemovalTime time{command_unix_ms_, lock_clock_ms_};
  if (window_ms == 0 || command_->undo().erases() || IsPlaceholder(entry)) {
    deleted_.AddLost(bucket, time, own_ms);
    return Doom(entry, window_ms == 0 ? 0 : grace_ms, now_ms);
  }
  uint32_t cause = replaced ? v1::DeletedEntry::CAUSE_REPLACED : v1::DeletedEntry::CAUSE_DELETED;
  if (IsExpiry()) cause = v1::DeletedEntry::CAUSE_EXPIRED;
  if (!deleted_.Add(auxiliary_, entry, cause, time, own_ms)) return Doom(entry, grace_ms, now_ms);
  Doom(entry, std::max(window_ms, grace_ms), now_ms,
       window_ms > grace_ms ? mlog::Doomed::UNDO_WINDOW : mlog::Doomed::UNDO_GRACE);
}

absl::StatusOr<Shard::Restorable> Shard::FindRestorable(const mlog::RestoreDeleted& op) const {
  RETURN_IF_ERROR(CheckKey(op.key()));
  Generation generation(op.generation());
  std::optional<mlog::DeletedRecord> record = deleted_.Find(auxiliary_, op.key(), generation);
  for (int i = 0; record.has_value() && record->restored_generation() != 0; ++i) {
    generation = Generation(record->restored_generation());
    const ObjectRecord* const newest = FindEntry(op.key(), std::nullopt);
    if (newest != nullptr && newest->generation() == generation) return Restorable{generation, {}};
    if (versions_.Find(op.key(), generation) != nullptr) {
      return MakeError(v1::REASON_OBJECT_NOT_FOUND,
                       "the entry was restored, and is a noncurrent version now");
    }
    if (i == kRestorationsMax) return NotKept();
    record = deleted_.Find(auxiliary_, op.key(), generation);
  }
  if (!record.has_value()) {
    if (database_ == nullptr ||
        !database_->PrecedesLoss(auxiliary_.records().id(), op.modified_unix_ms())) {
      return NotKept();
    }
    // This may be the replay of an acknowledged command, so the key must not look as before.
    return Restorable{generation, Placeholder(op.key(), generation, op.modified_unix_ms())};
  }
  const absl::StatusOr<ObjectRecord> entry = DeletedEntries::EntryOf(op.key(), *record);
  if (!entry.ok()) return NotKept();
  ObjectFacts facts;
  facts.key = op.key();
  facts.size_bytes = entry->size_bytes();
  facts.crc32c = entry->crc32c();
  facts.modified_unix_ms = op.modified_unix_ms();
  facts.is_inline = entry->is_inline();
  facts.inline_data = std::string(entry->inline_data());
  facts.omits_value = entry->value_lost();
  facts.wanted_replicas = entry->wanted_replicas();
  facts.replica_source = entry->replica_source();
  facts.storage_class = entry->storage_class();
  facts.metadata = entry->metadata();
  facts.notes = NotesWithParts(NotesOf(*entry).part_digests());
  facts.has_imported_time = IsKeptId(PublicIdOf(*entry));  // so that it gets its id back
  facts.is_delete_marker = entry->is_delete_marker();
  if (!facts.is_inline && facts.size_bytes > 0) {
    const DoomedEntry* const doomed = doomed_.Find(op.key(), generation);
    // After a restore from a backup, the chunks of an ended entry may be gone from the disks.
    if (doomed == nullptr || doomed->removing || doomed->undo == mlog::Doomed::UNDO_ENDED ||
        doomed->size_bytes != facts.size_bytes) {
      return NotKept();
    }
    facts.chunks = doomed->chunks;
    facts.wanted_replicas = doomed->wanted_replicas;  // it may have followed the setting since
  }
  return Restorable{generation, std::move(facts)};
}

mlog::Result Shard::RestoreDeleted(const mlog::Command& command, uint64_t now_ms) {
  const mlog::RestoreDeleted& op = command.restore_deleted();
  absl::StatusOr<Restorable> found = FindRestorable(op);
  if (!found.ok()) return Refusal(found.status());
  if (!Matches(op)) return GenerationMismatch();
  std::optional<ObjectFacts>& entry = found->entry;
  if (!entry.has_value()) {
    mlog::Result result;
    result.set_generation(found->generation.value());
    result.set_version_id(PublicIdOf(*FindEntry(op.key(), std::nullopt)));
    return result;
  }
  if (entry->is_delete_marker && RulesOf(op.key()) == nullptr) {
    return Refusal(v1::REASON_INVALID_ARGUMENT, "a delete marker needs a versioned bucket");
  }
  if (absl::Status status = PrepareEntry(command.version(), *entry); !status.ok()) {
    return Refusal(status);
  }
  if (!entry->chunks.empty()) doomed_.Take(found->generation);
  mlog::Result result = AddEntry(*std::move(entry), op.grace_ms(), now_ms);
  deleted_.MarkRestored(auxiliary_, op.key(), found->generation, Generation(result.generation()));
  return result;
}

void Shard::ExpireDeleted(const mlog::ExpireDeleted& op, uint64_t now_ms) {
  deleted_.Expire(
      auxiliary_, op, lock_clock_ms_,
      [&](absl::string_view key, Generation generation, uint64_t window_ms) {
        const DoomedEntry* const doomed = doomed_.Find(key, generation);
        if (doomed == nullptr || doomed->removing) return;
        // Reads in progress keep the grace period, unless the bucket erases at once.
        const uint64_t grace_ms = window_ms == 0 ? 0 : op.default_window_ms();
        doomed_.Reschedule(generation, std::min(doomed->due_ms, now_ms + grace_ms),
                           mlog::Doomed::UNDO_UNSPECIFIED);
      },
      clock_periods_);
}

void Shard::RemoveDoomed(uint64_t handles_max, uint64_t now_ms) {
  const auto erase = [this](uint64_t sequence) { EraseChunk(sequence); };
  doomed_.TakeDue(now_ms, handles_max, erase, [this](const DoomedEntry& entry) {
    const uint64_t remaining_ms =
        entry.undo == mlog::Doomed::UNDO_ENDED
            ? 0
            : deleted_.RemainingMs(auxiliary_, entry.key, entry.generation, lock_clock_ms_,
                                   command_->undo().default_window_ms(), clock_periods_);
    if (remaining_ms == 0) deleted_.Drop(auxiliary_, entry.key, entry.generation);
    return remaining_ms;
  });
}

std::optional<uint64_t> Shard::UndoWindowOf(UndoOwner owner) const {
  for (const mlog::UndoState* const state : deleted_.StatesOf(owner)) {
    if (state->has_window_ms()) return state->window_ms();
  }
  return owner.deleted_revision == 0 ? OwnWindow(FindRules(owner.bucket)) : std::nullopt;
}

uint64_t Shard::UndoCompleteFrom(UndoOwner owner, uint64_t unix_ms,
                                 uint64_t default_window_ms) const {
  const std::optional<uint64_t> own_ms = UndoWindowOf(owner);
  uint64_t from = unix_ms - std::min(unix_ms, own_ms.value_or(default_window_ms));
  const mlog::BucketRules* const rules = FindRules(owner.bucket);
  if (rules != nullptr && owner.deleted_revision == 0) {
    from = std::max(from, rules->undo().complete_from_unix_ms());
  }
  for (const UndoOwner one : {owner, own_ms.has_value() ? owner : UndoOwner()}) {
    for (const mlog::UndoState* const state : deleted_.StatesOf(one)) {
      from = std::max(from, state->lost_until_unix_ms());
    }
  }
  return from;
}

void Shard::AdoptUndoWindow(mlog::BucketRules& rules) {
  if (rules.has_undo()) {
    rules.mutable_undo()->set_complete_from_unix_ms(
        UndoCompleteFrom({rules.bucket()}, command_unix_ms_, command_->undo().default_window_ms()));
  }
  deleted_.SetWindow(rules.bucket(), OwnWindow(&rules));
}

void Shard::DetachDeleted(const mlog::BucketRules& removal) {
  if (removal.revision() == 1) return;      // only asks whether rules are supported
  if (command_->has_write_epoch()) return;  // of a bucket that exists
  // A state takes over the window and the reach from the rules, even if the bucket has no entry here.
  if (const mlog::BucketRules* const rules = FindRules(removal.bucket());
      rules != nullptr && rules->has_undo()) {
    deleted_.AddLost(removal.bucket(), {rules->undo().complete_from_unix_ms(), lock_clock_ms_},
                     OwnWindow(rules));
  }
  deleted_.Detach(removal.bucket(), removal.revision());
}

bool Shard::AttachDeleted(const mlog::BucketRules& op) {
  const UndoOwner deleted{op.bucket(), op.revision()};
  if (!op.has_undo() || command_->has_write_epoch()) return false;
  if (deleted_.StatesOf(deleted).empty()) {
    // The default window alone must not occupy one of the shard's rules.
    mlog::BucketRules rest = op;
    rest.clear_undo();
    return !op.undo().has_window_ms() && RemovesRules(rest) && FindRules(op.bucket()) == nullptr;
  }
  if (mlog::BucketRules* const rules = rules_.FindOwn(op.bucket());
      rules != nullptr && rules->has_undo()) {
    rules->mutable_undo()->set_complete_from_unix_ms(
        UndoCompleteFrom(deleted, command_unix_ms_, command_->undo().default_window_ms()));
  }
  deleted_.Attach(deleted, OwnWindow(FindRules(op.bucket())));
  return true;
}

// Reads of the past, and the entries that snapshots hold.

const ObjectRecord* Shard::FindEntryAt(absl::string_view key, const Moment& moment) const {
  const ObjectRecord* const current = objects_.Find(key);
  if (current != nullptr && moment.Existed(*current)) return current;
  const ObjectTable& table = versions_.records();
  if (table.database() != nullptr && table.size() > 0) {
    return table.database()->FindAt(table.id(), key, moment);
  }
  std::optional<Generation> found;
  table.Scan(std::string(key) + '\0', "", [&](const ObjectRecord& entry) {
    if (moment.Existed(entry)) found = entry.generation();
    return !found.has_value();
  });
  return found.has_value() ? versions_.Find(key, *found) : nullptr;
}

void Shard::AdoptSnapshots(mlog::BucketRules& rules) const {
  if (!rules.has_snapshots()) return;
  const mlog::BucketRules* const before = FindRules(rules.bucket());
  for (mlog::Snapshots::Snapshot& snapshot : *rules.mutable_snapshots()->mutable_snapshots()) {
    const mlog::Snapshots::Snapshot* same = FindSnapshot(before, snapshot.id());
    if (same != nullptr) snapshot.set_fork(same->fork());  // an endpoint of 1.1 omits it
    if (same == nullptr) same = FindSnapshot(before, snapshot.like_id());
    const bool is_new = same == nullptr;
    if (!is_new) snapshot.set_unix_ms(same->unix_ms());
    snapshot.set_generation(is_new ? last_generation_ : same->generation());
    snapshot.set_held_versions(is_new ? 0 : same->held_versions());
    snapshot.set_held_bytes(is_new ? 0 : same->held_bytes());
  }
}

// If the first snapshot after an entry does not show it, a newer entry hides it in all later ones too.
absl::Status Shard::CheckNotInSnapshot(const ObjectRecord& entry) const {
  const mlog::BucketRules* const rules = FindRules(BucketOfKey(entry.key()));
  if (rules == nullptr) return absl::OkStatus();
  const mlog::Snapshots::Snapshot* first = nullptr;
  for (const mlog::Snapshots::Snapshot& snapshot : rules->snapshots().snapshots()) {
    if (!snapshot.fork().empty()) {
      const Moment moment = MomentOf(snapshot);
      const ObjectRecord* const at = FindEntryAt(entry.key(), moment);
      // A hidden entry that became the newest one would no longer look hidden.
      if (at == nullptr || (at->generation() != entry.generation() &&
                            (!moment.WasHidden(*at) || entry.noncurrent_unix_ms() != 0))) {
        continue;
      }
      return MakeError(v1::REASON_OBJECT_LOCKED,
                       absl::StrCat("the version is held by the fork '", snapshot.fork(), "'"));
    }
    if (snapshot.generation() >= entry.generation().value() &&
        (first == nullptr || snapshot.generation() < first->generation())) {
      first = &snapshot;
    }
  }
  if (first == nullptr) return absl::OkStatus();
  const ObjectRecord* const shown =
      FindEntryAt(entry.key(), {.last_generation = Generation(first->generation())});
  if (shown == nullptr || shown->generation() != entry.generation()) return absl::OkStatus();
  return MakeError(v1::REASON_OBJECT_LOCKED,
                   absl::StrCat("the version is held by the snapshot '", first->name(), "'"));
}

uint64_t Shard::NoncurrentTime(const ObjectRecord& entry, uint64_t unix_ms) const {
  if (const mlog::BucketRules* const rules = FindRules(BucketOfKey(entry.key()))) {
    for (const mlog::Snapshots::Snapshot& snapshot : rules->snapshots().snapshots()) {
      if (MomentOf(snapshot).Existed(entry)) unix_ms = std::max(unix_ms, snapshot.unix_ms() + 1);
    }
  }
  return std::max<uint64_t>(unix_ms, 1);
}

void Shard::CountHeld(const ObjectRecord& entry, int change) {
  const mlog::BucketRules* const known = FindRules(BucketOfKey(entry.key()));
  if (known == nullptr || known->snapshots().snapshots().empty() || entry.is_delete_marker())
    return;
  mlog::BucketRules* const rules = rules_.FindOwn(known->bucket());
  // A restore that drops unreadable versions can leave the counters too low.
  const auto changed = [change](uint64_t count, uint64_t amount) {
    return change > 0 ? count + amount : count - std::min(count, amount);
  };
  for (auto& snapshot : *rules->mutable_snapshots()->mutable_snapshots()) {
    if (!MomentOf(snapshot).Existed(entry)) continue;
    snapshot.set_held_versions(changed(snapshot.held_versions(), 1));
    snapshot.set_held_bytes(changed(snapshot.held_bytes(), entry.size_bytes()));
  }
}

// The commands on the keys of a fork, and what a parent keeps for its forks (docs/design/forks.md).

const mlog::Fork* Shard::ForkOf(absl::string_view key) const {
  const mlog::BucketRules* const rules = FindRules(BucketOfKey(key));
  return rules != nullptr && rules->has_fork() ? &rules->fork() : nullptr;
}

Shard::OldestEntry Shard::OldestEntryOf(absl::string_view key) const {
  OldestEntry oldest;
  ForEachEntry(key, 0, [&oldest](const ObjectRecord& entry) {
    oldest = {entry.generation().value(), std::max<uint64_t>(entry.modified_unix_ms(), 1)};
  });
  return oldest;
}

void Shard::StoreAsOldest(ObjectFacts facts) {
  facts.noncurrent_unix_ms = OldestEntryOf(facts.key).modified_unix_ms;
  facts.in_history = facts.is_delete_marker || facts.noncurrent_unix_ms != 0;
  last_generation_ = std::max(last_generation_, facts.generation.value());
  StoreEntry(std::move(facts));
}

mlog::Result Shard::AddCopyOfInherited(ObjectFacts facts) {
  // AddEntry has left the generation before each entry of a fork unused.
  const uint64_t oldest = OldestEntryOf(facts.key).generation;
  facts.generation =
      Generation(oldest != 0 ? oldest - 1 : std::max(last_generation_, kInheritedGeneration) + 1);
  if (observer_ != nullptr && !facts.chunks.empty())
    observer_->OnObjectChanged(id_, facts.key, facts.generation);
  mlog::Result result;
  result.set_generation(facts.generation.value());
  StoreAsOldest(std::move(facts));
  return result;
}

// The command runs as in any versioned bucket. Meanwhile the key has no whiteout, and a placeholder
// stands for an inherited object that matters.
mlog::Result Shard::ExecuteOnKey(const mlog::Command& command, uint64_t now_ms) {
  const mlog::VersionOptions& options = command.version();
  const absl::string_view changed = ChangedKey(command);
  const bool is_fork = ForkOf(changed) != nullptr;
  if (!is_fork && !options.copies_inherited() && !options.removes_whiteout())
    return ExecuteWithEvents(command, now_ms);
  const std::string key(changed);
  const ObjectRecord* null_entry = FindEntry(key, 0);
  const bool had_null = null_entry != nullptr;
  const bool had_whiteout = had_null && IsWhiteout(*null_entry);
  if (options.removes_whiteout() && is_fork) return Refusal(InvalidArgument("it is still a fork"));
  if (options.copies_inherited()) {
    if (is_fork && !had_null && (command.has_put_inline() || command.has_commit()))
      return Execute(command, now_ms);
    return Refusal(v1::REASON_GENERATION_MISMATCH, "the key inherits nothing");
  }
  if (had_whiteout) versions_.Erase(*null_entry);
  if (options.removes_whiteout()) return {};

  const bool had_entries = FindEntry(key, std::nullopt) != nullptr;
  const bool depends = !had_null && DependsOnInherited(command, had_entries);
  if (depends && (!options.has_inherits() || ChangesInPlace(command))) {
    return Refusal(v1::REASON_INHERITED,
                   "the fork has no such object of its own; see 'ballast bucket detach'");
  }
  const bool stands_in = depends && options.inherits();
  if (stands_in) StoreAsOldest(Placeholder(key, Generation(kInheritedGeneration), 0));
  const bool targets_inherited = stands_in && options.version_id() == 0;
  mlog::Result result = targets_inherited
                            ? ExecuteWithEvents(WithoutAttributeConditions(command), now_ms)
                            : ExecuteWithEvents(command, now_ms);

  null_entry = FindEntry(key, 0);
  if (null_entry == nullptr) {
    if (had_null || stands_in) StoreAsOldest(Whiteout(key));
  } else if (stands_in && null_entry->in_history()) {
    versions_.Erase(*null_entry);
  } else if (stands_in) {
    objects_.Erase(key);
  }
  if (had_entries && command.has_delete_object() && FindEntry(key, std::nullopt) == nullptr) {
    mlog::Fork& fork = *rules_.FindOwn(BucketOfKey(key))->mutable_fork();
    fork.set_uncoverings(fork.uncoverings() + 1);
  }
  return result;
}

absl::Status Shard::CheckKeepsForks(const mlog::BucketRules& rules) const {
  const mlog::BucketRules* const known = FindRules(rules.bucket());
  if (known == nullptr) return absl::OkStatus();
  for (const mlog::Snapshots::Snapshot& snapshot : known->snapshots().snapshots()) {
    const mlog::Fork* const fork = ForkOf(snapshot.fork() + "/");
    if (fork != nullptr && fork->snapshot_id() == snapshot.id() &&
        FindSnapshot(&rules, snapshot.id()) == nullptr) {
      return MakeError(v1::REASON_OBJECT_LOCKED,
                       absl::StrCat("the fork '", snapshot.fork(), "' needs its snapshot"));
    }
  }
  return absl::OkStatus();
}

absl::Status Shard::KeepForForks(const ObjectRecord& entry, ObjectFacts& changed) const {
  const mlog::BucketRules* const rules = FindRules(BucketOfKey(entry.key()));
  if (rules == nullptr || !rules->has_snapshots()) return absl::OkStatus();
  mlog::EntryNotes notes = AuxiliaryTable::Parse<mlog::EntryNotes>(changed.notes);
  auto& kept = *notes.mutable_forked();
  const auto is_obsolete = [rules](const mlog::EntryNotes::Forked& one) {
    return std::ranges::none_of(one.snapshot_ids(),
                                [rules](uint64_t id) { return FindSnapshot(rules, id); });
  };
  kept.erase(std::remove_if(kept.begin(), kept.end(), is_obsolete), kept.end());
  mlog::EntryNotes::Forked added;
  size_t bytes = 0;
  for (const mlog::EntryNotes::Forked& one : kept) bytes += one.ByteSizeLong();
  for (const mlog::Snapshots::Snapshot& snapshot : rules->snapshots().snapshots()) {
    const auto covers = [&snapshot](const mlog::EntryNotes::Forked& one) {
      return std::ranges::contains(one.snapshot_ids(), snapshot.id());
    };
    if (snapshot.fork().empty() || !MomentOf(snapshot).Existed(entry) ||
        std::ranges::any_of(kept, covers)) {
      continue;
    }
    if (bytes > kForkedNotesBytesMax) {
      return MakeError(v1::REASON_OBJECT_LOCKED,
                       absl::StrCat("too many forks, such as '", snapshot.fork(),
                                    "', need earlier tags of the version"));
    }
    added.add_snapshot_ids(snapshot.id());
  }
  for (const auto& [name, value] : entry.metadata()) {
    if (!IsMutableInVersion(name)) continue;
    added.add_names(name);
    added.add_values(value);
  }
  if (!added.snapshot_ids().empty()) *kept.Add() = std::move(added);
  changed.notes = notes.SerializeAsString();
  return absl::OkStatus();
}

}  // namespace ballast::master
