// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/strings/string_view.h"
#include "common/types/ids.h"
#include "common/types/objects/history.h"
#include "services/master/metadata/database/auxiliary_table.h"
#include "services/master/metadata/objects/object_record.h"
#include "services/master/metadata/results.h"

namespace ballast::master {

// What an entry records about its parts, and its delivery to other stores (docs/design/replication.md#pending-keys).

inline mlog::EntryNotes NotesOf(const ObjectRecord& entry) {
  return AuxiliaryTable::Parse<mlog::EntryNotes>(entry.notes());
}

// The notes of a new entry.
inline std::string NotesWithParts(const std::string& part_digests) {
  mlog::EntryNotes notes;
  notes.set_part_digests(part_digests);
  return notes.SerializeAsString();
}

// Null if there is none.
inline const mlog::EntryNotes::Receipt* FindReceipt(const mlog::EntryNotes& notes,
                                                    uint64_t target) {
  for (const mlog::EntryNotes::Receipt& receipt : notes.receipts()) {
    if (receipt.target() == target) return &receipt;
  }
  return nullptr;
}

// What a target that selects an entry's key still lacks of it.
enum class Undelivered { kNothing, kAttributes, kEntry };

inline Undelivered UndeliveredOf(const ObjectRecord& entry, const mlog::TargetState& target) {
  const mlog::EntryNotes notes = NotesOf(entry);
  const mlog::EntryNotes::Receipt* const receipt = FindReceipt(notes, target.target());
  if (receipt == nullptr) {
    const bool ignored =
        notes.never_sent() || entry.generation().value() <= target.ignored_generation();
    return ignored ? Undelivered::kNothing : Undelivered::kEntry;
  }
  if (receipt->damaged()) return Undelivered::kEntry;
  if (receipt->revision() >= notes.revision()) return Undelivered::kNothing;
  // New tags may match a filter that the old ones did not.
  const bool whole = receipt->skipped() || receipt->revision() < notes.rewritten_revision();
  return whole ? Undelivered::kEntry : Undelivered::kAttributes;
}

// Reads what one shard has pending for one replication target (services/master/FORMATS.md).
//
// Concurrency: none. It refers to the table and the state, which outlive it.
class PendingKeys {
 public:
  // A key without failures is in the first, and a failing one in the other two.
  enum class Queue : char { kFresh = 'q', kFailing = 'f', kRetries = 'r' };
  static constexpr std::array kQueues = {Queue::kFresh, Queue::kFailing, Queue::kRetries};
  static constexpr size_t kKindPrefixBytes = kTargetKindBytes;  // Prefix() and one letter

  // The second byte of each position. Queues of events order their keys in the same way.
  enum class Family : char { kReplication = 't', kEvents = 'n' };

  PendingKeys(const AuxiliaryTable& table, const mlog::TargetState& state,
              Family family = Family::kReplication)
      : table_(table), state_(state), family_(family) {}

  std::optional<mlog::PendingRecord> Find(absl::string_view key) const;
  std::string RecordPosition(absl::string_view key) const;
  // If so, Find does not search the store.
  bool HoldsAllKeys() const { return table_.HoldsAll(RecordPosition(""), state_.keys()); }

  uint64_t CountOf(Queue queue) const;
  // The first time in a queue that is not empty.
  uint64_t FirstOf(Queue queue) const;
  // Calls visit(time, key) in the queue's order, until it returns false. `after`: an entry's time
  // (OrderedBytes) and key, or empty.
  void ForEach(Queue queue, absl::FunctionRef<bool(uint64_t, absl::string_view)> visit,
               absl::string_view after = "") const;
  // A queue's entries are at this, followed by their time and their key.
  std::string QueuePrefix(Queue queue) const;

  // Oldest first, until `visit` returns false.
  void ForEachRemoval(absl::string_view key,
                      absl::FunctionRef<bool(Generation, const mlog::RemovalRecord&)> visit) const;

  // For one key of an acknowledgement, as requested or as logged.
  template <typename Acknowledged>
  static bool IsWithinLimits(const Acknowledged& done) {
    const int count = std::max({done.deliveries_size(), done.removals_size(), done.resend_size()});
    return static_cast<size_t>(count) <= kPendingEntriesMax &&
           done.error().size() <= kPendingErrorBytesMax &&
           done.begun_upload().size() <= kRemoteVersionIdBytesMax &&
           std::all_of(done.deliveries().begin(), done.deliveries().end(),
                       [](const auto& delivery) {
                         return delivery.remote_version_id().size() <= kRemoteVersionIdBytesMax;
                       });
  }
  // Whether an image may have this auxiliary record.
  static bool IsValidRecord(absl::string_view position, absl::string_view value,
                            Family family = Family::kReplication);

  // Of all records of the target.
  std::string Prefix() const;

 protected:
  std::string RemovalPrefix(absl::string_view key) const;

