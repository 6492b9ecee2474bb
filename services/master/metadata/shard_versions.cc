// SPDX-License-Identifier: Apache-2.0
#include <algorithm>
#include <optional>
#include <string>
#include <utility>

#include "absl/algorithm/container.h"
#include "common/base/status_macros.h"
#include "common/types/buckets.h"
#include "services/master/metadata/bucket_rules.h"
#include "services/master/metadata/kept_ids.h"
#include "services/master/metadata/shard.h"

// The list of entries that each key has, and every change to it (docs/internals/protocols/versions.md).

namespace ballast::master {
namespace {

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
  AdoptTargets(op);
  if (RemovesRules(op)) {
    DetachDeleted(op);
    rules_.Erase(op.bucket());
    return {};
  }
  mlog::BucketRules rules = op;
  AdoptUndoWindow(rules);
  AdoptSnapshots(rules);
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
    older.noncurrent_unix_ms = std::max<uint64_t>(facts.supersedes_unix_ms, 1);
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
  if (!Matches(op, target)) {
    return Refusal(v1::REASON_GENERATION_MISMATCH, "if_generation_match does not hold");
  }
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

}  // namespace ballast::master
