// SPDX-License-Identifier: Apache-2.0
#include "services/master/metadata/version_commands.h"

#include "services/master/metadata/results.h"

namespace ballast::master {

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
  if (version.modified_unix_ms() != 0) {
    command.mutable_version()->set_modified_unix_ms(version.modified_unix_ms());
  }
}

void CopyVersionOptions(const v1::DeleteObjectRequest& request, mlog::Command& command) {
  command.mutable_delete_object()->set_mark_missing(request.mark_missing());
  CopyNewVersion(request.new_version(), command);
  if (request.has_version_id()) command.mutable_version()->set_version_id(request.version_id());
  if (request.bypass_governance()) command.mutable_version()->set_bypass_governance(true);
  if (!request.has_expiry()) return;
  mlog::VersionOptions& options = *command.mutable_version();
  options.set_if_noncurrent_unix_ms(request.expiry().noncurrent_unix_ms());
  options.set_if_newer_noncurrent_min(request.expiry().newer_noncurrent_min());
  options.set_if_sole_entry(request.expiry().sole_entry());
  for (const v1::UserMetadata& entry : request.expiry().metadata()) {
    mlog::Metadata& copy = *options.add_if_metadata();
    copy.set_name(entry.name());
    copy.set_value(entry.value());
  }
}

mlog::BucketRules ToRules(const v1::SetBucketRulesRequest& request) {
  mlog::BucketRules rules;
  rules.set_bucket(request.bucket());
  rules.set_revision(request.revision());
  rules.set_versioning(static_cast<mlog::Versioning>(request.rules().versioning()));
  rules.set_object_lock(request.rules().object_lock());
  rules.set_default_mode(static_cast<mlog::RetentionMode>(request.rules().default_mode()));
  rules.set_default_retention_ms(request.rules().default_retention_ms());
  return rules;
}

void FitVersionOptions(FeatureLevel level, mlog::Command& command) {
  if (level >= kVersionsLevel) return;
  command.clear_wall_unix_ms();
  if (command.has_delete_object()) command.mutable_delete_object()->clear_mark_missing();
  if (!command.has_version()) return;
  mlog::VersionOptions& options = *command.mutable_version();
  if (options.version_id() == 0) options.clear_version_id();
  options.clear_bypass_governance();
  if (options.ByteSizeLong() == 0) command.clear_version();
}

void FillVersionInfo(const ObjectRecord& object, v1::ObjectInfo& info) {
  info.set_version_id(object.version_id());
  info.set_is_delete_marker(object.is_delete_marker());
  info.set_noncurrent_unix_ms(object.noncurrent_unix_ms());
  const VersionLock lock = object.lock();
  if (lock == VersionLock{}) return;
  info.mutable_lock()->set_legal_hold(static_cast<v1::LegalHold>(lock.legal_hold));
  if (lock.mode == mlog::RETENTION_MODE_UNSPECIFIED) return;
  v1::Retention& retention = *info.mutable_lock()->mutable_retention();
  retention.set_mode(static_cast<v1::RetentionMode>(lock.mode));
  retention.set_until_unix_ms(lock.until_unix_ms);
}

}  // namespace ballast::master
