// SPDX-License-Identifier: Apache-2.0
#include <algorithm>
#include <cstdint>
#include <limits>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/algorithm/container.h"
#include "absl/strings/match.h"
#include "common/types/objects/buckets.h"
#include "common/types/objects/history.h"
#include "common/types/objects/key.h"
#include "services/master/metadata/events/pending_keys.h"
#include "services/master/metadata/objects/rule_table.h"
#include "services/master/metadata/objects/version_commands.h"
#include "services/master/metadata/shard/shard.h"

namespace ballast::master {

// Recording the changes that other stores have yet to get (docs/design/replication.md#pending-keys).

namespace {

using Target = mlog::ReplicationTargets::Target;

constexpr size_t kScannedMax = 256;  // part of what the log means

bool HasPrefixOf(const Target& target, absl::string_view key) {
  const absl::string_view name = key.substr(key.find('/') + 1);
  return target.prefixes().empty() ||
         absl::c_any_of(target.prefixes(), [name](const std::string& prefix) {
           return absl::StartsWith(name, prefix);
         });
}

// Null if the rules, which may be null, do not have it.
const Target* FindTarget(const mlog::BucketRules* rules, uint64_t id) {
  if (rules == nullptr) return nullptr;
  for (const Target& target : rules->replication().targets()) {
    if (target.id() == id) return &target;
  }
  return nullptr;
}

void Include(Generation generation, mlog::PendingRecord& record) {
  record.set_lowest_generation(std::min(record.lowest_generation(), generation.value()));
}

void Exclude(const ObjectRecord& entry, const mlog::TargetState& target,
             mlog::PendingRecord& record) {
  if (UndeliveredOf(entry, target) != Undelivered::kEntry) return;
  record.set_bytes(record.bytes() - std::min(record.bytes(), entry.size_bytes()));
}

// Adding or removing an entry can move an older one to the part of a table that the scan has passed.
void MarkIfScanning(absl::string_view key, uint64_t unix_ms, const mlog::TargetState& target,
                    PendingKeysWriter& pending) {
  if (target.scan() == mlog::TargetState::SCAN_UNSPECIFIED) return;
  pending.Mark(key, unix_ms, [](mlog::PendingRecord& record) {
    record.set_first_copy_sequence(record.sequence());
  });
}

using Acknowledged = mlog::AcknowledgePending::Key;

constexpr int kNotedRepairsMax = 32;  // of an entry; part of what the log means

// For an acknowledgement without an error.
void NoteSuccess(const mlog::PendingToken& token, mlog::PendingRecord& record) {
  record.clear_failures();
  record.clear_error();
  record.clear_retry_unix_ms();
  if (token.is_partial()) return;
  // Whatever is left came after the fetched state, and so was acknowledged after its last change.
  record.set_since_unix_ms(std::max(record.since_unix_ms(), token.changed_unix_ms()));
  if (token.sequence() >= record.first_copy_sequence()) record.clear_first_copy_sequence();
  // The time tells sequences apart that a restore has made the shard use twice.
  if (token.sequence() == record.sequence() &&
      token.changed_unix_ms() == record.changed_unix_ms()) {
    record.clear_deleted_unix_ms();
  }
}

}  // namespace

const mlog::BucketRules* ReplicationRulesOf(const Shard& shard, absl::string_view key) {
  if (shard.targets().empty() || IsReservedKey(key)) return nullptr;
  const mlog::BucketRules* const own = shard.FindRules(BucketOfKey(key));
  return own != nullptr ? own : shard.FindRules(kUnbucketed);
}

bool Shard::Selects(const mlog::TargetState& target, absl::string_view key) const {
  const Target* const rule = FindTarget(ReplicationRulesOf(*this, key), target.target());
  return rule != nullptr && HasPrefixOf(*rule, key);
}

void Shard::ForEachTarget(absl::string_view key, TargetVisitor visit) {
  const mlog::BucketRules* const rules = ReplicationRulesOf(*this, key);
  if (rules == nullptr) return;
  for (const Target& target : rules->replication().targets()) {
    if (HasPrefixOf(target, key)) visit(target, targets_.at(target.id()));
  }
}

absl::Status Shard::CheckTargets(const mlog::BucketRules& rules) const {
  for (const Target& target : rules.replication().targets()) {
    const auto known = targets_.find(target.id());
    if (known != targets_.end() &&
        (known->second.removed() || known->second.bucket() != rules.bucket())) {
      return InvalidArgument("rules: the id of a replication target was used before");
    }
  }
  return absl::OkStatus();
}

void Shard::AdoptTargets(const mlog::BucketRules& rules) {
  const std::string& bucket = rules.bucket();
  const mlog::BucketRules* const before = FindRules(bucket);
  if (before != nullptr) {
    for (const Target& target : before->replication().targets()) {
      if (FindTarget(&rules, target.id()) != nullptr) continue;
      mlog::TargetState& state = targets_.at(target.id());
      state.set_removed(true);
      state.clear_scanned();
      if (state.keys() == 0) targets_.erase(target.id());
    }
  }
  const bool has_entries =
      bucket == kUnbucketed
          ? last_generation_ != 0
          : objects_.UsageOf(bucket).records + versions_.records().UsageOf(bucket).records > 0;
  for (const Target& target : rules.replication().targets()) {
    const Target* const old = FindTarget(before, target.id());
    if (old != nullptr && old->only_new() == target.only_new() &&
        absl::c_equal(old->prefixes(), target.prefixes())) {
      continue;
    }
    mlog::TargetState& state = targets_[target.id()];
    state.set_target(target.id());
    state.set_bucket(bucket);
    if (!target.only_new()) state.set_ignored_generation(0);
    if (target.only_new() && old == nullptr) {
      state.set_ignored_generation(last_generation_);
    } else if (has_entries) {
      state.set_scan(mlog::TargetState::SCAN_OBJECTS);
      state.clear_scanned();
    }
  }
}

bool Shard::IsDelivered(const ObjectRecord& entry) {
  bool delivered = true;
  ForEachTarget(entry.key(), [&](const Target& /*rule*/, const mlog::TargetState& target) {
    delivered &= UndeliveredOf(entry, target) == Undelivered::kNothing;
  });
  return delivered;
}

void Shard::QueueNewEntry(ObjectFacts& facts, const ObjectRecord* replaced) {
  ForEachTarget(facts.key, [&](const Target& /*rule*/, mlog::TargetState& target) {
    PendingKeysWriter pending(auxiliary_, target);
    MarkIfScanning(facts.key, command_unix_ms_, target, pending);
    if (IsExpiry()) {
      mlog::EntryNotes notes;
      notes.set_never_sent(true);
      facts.notes = notes.SerializeAsString();
      return;
    }
    pending.Mark(facts.key, command_unix_ms_, [&](mlog::PendingRecord& record) {
      if (replaced != nullptr) Exclude(*replaced, target, record);
      Include(facts.generation, record);
      record.set_bytes(record.bytes() + facts.size_bytes);
      record.clear_deleted_unix_ms();
    });
  });
}

void Shard::QueueChange(ObjectFacts& facts, bool rewritten) {
  const mlog::BucketRules* const rules = ReplicationRulesOf(*this, facts.key);
  if (rules == nullptr || rules->replication().targets().empty()) return;
  // Also for keys that no target selects now: they may have a receipt, and be selected again.
  auto notes = AuxiliaryTable::Parse<mlog::EntryNotes>(facts.notes);
  notes.set_revision(notes.revision() + 1);
  if (rewritten) notes.set_rewritten_revision(notes.revision());
  ForEachTarget(facts.key, [&](const Target& /*rule*/, mlog::TargetState& target) {
    if (facts.generation.value() <= target.ignored_generation() &&
        FindReceipt(notes, target.target()) == nullptr) {
      if (!rewritten) return;
      // It counts as a new object, and an outdated receipt makes it undelivered.
      mlog::EntryNotes::Receipt& receipt = *notes.add_receipts();
      receipt.set_target(target.target());
      receipt.set_skipped(true);
    }
    PendingKeysWriter(auxiliary_, target)
        .Mark(facts.key, command_unix_ms_,
              [&facts](mlog::PendingRecord& record) { Include(facts.generation, record); });
  });
  facts.notes = notes.SerializeAsString();
}

void Shard::QueueRemoval(const ObjectRecord& entry) {
  ForEachTarget(entry.key(), [&](const Target& rule, mlog::TargetState& target) {
    PendingKeysWriter pending(auxiliary_, target);
    MarkIfScanning(entry.key(), command_unix_ms_, target, pending);
    if (IsExpiry()) return;
    const bool undelivered = UndeliveredOf(entry, target) == Undelivered::kEntry;
    const mlog::EntryNotes notes = NotesOf(entry);
    const mlog::EntryNotes::Receipt* const receipt = FindReceipt(notes, target.target());
    // A replica that came from the target is there too, although it was skipped.
    const bool records_all = command_->undo().records_removals();
    const bool was_sent =
        receipt != nullptr && (!receipt->skipped() || (records_all && !entry.is_delete_marker()));
    // The destination lacks such a marker, but its recovery files list it.
    const bool was_left_out = records_all && entry.is_delete_marker() && !was_sent && !undelivered;
    const bool unversioned = RulesOf(entry.key()) == nullptr && entry.version_id() == 0;
    // Removing a marker destroys nothing.
    const bool removes = !unversioned && (was_sent || was_left_out || undelivered) &&
                         (entry.is_delete_marker() || rule.permanent_deletes() || records_all) &&
                         !pending.FindRemoval(entry.key(), entry.generation());  // after a salvage
    if (!unversioned && !removes && !undelivered) return;
    if (removes) {
      mlog::RemovalRecord removal;
      removal.set_version_id(PublicIdOf(entry));
      removal.set_is_delete_marker(entry.is_delete_marker());
      removal.set_modified_unix_ms(entry.modified_unix_ms());
      if (was_sent) removal.set_remote_version_id(receipt->remote_version_id());
      if (was_left_out) removal.set_remote_version_id("");
      pending.PutRemoval(entry.key(), entry.generation(), removal);
    }
    pending.Mark(entry.key(), command_unix_ms_, [&](mlog::PendingRecord& record) {
      Exclude(entry, target, record);
      if (removes) record.set_removals(record.removals() + 1);
      if (unversioned) record.set_deleted_unix_ms(std::max<uint64_t>(command_unix_ms_, 1));
    });
  });
}

void Shard::ReconcileAuxiliary(uint64_t unix_ms, uint64_t now_ms) {
  auxiliary_.records_.Recount();
  stored_events_.Reconcile(auxiliary_, unix_ms);
  deleted_.Reconcile(auxiliary_, {unix_ms, now_ms + lock_clock_offset_ms_});
  // Nothing else would ever free the chunks of a retained entry whose record is lost.
  for (auto next = doomed_.first_retained(); next != doomed_.entries().end();) {
    const DoomedEntry& entry = (next++)->second;
    if (deleted_.Find(auxiliary_, entry.key, entry.generation).has_value()) continue;
    doomed_.Reschedule(entry.generation, now_ms, mlog::Doomed::UNDO_UNSPECIFIED);
  }
  for (auto& [id, target] : targets_) {
    if (target.removed()) continue;
    PendingKeysWriter(auxiliary_, target).Reconcile(unix_ms);
    target.set_scan(mlog::TargetState::SCAN_OBJECTS);  // finds the undelivered entries again
    target.clear_scanned();
  }
}

void Shard::ScanForTarget(const mlog::ScanForTarget& op) {
  const auto found = targets_.find(op.target());
  if (found == targets_.end()) return;
  mlog::TargetState& target = found->second;
  if (target.removed()) {
    const bool done = PendingKeysWriter(auxiliary_, target).EraseSome(kScannedMax);
    if (done) targets_.erase(found);
    return;
  }
  if (target.scan() == mlog::TargetState::SCAN_UNSPECIFIED) return;
  const bool of_objects = target.scan() == mlog::TargetState::SCAN_OBJECTS;
  std::vector<std::string> keys;
  size_t count = 0;
  std::string last;
  (of_objects ? objects_ : versions_.records())
      .Scan(KeyPrefixOf(target.bucket()), target.scanned(), [&](const ObjectRecord& entry) {
        if ((keys.empty() || keys.back() != entry.key()) &&
            UndeliveredOf(entry, target) != Undelivered::kNothing && Selects(target, entry.key())) {
          keys.emplace_back(entry.key());
        }
        last.assign(entry.position().data(), entry.position().size());
        // The next step of a scan for kUnbucketed begins after this entry's bucket.
        if (target.bucket() == kUnbucketed &&
            FindTarget(ReplicationRulesOf(*this, entry.key()), op.target()) == nullptr) {
          last = absl::StrCat(BucketOfKey(entry.key()), "/\xff");
        }
        return ++count < kScannedMax;
      });
  PendingKeysWriter pending(auxiliary_, target);
  for (const std::string& key : keys) {
    pending.Mark(key, command_unix_ms_, [&](mlog::PendingRecord& record) {
      record.set_first_copy_sequence(record.sequence());
      FindUndelivered(key, target, record);
    });
  }
  target.set_scanned(count == kScannedMax ? last : "");
  if (count == kScannedMax) return;
  target.set_scan(of_objects && target.bucket() != kUnbucketed
                      ? mlog::TargetState::SCAN_VERSIONS
                      : mlog::TargetState::SCAN_UNSPECIFIED);
}

// Recording what other stores have got (docs/design/replication.md#pending-keys).

bool Shard::FindUndelivered(absl::string_view key, const mlog::TargetState& target,
                            mlog::PendingRecord& record) const {
  std::optional<uint64_t> lowest;
  uint64_t bytes = 0;
  if (Selects(target, key)) {
    ForEachEntry(key, record.lowest_generation(), [&](const ObjectRecord& entry) {
      const Undelivered undelivered = UndeliveredOf(entry, target);
      if (undelivered != Undelivered::kNothing) lowest = entry.generation().value();
      if (undelivered == Undelivered::kEntry) bytes += entry.size_bytes();
    });
  }
  record.set_lowest_generation(lowest.value_or(last_generation_ + 1));
  record.set_bytes(bytes);
  return lowest.has_value();
}

bool Shard::SetReceipt(absl::string_view key, Generation generation, uint64_t target,
                       const mlog::EntryNotes::Receipt* receipt) {
  const ObjectRecord* const entry = FindGeneration(key, generation);
  if (entry == nullptr) return false;
  mlog::EntryNotes notes = NotesOf(*entry);
  const mlog::EntryNotes::Receipt* const known = FindReceipt(notes, target);
  if (receipt != nullptr &&
      (receipt->revision() > notes.revision() ||
       (known != nullptr && !known->damaged() && known->revision() >= receipt->revision()))) {
    return true;
  }
  mlog::EntryNotes::Receipt kept = receipt != nullptr ? *receipt : mlog::EntryNotes::Receipt();
  // Skipping a change does not undo the delivery of the entry.
  if (known != nullptr && !known->skipped() && kept.remote_version_id().empty()) {
    kept.set_remote_version_id(known->remote_version_id());
    kept.set_skipped(false);
  }
  auto& receipts = *notes.mutable_receipts();
  const auto is_obsolete = [&](const mlog::EntryNotes::Receipt& other) {
    const auto state = targets_.find(other.target());
    return other.target() == target || state == targets_.end() || state->second.removed();
  };
  receipts.erase(std::remove_if(receipts.begin(), receipts.end(), is_obsolete), receipts.end());
  if (receipt != nullptr) *notes.add_receipts() = std::move(kept);
  ObjectFacts facts = entry->ToFacts();
  facts.notes = notes.SerializeAsString();
  StoreEntry(std::move(facts));
  return true;
}

void Shard::NoteRepair(const Acknowledged& done, Generation generation, uint64_t target) {
  const ObjectRecord* const entry = FindGeneration(done.key(), generation);
  if (entry == nullptr) return;
  mlog::EntryNotes notes = NotesOf(*entry);
  auto& receipts = *notes.mutable_receipts();
  const auto receipt =
      absl::c_find_if(receipts, [target](const auto& one) { return one.target() == target; });
  if (receipt == receipts.end() || receipt->damaged()) return;  // the call was repeated
  receipt->set_damaged(done.damaged());
  if (done.counts_repair()) notes.add_repairs(target);
  if (notes.repairs_size() > kNotedRepairsMax) {
    notes.mutable_repairs()->erase(notes.repairs().begin());
  }
  ObjectFacts facts = entry->ToFacts();
  facts.notes = notes.SerializeAsString();
  StoreEntry(std::move(facts));
}

void Shard::AcknowledgeKey(const Acknowledged& done, mlog::TargetState& target,
                           PendingKeysWriter& pending) {
  const std::string& key = done.key();
  if (!done.resend().empty()) {
    if (!Selects(target, key)) return;
    for (const uint64_t generation : done.resend()) {
      if (done.counts_repair() || done.damaged()) {
        NoteRepair(done, Generation(generation), target.target());
      }
      if (!done.damaged()) SetReceipt(key, Generation(generation), target.target(), nullptr);
    }
    return pending.Mark(key, command_unix_ms_, [&](mlog::PendingRecord& record) {
      record.set_lowest_generation(0);
      record.set_first_copy_sequence(record.sequence());  // the copy is not complete up to any time
      FindUndelivered(key, target, record);
    });
  }
  const std::optional<mlog::PendingRecord> before = pending.Find(key);
  if (!before.has_value()) return;
  mlog::PendingRecord record = *before;
  if (!done.begun_upload().empty()) {
    record.set_upload(done.begun_upload());
    return pending.Replace(key, before, record);
  }
  for (const mlog::AcknowledgePending::Delivery& delivery : done.deliveries()) {
    const Generation generation(delivery.generation());
    mlog::EntryNotes::Receipt receipt;
    receipt.set_target(target.target());
    receipt.set_revision(delivery.revision());
    receipt.set_remote_version_id(delivery.remote_version_id());
    receipt.set_skipped(delivery.skipped());
    if (SetReceipt(key, generation, target.target(), &receipt) || delivery.skipped()) continue;
    // It was deleted while it was being sent.
    std::optional<mlog::RemovalRecord> removal = pending.FindRemoval(key, generation);
    if (!removal.has_value() || removal->has_remote_version_id()) continue;
    removal->set_remote_version_id(delivery.remote_version_id());
    pending.PutRemoval(key, generation, *removal);
  }
  for (const uint64_t generation : done.removals()) {
    if (pending.EraseRemoval(key, Generation(generation)))
      record.set_removals(record.removals() - 1);
  }
  if (done.error().empty()) {
    NoteSuccess(done.token(), record);
  } else {
    record.set_failures(std::min(record.failures(), std::numeric_limits<uint32_t>::max() - 1) + 1);
    record.set_error(done.error());
    record.set_retry_unix_ms(command_unix_ms_ + done.retry_after_ms());
  }
  // The entries decide, so that no acknowledgement can make the shard forget one.
  const bool has_entries = FindUndelivered(key, target, record);
  if (!has_entries && record.removals() == 0 && record.deleted_unix_ms() == 0) {
    return pending.Replace(key, before, std::nullopt);
  }
  pending.Replace(key, before, record);
}

mlog::Result Shard::AcknowledgePending(const mlog::AcknowledgePending& op) {
  if (static_cast<size_t>(op.keys_size()) > kPendingKeysMax ||
      !absl::c_all_of(op.keys(), PendingKeys::IsWithinLimits<Acknowledged>)) {
    return Refusal(v1::REASON_INVALID_ARGUMENT, "the acknowledgement is over a limit");
  }
  const auto found = targets_.find(op.target());
  if (found == targets_.end() || found->second.removed()) return {};
  PendingKeysWriter pending(auxiliary_, found->second);
  for (const Acknowledged& done : op.keys()) {
    if (CheckKey(done.key()).ok()) AcknowledgeKey(done, found->second, pending);
  }
  return {};
}

}  // namespace ballast::master
