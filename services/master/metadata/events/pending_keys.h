// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>

#include "absl/functional/function_ref.h"
#include "absl/strings/string_view.h"
#include "common/types/ids.h"
#include "common/types/objects/history.h"
#include "services/master/metadata/database/auxiliary_table.h"
#include "services/master/metadata/results.h"

namespace ballast::master {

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

}  // namespace ballast::master
