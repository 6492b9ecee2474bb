// SPDX-License-Identifier: Apache-2.0
#include "services/master/metadata/objects/version_commands.h"

#include <ranges>

#include "absl/algorithm/container.h"
#include "common/types/objects/buckets.h"
#include "common/types/objects/events.h"
#include "common/types/objects/forks.h"
#include "common/types/objects/storage_class.h"
#include "services/master/metadata/commands.h"
#include "services/master/metadata/events/pending_keys.h"
#include "services/master/metadata/results.h"

namespace ballast::master {
namespace {

// The origin only describes the change, so what is invalid is left out and fails nothing.
void CopyOrigin(const v1::EventOrigin& origin, mlog::EventOrigin& copy) {
  if (mlog::EventType_IsValid(origin.type())) {
    copy.set_type(static_cast<mlog::EventType>(origin.type()));
  }
  const auto bounded = [](const std::string& text) {
    return text.size() <= kEventOriginBytesMax ? text : std::string();
  };
  copy.set_principal(bounded(origin.principal()));
  copy.set_source_address(bounded(origin.source_address()));
  copy.set_request_id(bounded(origin.request_id()));
}

void CopyHistoryRules(const v1::BucketRules& rules, mlog::BucketRules& copy) {
  if (rules.has_undo()) copy.mutable_undo();
  if (rules.undo().has_window_ms()) copy.mutable_undo()->set_window_ms(rules.undo().window_ms());
  if (rules.has_snapshots()) copy.mutable_snapshots();
  for (const v1::Snapshots::Snapshot& one : rules.snapshots().snapshots()) {
    mlog::Snapshots::Snapshot& snapshot = *copy.mutable_snapshots()->add_snapshots();
    snapshot.set_id(one.id());
    snapshot.set_name(one.name());
    snapshot.set_fork(one.fork());
    snapshot.set_like_id(one.like_id());
    snapshot.set_unix_ms(one.unix_ms());
  }
  if (rules.has_fork()) {
    copy.mutable_fork()->set_parent(rules.fork().parent());
    copy.mutable_fork()->set_snapshot_id(rules.fork().snapshot_id());
  }
  if (rules.has_replication()) copy.mutable_replication();
  for (const v1::ReplicationTargets::Target& one : rules.replication().targets()) {
    mlog::ReplicationTargets::Target& target = *copy.mutable_replication()->add_targets();
    target.set_id(one.id());
    *target.mutable_prefixes() = one.prefixes();
    target.set_only_new(one.only_new());
    target.set_permanent_deletes(one.permanent_deletes());
  }
}

void CopyWriteFence(const v1::WriteFence& fence, mlog::WriteFence& copy) {
  copy.set_state(static_cast<uint32_t>(fence.state()));
  copy.set_other_store(fence.other_store());
  *copy.mutable_buckets() = fence.buckets();
  *copy.mutable_open_buckets() = fence.open_buckets();
}

void FillNotes(const mlog::EntryNotes& notes, v1::ObjectInfo& info) {
  info.set_first_modified_unix_ms(notes.first_modified_unix_ms());
  for (const mlog::EntryNotes::Receipt& one : notes.receipts()) {
    v1::Receipt& receipt = *info.add_receipts();
    receipt.set_target(one.target());
    receipt.set_remote_version_id(one.remote_version_id());
    receipt.set_skipped(one.skipped());
    receipt.set_repairs(static_cast<uint32_t>(absl::c_count(notes.repairs(), one.target())));
  }
  for (const mlog::EntryNotes::Forked& one : notes.forked()) {
    v1::ObjectInfo::ForkedMetadata& forked = *info.add_forked_metadata();
    *forked.mutable_snapshot_ids() = one.snapshot_ids();
    for (const auto& [name, value] : std::views::zip(one.names(), one.values())) {
      v1::UserMetadata& entry = *forked.add_metadata();
      entry.set_name(name);
      entry.set_value(value);
    }
  }
}

absl::string_view KeptValueIn(const MetadataList& metadata) {
  for (const auto& [name, value] : metadata) {
    if (name == kKeptIdEntry) return value;
  }
  return "";
}

uint64_t KeptIdOr(const MetadataList& metadata, uint64_t generation) {
  const absl::string_view value = KeptValueIn(metadata);
  const uint64_t id = ParseVersionId(value.substr(0, value.find(' '))).value_or(0);
  return IsKeptId(id) ? id : generation;
}

}  // namespace

absl::Status CheckLock(const v1::ObjectLock& lock) {
  return v1::RetentionMode_IsValid(lock.retention().mode()) &&
                 v1::LegalHold_IsValid(lock.legal_hold())
             ? absl::OkStatus()
             : InvalidArgument("lock: the mode or the legal hold is unknown");
}

void CopyLock(const v1::ObjectLock& lock, mlog::Command& command) {
  if (lock.has_retention()) {
    mlog::VersionOptions& options = *command.mutable_version();
    options.set_retention_mode(static_cast<mlog::RetentionMode>(lock.retention().mode()));
    options.set_retain_until_unix_ms(lock.retention().until_unix_ms());
  }
  if (lock.legal_hold() != v1::LEGAL_HOLD_UNSPECIFIED) {
    command.mutable_version()->set_legal_hold(static_cast<mlog::LegalHold>(lock.legal_hold()));
  }
}

void CopyNewVersion(const v1::NewVersion& version, mlog::Command& command) {
  CopyLock(version.lock(), command);
  if (version.has_origin()) CopyOrigin(version.origin(), *command.mutable_event_origin());
  if (version.has_if_newest_id())
    command.mutable_version()->set_if_newest_id(version.if_newest_id());
  if (version.if_no_entry()) command.mutable_version()->set_if_no_entry(true);
  if (version.copies_inherited()) command.mutable_version()->set_copies_inherited(true);
  if (version.removes_whiteout()) command.mutable_version()->set_removes_whiteout(true);
  if (version.has_if_metadata_checksum())
    command.mutable_version()->set_if_metadata_checksum(version.if_metadata_checksum());
  if (version.modified_unix_ms() != 0) {
    command.mutable_version()->set_modified_unix_ms(version.modified_unix_ms());
    command.mutable_version()->set_backdating(version.continues_history() ? mlog::BACKDATING_HISTORY
                                                                          : mlog::BACKDATING_ENTRY);
  }
}

void CopyVersionOptions(const v1::DeleteObjectRequest& request, mlog::Command& command) {
  command.mutable_delete_object()->set_mark_missing(request.mark_missing());
  CopyNewVersion(request.new_version(), command);
  if (const std::string& id = request.new_version().kept_marker_id(); !id.empty())
    command.mutable_version()->set_kept_marker_id(id);
  if (request.has_version_id()) command.mutable_version()->set_version_id(request.version_id());
  if (request.bypass_governance()) command.mutable_version()->set_bypass_governance(true);
  if (request.new_version().retains()) command.mutable_undo()->set_retains(true);
  if (!request.has_expiry()) return;
  mlog::VersionOptions& options = *command.mutable_version();
  options.set_if_noncurrent_unix_ms(request.expiry().noncurrent_unix_ms());
  options.set_if_newer_noncurrent_min(request.expiry().newer_noncurrent_min());
  options.set_if_sole_entry(request.expiry().sole_entry());
  CopyMetadata(request.expiry().metadata(), *options.mutable_if_metadata());
}

mlog::BucketRules ToRules(const v1::SetBucketRulesRequest& request) {
  mlog::BucketRules rules;
  rules.set_bucket(request.bucket());
  rules.set_revision(request.revision());
  rules.set_versioning(static_cast<mlog::Versioning>(request.rules().versioning()));
  rules.set_object_lock(request.rules().object_lock());
  rules.set_default_mode(static_cast<mlog::RetentionMode>(request.rules().default_mode()));
  rules.set_default_retention_ms(request.rules().default_retention_ms());
  CopyHistoryRules(request.rules(), rules);
  if (request.rules().has_fence()) CopyWriteFence(request.rules().fence(), *rules.mutable_fence());
  if (request.rules().has_compression()) {
    rules.set_compression(static_cast<uint32_t>(request.rules().compression()));
  }
  if (request.rules().has_storage_class()) {
    rules.set_storage_class(ClassNumber(StorageClassNamed(request.rules().storage_class())));
  }
  if (request.rules().has_encrypted()) rules.set_encrypted(request.rules().encrypted());
  if (!request.rules().has_notifications()) return rules;
  mlog::Notifications& notifications = *rules.mutable_notifications();
  for (const v1::Subscription& one : request.rules().notifications().subscriptions()) {
    mlog::Subscription& copy = *notifications.add_subscriptions();
    copy.set_id(one.id());
    copy.set_target(one.target());
    copy.set_types(one.types());
    copy.set_prefix(one.prefix());
    copy.set_suffix(one.suffix());
    copy.set_lossless(one.lossless());
  }
  return rules;
}

void CompleteVersionOptions(mlog::Command& command) {
  if (command.has_put_inline() || command.has_commit() || command.has_delete_object() ||
      command.has_restore_deleted()) {
    command.mutable_version()->set_unique_id(true);
  }
  if (command.has_delete_object() && command.has_undo() && command.version().has_version_id()) {
    command.mutable_undo()->set_records_removals(true);
  }
  // Clients of 1.1 repeat a version id as the generation, but a kept id is none.
  if (const uint64_t id = command.version().version_id(); IsKeptId(id)) {
    if (command.delete_object().if_generation_match() == id)
      command.mutable_delete_object()->clear_if_generation_match();
    if (command.update_metadata().if_generation_match() == id)
      command.mutable_update_metadata()->clear_if_generation_match();
  }
}

void FillVersionInfo(const ObjectRecord& object, v1::ObjectInfo& info) {
  info.set_version_id(PublicIdOf(object));
  info.set_is_delete_marker(object.is_delete_marker());
  info.set_noncurrent_unix_ms(object.noncurrent_unix_ms());
  if (!object.notes().empty()) FillNotes(NotesOf(object), info);
  const VersionLock lock = object.lock();
  if (lock == VersionLock{}) return;
  info.mutable_lock()->set_legal_hold(static_cast<v1::LegalHold>(lock.legal_hold));
  if (lock.mode == mlog::RETENTION_MODE_UNSPECIFIED) return;
  v1::Retention& retention = *info.mutable_lock()->mutable_retention();
  retention.set_mode(static_cast<v1::RetentionMode>(lock.mode));
  retention.set_until_unix_ms(lock.until_unix_ms);
}

// Without an imported time the entry means nothing, so a client that copies metadata copies no id.
uint64_t PublicIdOf(const ObjectRecord& entry) {
  const uint64_t id = entry.version_id();
  return id != 0 && entry.has_imported_time() ? KeptIdOr(entry.metadata(), id) : id;
}

uint64_t PublicIdOf(const ObjectFacts& entry) {
  if (!entry.has_version_id) return 0;
  const uint64_t generation = entry.generation.value();
  return entry.has_imported_time ? KeptIdOr(entry.metadata, generation) : generation;
}

std::string KeptIdValue(const ObjectRecord& entry) {
  return IsKeptId(PublicIdOf(entry)) ? std::string(KeptValueIn(entry.metadata())) : "";
}

bool IsWhiteout(const ObjectRecord& entry) {
  return ballast::IsWhiteout(entry.is_delete_marker(), entry.modified_unix_ms());
}

const std::string& ChangedKey(const mlog::Command& command) {
  if (command.has_put_inline()) return command.put_inline().key();
  if (command.has_commit()) return command.commit().key();
  if (command.has_delete_object()) return command.delete_object().key();
  if (command.has_restore_deleted()) return command.restore_deleted().key();
  if (command.has_set_object_lock()) return command.set_object_lock().key();
  if (command.has_set_replication()) return command.set_replication().key();
  return command.update_metadata().key();
}

std::string IndexPosition(absl::string_view key, uint64_t version_id) {
  return version_id == 0 ? std::string(key) : VersionPosition(key, Generation(version_id));
}

}  // namespace ballast::master
