// SPDX-License-Identifier: Apache-2.0
#include <algorithm>
#include <cstdint>
#include <limits>
#include <optional>
#include <string>
#include <utility>

#include "absl/algorithm/container.h"
#include "common/types/history.h"
#include "services/master/metadata/entry_notes.h"
#include "services/master/metadata/pending_keys.h"
#include "services/master/metadata/shard.h"

// Recording what other stores have got (docs/internals/protocols/replication.md).

namespace ballast::master {
namespace {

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
  const ObjectRecord* entry = objects_.Find(key);
  if (entry == nullptr || entry->generation() != generation)
    entry = versions_.Find(key, generation);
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
  const ObjectRecord* entry = objects_.Find(done.key());
  if (entry == nullptr || entry->generation() != generation)
    entry = versions_.Find(done.key(), generation);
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