 private:
  const AuxiliaryTable& table_;
  const mlog::TargetState& state_;
  const Family family_;
};

// Changes them, and keeps the state's counters and times exact.
class PendingKeysWriter : public PendingKeys {
 public:
  PendingKeysWriter(AuxiliaryTable& table, mlog::TargetState& state,
                    Family family = Family::kReplication)
      : PendingKeys(table, state, family), table_(table), state_(state) {}
  // Finds the first entries of the queues that have lost some.
  ~PendingKeysWriter();
  PendingKeysWriter(const PendingKeysWriter&) = delete;
  PendingKeysWriter& operator=(const PendingKeysWriter&) = delete;

  // Records a change of the key at this time, and lets `change` describe it.
  void Mark(absl::string_view key, uint64_t unix_ms,
            absl::FunctionRef<void(mlog::PendingRecord&)> change);
  // Replaces the key's record, which is `before`. Either may be absent.
  void Replace(absl::string_view key, const std::optional<mlog::PendingRecord>& before,
               const std::optional<mlog::PendingRecord>& after);

  // The caller keeps PendingRecord.removals in step with these.
  void PutRemoval(absl::string_view key, Generation generation, const mlog::RemovalRecord& removal);
  std::optional<mlog::RemovalRecord> FindRemoval(absl::string_view key,
                                                 Generation generation) const;
  bool EraseRemoval(absl::string_view key, Generation generation);

  // For a removed target: erases up to `count` records, whatever the counters say. True if none is left.
  bool EraseSome(size_t count);
  // Rebuilds the queues and the counters after the table has lost records.
  void Reconcile(uint64_t unix_ms);

 private:
  // The record's time in a queue; absent if it is not in it.
  static std::optional<uint64_t> TimeIn(Queue queue,
                                        const std::optional<mlog::PendingRecord>& record);
  void SetFirst(Queue queue, uint64_t unix_ms);
  // `change` is 1 or -1.
  void Count(const mlog::PendingRecord& record, int change);

  AuxiliaryTable& table_;
  mlog::TargetState& state_;
  bool dequeued_ = false;
};

// Reads one queue of StoredEvents. It refers to the table and the state, which outlive it.
class StoredEventQueue : public PendingKeys {
 public:
  StoredEventQueue(const AuxiliaryTable& table, const mlog::EventQueueState& state)
      : PendingKeys(table, state.keys(), Family::kEvents), table_(table) {}

  // Requires: it has events.
  uint64_t OldestUnixMs() const;
  std::optional<mlog::QueuedEvent> FindEvent(uint64_t sequence) const;
  // The sequences of the key's oldest events. `record` is the key's.
  std::vector<uint64_t> SequencesOf(absl::string_view key, const mlog::PendingRecord& record,
                                    size_t count_max) const;

  // An event is at this, followed by its sequence.
  std::string EventPrefix() const { return Prefix() + "s"; }
  // Its entry in the index by key is at this, followed by IndexSuffix.
  std::string IndexPrefix() const { return Prefix() + "x"; }
  static std::string IndexSuffix(absl::string_view key, uint64_t sequence);

 private:
  const AuxiliaryTable& table_;
};

// The undelivered events of one shard (services/master/FORMATS.md). They are in the
// shard's auxiliary table, which the methods take; memory holds only counters. The keys of a queue take turns, and
// those whose oldest event has failed wait apart from the others.
//
// Invariant: a target has at most one queue that is not discarded. Concurrency: none. All changes are part of what
// the log means.
class StoredEvents {
 public:
  static constexpr size_t kStepRecords = 256;  // of a MaintainEvents
  using States = std::map<uint64_t, mlog::EventQueueState>;

  // By number, with discarded queues that still have records.
  const States& states() const { return states_; }
  // Null if the target has neither events nor losses.
  const mlog::EventQueueState* Find(absl::string_view target) const;
  bool HasDiscarded() const;

  // Requires: its target has no event with this sequence.
  void Add(AuxiliaryTable& table, const mlog::QueuedEvent& event);
  // Counts the event as lost instead.
  void Drop(const mlog::QueuedEvent& event);
  // Retries are scheduled from `clock_ms`, on the shard's lock clock. Discarding takes constant time.
  void Acknowledge(AuxiliaryTable& table, const mlog::AcknowledgeEvents& op, uint64_t clock_ms);
  // Erases up to kStepRecords of one discarded queue.
  void EraseDiscarded(AuxiliaryTable& table);
  // Rebuilds the queues that have lost records, and counts missing events as dropped. Ends the life of cached records.
  void Reconcile(AuxiliaryTable& table, uint64_t unix_ms);

  // False if the state is invalid or out of order.
  bool Import(const mlog::EventQueueState& state);
  // Whether an image may have this auxiliary record.
  static bool IsValidRecord(absl::string_view position, absl::string_view value);
  // The number of records that a queue has below each of its prefixes, unless it is discarded.
  static std::map<std::string, uint64_t> ExpectedCounts(const mlog::EventQueueState& state);

 private:
  mlog::EventQueueState& FindOrAdd(const std::string& target);

  States states_;
};

}  // namespace ballast::master
