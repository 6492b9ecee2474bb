// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "absl/strings/string_view.h"
#include "services/master/metadata/database/auxiliary_table.h"
#include "services/master/metadata/events/pending_keys.h"
#include "services/master/metadata/results.h"

namespace ballast::master {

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
