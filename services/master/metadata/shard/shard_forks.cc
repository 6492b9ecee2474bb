// SPDX-License-Identifier: Apache-2.0
#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "common/base/byte_units.h"
#include "common/types/error.h"
#include "common/types/objects/buckets.h"
#include "common/types/objects/forks.h"
#include "services/master/metadata/objects/lost_entries.h"
#include "services/master/metadata/objects/version_commands.h"
#include "services/master/metadata/shard/shard.h"

// The commands on the keys of a fork, and what a parent keeps for its forks (docs/design/forks.md).

namespace ballast::master {
namespace {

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
