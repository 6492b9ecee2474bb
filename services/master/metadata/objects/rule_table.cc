// SPDX-License-Identifier: Apache-2.0
#include "services/master/metadata/objects/rule_table.h"

#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "common/base/status_macros.h"
#include "common/types/error.h"
#include "common/types/limits.h"
#include "common/types/objects/buckets.h"
#include "common/types/objects/encryption_names.h"
#include "common/types/objects/events.h"
#include "common/types/objects/history.h"
#include "common/types/objects/key.h"
#include "common/types/objects/write_fence.h"
#include "protos/common.pb.h"
#include "services/master/metadata/results.h"
#include "services/master/metadata/shard/shard.h"

namespace ballast::master {
namespace {

bool AreSameRules(const RuleTable::Rules* a, const RuleTable::Rules* b) {
  return a == b || (a != nullptr && b != nullptr && a->revision() == b->revision() &&
                    a->SerializeAsString() == b->SerializeAsString());
}

std::shared_ptr<RuleTable::Rules> CopyOfRules(const RuleTable::Rules* rules) {
  return rules == nullptr ? nullptr : std::make_shared<RuleTable::Rules>(*rules);
}

RuleTable::Entry ImmutableRules(const std::shared_ptr<RuleTable::Rules>& own) {
  return HasShardState(own.get()) ? CopyOfRules(own.get()) : own;
}

RuleTable::Rules AbsentRules(const std::string& bucket) {
  RuleTable::Rules absent;
  absent.set_bucket(bucket);
  return absent;
}

bool AreStorableRules(const RuleTable::Rules& rules) {
  return CheckBucketRules(rules).ok() && !RemovesRules(rules);
}

void RecountRules(size_t& count, bool before, bool after) {
  if (before != after) count = after ? count + 1 : count - 1;
}

bool HasEncryptionEntry(const MetadataList& metadata) {
  return absl::c_any_of(metadata, [](const auto& entry) {
    return entry.first == kEncryptionEntry && !entry.second.empty();
  });
}

template <typename Op>
absl::Status CheckOpEncrypts(const Shard& shard, const Op& op) {
  const bool encrypts = absl::c_any_of(op.metadata(), [](const mlog::Metadata& entry) {
    return entry.name() == kEncryptionEntry && !entry.value().empty();
  });
  return encrypts ? absl::OkStatus() : CheckTakesPlaintext(shard, op.key());
}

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
        one.name().size() > kSnapshotNameBytesMax || one.fork().size() > kBucketNameBytesMax ||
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

bool HasShardState(const RuleTable::Rules* rules) {
  return rules != nullptr && (rules->has_snapshots() || rules->has_undo() ||
                              rules->has_replication() || rules->has_fork());
}

RuleTable::RuleTable(std::shared_ptr<const SharedRules> shared)
    : shared_(std::move(shared)), size_(shared_->size()), stateful_(shared_->stateful_) {}

const RuleTable::Rules* RuleTable::FindShared(absl::string_view bucket) const {
  return shares() ? shared_->Find(bucket) : nullptr;
}

const RuleTable::Rules* RuleTable::Find(absl::string_view bucket) const {
  const auto own = own_.find(bucket);
  return own != own_.end() ? own->second.get() : FindShared(bucket);
}

RuleTable::Rules* RuleTable::FindOwn(absl::string_view bucket) {
  const Rules* const rules = Find(bucket);
  if (!HasShardState(rules)) return nullptr;
  std::shared_ptr<Rules>& own = own_[rules->bucket()];
  if (own == nullptr) own = CopyOfRules(rules);
  return own.get();
}

void RuleTable::Assign(absl::string_view bucket, const Rules* rules) {
  const Rules* const before = Find(bucket);
  RecountRules(size_, before != nullptr, rules != nullptr);
  RecountRules(stateful_, HasShardState(before), HasShardState(rules));
  if (AreSameRules(rules, FindShared(bucket))) {
    own_.erase(std::string(bucket));
  } else {
    own_[std::string(bucket)] = CopyOfRules(rules);
  }
}

void RuleTable::Set(const Rules& rules) { Assign(rules.bucket(), &rules); }

void RuleTable::Erase(absl::string_view bucket) { Assign(bucket, nullptr); }

absl::Status RuleTable::CheckLimits(const Rules& rules, size_t buckets_max) const {
  const Rules* const known = Find(rules.bucket());
  if (!RemovesRules(rules) && known == nullptr && size_ >= buckets_max) {
    return InvalidArgument(absl::StrCat(
        "at most ", buckets_max,
        " buckets can be versioned or have notifications, replication or an undo window"));
  }
  if (HasShardState(&rules) && !HasShardState(known) && stateful_ >= kVersionedBucketsMax) {
    return InvalidArgument(
        absl::StrCat("at most ", kVersionedBucketsMax,
                     " buckets can be forks, or have replication, snapshots or an undo window"));
  }
  return absl::OkStatus();
}

bool RuleTable::Import(const Rules& rules) {
  const std::string& bucket = rules.bucket();
  // The differences are at most all of its rules, and the absence of all shared ones.
  if (own_.size() >= kRuledBucketsMax + (shares() ? shared_->size() : 0) ||
      (!own_.empty() && bucket <= own_.rbegin()->first)) {
    return false;
  }
  const Rules* const shared = FindShared(bucket);
  const bool present = AreStorableRules(rules);
  if (!present &&
      (shared == nullptr || rules.ByteSizeLong() != AbsentRules(bucket).ByteSizeLong())) {
    return false;
  }
  RecountRules(size_, shared != nullptr, present);
  RecountRules(stateful_, HasShardState(shared), HasShardState(&rules));
  own_.emplace_hint(own_.end(), bucket, CopyOfRules(present ? &rules : nullptr));
  return true;
}

RuleTable::Entries RuleTable::entries() const {
  Entries all;
  all.reserve(size_);
  auto own = own_.begin();
  const auto take_own = [&] {
    if (own->second != nullptr) all.push_back(ImmutableRules(own->second));
    ++own;
  };
  if (shares()) {
    for (const auto& [bucket, rules] : shared_->rules_) {
      while (own != own_.end() && own->first < bucket) take_own();
      if (own == own_.end() || own->first != bucket) all.push_back(rules);
    }
  }
  while (own != own_.end()) take_own();
  return all;
}

RuleTable::Entries RuleTable::differences() const {
  Entries all;
  all.reserve(own_.size());
  for (const auto& [bucket, rules] : own_) {
    all.push_back(rules != nullptr ? ImmutableRules(rules)
                                   : std::make_shared<const Rules>(AbsentRules(bucket)));
  }
  return all;
}

std::map<std::string, RuleTable::Rules, std::less<>> RuleTable::Replicated() const {
  std::map<std::string, Rules, std::less<>> replicated;
  const auto add = [&replicated](const Rules* rules) {
    if (rules != nullptr && rules->has_replication())
      replicated.try_emplace(rules->bucket(), *rules);
  };
  for (const auto& [bucket, rules] : own_) add(rules.get());
  if (shares()) {
    for (const std::string& bucket : shared_->replicated_) add(Find(bucket));
  }
  return replicated;
}

const SharedRules::Rules* SharedRules::Find(absl::string_view bucket) const {
  const auto it = rules_.find(bucket);
  return it != rules_.end() ? it->second.get() : nullptr;
}

RuleTable::Entries SharedRules::entries() const {
  RuleTable::Entries all;
  all.reserve(rules_.size());
  for (const auto& [bucket, rules] : rules_) all.push_back(rules);
  return all;
}

void SharedRules::Store(const std::string& bucket, RuleTable::Entry rules) {
  const auto it = rules_.try_emplace(rules_.end(), bucket);
  RecountRules(stateful_, HasShardState(it->second.get()), HasShardState(rules.get()));
  replicated_.erase(bucket);
  if (rules == nullptr) {
    rules_.erase(it);
    return;
  }
  if (rules->has_replication()) replicated_.insert(bucket);
  it->second = std::move(rules);
}

// Shards may differ, so these can outnumber the limit of one. The image bounds their memory.
bool SharedRules::Import(const Rules& rules) {
  if (!AreStorableRules(rules) || (!rules_.empty() && rules.bucket() <= rules_.rbegin()->first)) {
    return false;
  }
  Store(rules.bucket(), CopyOfRules(&rules));
  return true;
}

void SharedRules::CopyFrom(const RuleTable& table) {
  rules_.clear();
  replicated_.clear();
  stateful_ = 0;
  for (const RuleTable::Entry& rules : table.entries()) Store(rules->bucket(), rules);
}

void SharedRules::Attach(RuleTable& table, std::set<std::string>& differing) const {
  auto own = table.own_.begin();
  for (const auto& [bucket, rules] : rules_) {
    while (own != table.own_.end() && own->first < bucket) ++own;
    if (own == table.own_.end() || own->first != bucket) {
      table.own_.emplace_hint(own, bucket, nullptr);
    } else if (AreSameRules(own->second.get(), rules.get())) {
      own = table.own_.erase(own);
    }
  }
  table.shared_ = shared_from_this();
  for (const auto& [bucket, rules] : table.own_) {
    if (!HasShardState(rules.get())) differing.insert(bucket);
  }
}

// The Boyer-Moore majority vote.
void SharedRules::Fold(const std::string& bucket, Tables tables) {
  const Rules* const shared = Find(bucket);
  const Rules* candidate = nullptr;
  size_t lead = 0;
  for (const RuleTable* table : tables) {
    const Rules* const rules = table->Differs(bucket) ? table->Find(bucket) : shared;
    if (lead == 0) candidate = rules;
    lead = AreSameRules(rules, candidate) ? lead + 1 : lead - 1;
  }
  Replace(bucket, candidate, {}, tables);
}

void SharedRules::Replace(const std::string& bucket, const Rules* rules, Tables followers,
                          Tables others) {
  const Rules* const before = Find(bucket);
  if (rules == before) return;
  RuleTable::Entry after = CopyOfRules(rules);  // `rules` may be a difference that ends below
  for (RuleTable* table : followers)
    RecountRules(table->size_, before != nullptr, after != nullptr);
  for (RuleTable* table : others) {
    const auto [own, was_shared] = table->own_.try_emplace(bucket);
    if (was_shared) own->second = CopyOfRules(before);
    if (AreSameRules(own->second.get(), after.get())) table->own_.erase(own);
  }
  Store(bucket, std::move(after));
}

bool RemovesRules(const mlog::BucketRules& rules) {
  if (rules.has_encrypted() || rules.has_storage_class()) return false;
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
  if (rules.has_fork() &&
      (rules.versioning() != mlog::VERSIONING_ENABLED || rules.fork().parent() == rules.bucket() ||
       !CheckBucketName(rules.fork().parent()).ok())) {
    return InvalidArgument("rules: a fork requires versioning, and another bucket as its parent");
  }
  RETURN_IF_ERROR(CheckSnapshots(rules));
  RETURN_IF_ERROR(CheckReplication(rules.replication()));
  return CheckNotifications(rules.notifications());
}

absl::Status CheckTakesPlaintext(const Shard& shard, absl::string_view key) {
  const mlog::BucketRules* const rules = shard.FindRules(BucketOfKey(key));
  if (rules == nullptr || !rules->encrypted()) return absl::OkStatus();
  return MakeError(v1::REASON_ENCRYPTION_REQUIRED,
                   absl::StrCat("the bucket '", rules->bucket(),
                                "' has default encryption, and this write is not encrypted; use "
                                "S3, the object service or 'ballast put'"));
}

absl::Status CheckEncrypts(const Shard& shard, const mlog::Command& command) {
  if (command.version().copies_inherited()) return absl::OkStatus();  // it is no new object
  if (command.has_put_inline()) return CheckOpEncrypts(shard, command.put_inline());
  if (command.has_begin_upload()) return CheckOpEncrypts(shard, command.begin_upload());
  if (!command.has_commit()) return absl::OkStatus();
  const Draft* const draft = shard.drafts().Find(DraftId(command.commit().draft_id()));
  return draft == nullptr || HasEncryptionEntry(draft->metadata)
             ? absl::OkStatus()
             : CheckOpEncrypts(shard, command.commit());
}

absl::Status CheckEncryptsBeforeLogging(const Shard& shard, const mlog::Command& command) {
  if (!command.has_put_inline()) return absl::OkStatus();
  const absl::Status status = CheckEncrypts(shard, command);
  return status.ok() || shard.sessions().HasReply(command.request()) ? absl::OkStatus() : status;
}

absl::Status CheckIsPlaintext(const ObjectRecord& object) {
  return HasEncryptionEntry(object.metadata())
             ? MakeError(v1::REASON_OBJECT_ENCRYPTED, kObjectEncryptedText)
             : absl::OkStatus();
}

}  // namespace ballast::master
