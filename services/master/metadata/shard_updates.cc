// SPDX-License-Identifier: Apache-2.0
#include <algorithm>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/match.h"
#include "common/types/buckets.h"
#include "common/types/error.h"
#include "common/types/metadata_checksum.h"
#include "common/types/write_fence.h"
#include "services/master/metadata/commands.h"
#include "services/master/metadata/encryption_rules.h"
#include "services/master/metadata/entry_notes.h"
#include "services/master/metadata/kept_ids.h"
#include "services/master/metadata/lost_entries.h"
#include "services/master/metadata/shard.h"
#include "services/master/metadata/write_fence.h"

// Changes that leave an object's bytes alone, and the conditions that order writes against them.

namespace ballast::master {
namespace {

// The object that a command replaces, changes or deletes; empty for other commands.
absl::string_view TargetKey(const mlog::Command& command) {
  if (command.has_put_inline()) return command.put_inline().key();
  if (command.has_commit()) return command.commit().key();
  if (command.has_delete_object()) return command.delete_object().key();
  if (command.has_restore_deleted()) return command.restore_deleted().key();
  return command.update_metadata().key();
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

}  // namespace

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
  if (object == nullptr || object->is_delete_marker()) {
    return Refusal(v1::REASON_OBJECT_NOT_FOUND, "no such object");
  }
  if (!Matches(op, object)) {
    return Refusal(v1::REASON_GENERATION_MISMATCH, "if_generation_match does not hold");
  }
  const mlog::BucketRules* const rules = RulesOf(op.key());
  const bool immutable = object->version_id() != 0 || object->in_history() ||
                         object->lock() != VersionLock{} ||
                         (rules != nullptr && rules->versioning() == mlog::VERSIONING_ENABLED);
  if (immutable && !ChangesOnlyTagsOrAcl(op)) {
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
  if (op.has_modified_unix_ms() && command.has_undo()) {
    mlog::EntryNotes notes = NotesOf(*object);
    if (notes.first_modified_unix_ms() == 0)
      notes.set_first_modified_unix_ms(facts.modified_unix_ms);
    facts.notes = notes.SerializeAsString();
  }
  QueueChange(facts, /*rewritten=*/!ChangesOnlyTagsOrAcl(op));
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
