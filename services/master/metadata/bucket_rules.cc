// SPDX-License-Identifier: Apache-2.0
#include "services/master/metadata/bucket_rules.h"

#include <set>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "common/base/status_macros.h"
#include "common/types/events.h"
#include "common/types/history.h"
#include "common/types/key.h"
#include "common/types/limits.h"
#include "common/types/reserved_keys.h"
#include "common/types/write_fence.h"
#include "protos/common.pb.h"
#include "services/master/metadata/results.h"

namespace ballast::master {
namespace {

absl::Status CheckNotifications(const mlog::Notifications& notifications) {
  if (static_cast<size_t>(notifications.subscriptions_size()) > kSubscriptionsMax ||
      notifications.ByteSizeLong() > kNotificationsBytesMax) {
    return InvalidArgument("rules: at most 100 subscriptions of 16 KiB in all are allowed");
  }
  constexpr uint32_t kKnownTypes =
      EventBit(mlog::EVENT_TYPE_EXPIRY_MARKER + 1) - EventBit(mlog::EVENT_TYPE_PUT);
  for (const mlog::Subscription& one : notifications.subscriptions()) {
    const bool named =
        one.lossless() ? IsEventQueueName(one.target()) : IsEventTargetName(one.target());
    if (!named || one.id().size() > kSubscriptionIdBytesMax || one.types() == 0 ||
        (one.types() & ~kKnownTypes) != 0) {
      return InvalidArgument("rules: a subscription has an invalid id, target or type");
    }
  }
  return absl::OkStatus();
}

absl::Status CheckSnapshots(const mlog::BucketRules& rules) {
  std::set<uint64_t> ids = {0};
  for (const mlog::Snapshots::Snapshot& one : rules.snapshots().snapshots()) {
    if (ids.size() > kSnapshotsMax || !ids.insert(one.id()).second ||
        one.name().size() > kSnapshotNameBytesMax ||
        rules.versioning() != mlog::VERSIONING_ENABLED) {
      return InvalidArgument(
          "rules: at most 256 snapshots with different ids are allowed, and they require "
          "versioning");
    }
  }
  return absl::OkStatus();
}

absl::Status CheckReplication(const mlog::ReplicationTargets& replication) {
  std::set<uint64_t> ids = {0};
  for (const mlog::ReplicationTargets::Target& one : replication.targets()) {
    if (ids.size() > kReplicationTargetsMax || !ids.insert(one.id()).second ||
        static_cast<size_t>(one.prefixes_size()) > kTargetPrefixesMax ||
        replication.ByteSizeLong() > kReplicationTargetsBytesMax) {
      return InvalidArgument(
          "rules: at most 8 replication targets with different ids are allowed, with 100 prefixes "
          "each and 16 KiB in all");
    }
  }
  return absl::OkStatus();
}

absl::Status CheckFenceRules(const mlog::BucketRules& rules) {
  mlog::BucketRules others = rules;
  others.clear_fence();
  return rules.bucket() == kWriteFenceRules && RemovesRules(others)
             ? CheckWriteFence(rules.fence())
             : InvalidArgument("rules: a fence must be the only rule of '.ballast'");
}

}  // namespace

bool RemovesRules(const mlog::BucketRules& rules) {
  if (rules.has_encrypted()) return false;
  return rules.versioning() == mlog::VERSIONING_UNSPECIFIED && !rules.has_notifications() &&
         !rules.has_undo() && !rules.has_snapshots() && !rules.has_replication() &&
         !rules.has_compression() && !rules.has_fence();
}

absl::Status CheckBucketName(absl::string_view bucket) {
  if (bucket.size() > kBucketNameBytesMax || !ValidateKey(bucket).ok() ||
      absl::StrContains(bucket, '/') || IsReservedKey(absl::StrCat(bucket, "/"))) {
    return InvalidArgument("bucket must have 1 to 63 bytes and no slash, and not be reserved");
  }
  return absl::OkStatus();
}

absl::Status CheckBucketRules(const mlog::BucketRules& rules) {
  RETURN_IF_ERROR(rules.has_fence() ? CheckFenceRules(rules) : CheckBucketName(rules.bucket()));
  if (rules.revision() == 0) return InvalidArgument("revision is missing");
  if (!mlog::Versioning_IsValid(rules.versioning()) ||
      !mlog::RetentionMode_IsValid(rules.default_mode())) {
    return InvalidArgument("rules: versioning or default_mode is unknown");
  }
  if (rules.object_lock() && rules.versioning() != mlog::VERSIONING_ENABLED) {
    return InvalidArgument("rules: object_lock requires versioning to be enabled");
  }
  const bool has_default = rules.default_mode() != mlog::RETENTION_MODE_UNSPECIFIED;
  if (has_default != (rules.default_retention_ms() > 0) || (has_default && !rules.object_lock()) ||
      rules.default_retention_ms() > kDefaultRetentionMsMax) {
    return InvalidArgument(
        "rules: a default retention needs object_lock, a mode and a period of up to 100 years");
  }
  if (rules.undo().window_ms() > kUndoWindowMsMax) {
    return InvalidArgument("rules: an undo window has at most 366 days");
  }
  if (!v1::Compression_IsValid(static_cast<int>(rules.compression()))) {
    return InvalidArgument("rules: compression is unknown");
  }
  RETURN_IF_ERROR(CheckSnapshots(rules));
  RETURN_IF_ERROR(CheckReplication(rules.replication()));
  return CheckNotifications(rules.notifications());
}

}  // namespace ballast::master
