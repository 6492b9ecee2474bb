// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "common/types/feature_level.h"
#include "common/types/ids.h"
#include "services/master/metadata/chunks/doomed_list.h"
#include "services/master/metadata/database/auxiliary_table.h"
#include "services/master/metadata/objects/object_record.h"
#include "services/master/metadata/results.h"

namespace ballast::master {

// How much time has passed while a shard's lock clock stood still. Only the time between two trusted readings of the wall
// clock counts, and only for what existed before it. Replicated; no concurrency.
//
// Downtime is added to each item's age, and not to the clock. The wall clock becomes trusted only
// some time after a start, and a jump would then also end what has begun since that start.
class ClockPeriods {
 public:
  // Both are part of what the log means.
  static constexpr size_t kPeriodsMax = 32;
  static constexpr int64_t kToleranceMs = 60'000;

  const std::vector<mlog::ClockPeriod>& periods() const { return periods_; }

  // False if applying it would change nothing.
  bool IsNews(const mlog::ObserveClock& reading) const;
  void Apply(const mlog::ObserveClock& reading, uint64_t retained_until_clock_ms);

  // The downtime that counts for something that happened at this time of the lock clock.
  uint64_t DowntimeSince(uint64_t clock_ms) const;
  // What a confirmation would add to it.
  uint64_t UncountedSince(uint64_t clock_ms) const;
  // Everything before the returned time of the lock clock has at least this age at `clock_ms`.
  uint64_t FirstYoungerThan(uint64_t age_ms, uint64_t clock_ms) const;
  // The lock clock plus the downtime that counts for the retention of this version.
  uint64_t ClockFor(const VersionLock& lock, uint64_t generation, uint64_t clock_ms) const;

  // --- image ---
  void Export(mlog::ShardHeader& header) const;
  // False if it breaks a rule.
  bool Import(const mlog::ShardHeader& header);

 private:
  size_t IndexAt(uint64_t clock_ms) const;
  // The number of periods if none is trusted.
  size_t LastTrusted() const;
  // Requires: a trusted period.
  int64_t TrustedOffset() const;
  uint64_t DowntimeAfter(size_t index) const;
  void BeginPeriod(const mlog::ObserveClock& reading, uint64_t retained_until_clock_ms);
  void TrustAll();
  void MergeTwo();

  std::vector<mlog::ClockPeriod> periods_;
};

// When an entry was removed.
struct RemovalTime {
  uint64_t unix_ms = 0;
  uint64_t clock_ms = 0;  // the shard's lock clock
};

// The bucket that has a name, or a deleted one that had it.
struct UndoOwner {
  absl::string_view bucket;
  uint64_t deleted_revision = 0;  // that removed its rules; 0: it is not deleted

  // "BUCKET" or "BUCKET/REVISION", as in GetHistoryRequest. Any other text counts as a bucket.
  static UndoOwner Parse(absl::string_view text);
};

// The removed entries of one shard that can be restored. Their records are in
// the shard's auxiliary table, which the methods take, and their chunks stay in the doomed list.
//
// The window runs on the lock clock plus trusted downtime, so a wrong wall clock cannot end it.
//
// Each record belongs to the state of one period of its bucket's name. The deletion of a bucket ends the period,
// so that the window of a later bucket does not apply to it. Retained records have periods of their own.
//
// Concurrency: none.
class DeletedEntries {
 public:
  using States = std::map<std::string, mlog::UndoState, std::less<>>;  // by StateId

  // Both are part of what the log means.
  static constexpr size_t kExpiredMax = 256;
  static constexpr size_t kDefaultBucketsMax =
      4096;  // beyond it, only buckets with a window keep entries

  // Records are at this, followed by the entry's VersionPosition.
  static constexpr absl::string_view kRecordPrefix = "/d";
  // And their order by age at this, followed by the StateId and a slash.
  static constexpr absl::string_view kAgePrefix = "/e";
  // The bucket, followed by a zero byte and the period unless that is 0.
  static std::string StateId(absl::string_view bucket, uint64_t period);
  // The bucket whose states count a key's records; kUnbucketed if the key can be in none.
  static absl::string_view NameOf(absl::string_view key);
  // DATA_LOSS if it is malformed.
  static absl::StatusOr<ObjectRecord> EntryOf(absl::string_view key,
                                              const mlog::DeletedRecord& record);

  const States& states() const { return states_; }
  // Of every bucket that has had the name.
  std::vector<const mlog::UndoState*> StatesOfName(absl::string_view bucket) const;
  // None if the owner has had no removal within its window, and several if it is a restored bucket.
  std::vector<const mlog::UndoState*> StatesOf(UndoOwner owner) const;
  // Of any bucket that has had the name.
  bool HasRecords(absl::string_view bucket) const;
  // Without retained records, which never give way.
  uint64_t stored_bytes() const { return stored_bytes_; }

  std::optional<mlog::DeletedRecord> Find(const AuxiliaryTable& table, absl::string_view key,
                                          Generation generation) const;

  // `window_ms` is the bucket's own. False if the entry could not be kept; it then counts as lost.
  bool Add(AuxiliaryTable& table, const ObjectRecord& entry, uint32_t cause, RemovalTime time,
           std::optional<uint64_t> window_ms);
  // Notes a removal that has no record.
  void AddLost(absl::string_view bucket, RemovalTime time, std::optional<uint64_t> window_ms);
  void SetWindow(absl::string_view bucket, std::optional<uint64_t> window_ms);
  // The entries of the bucket that has the name become those of a deleted one. It can be repeated.
  void Detach(absl::string_view bucket, uint64_t revision);
  // The reverse. They get the window of the bucket that has the name.
  void Attach(UndoOwner deleted, std::optional<uint64_t> window_ms);
  // These two do nothing if there is no such record.
  void MarkRestored(AuxiliaryTable& table, absl::string_view key, Generation generation,
                    Generation restored);
  void Drop(AuxiliaryTable& table, absl::string_view key, Generation generation);

  // For how much longer the bucket's window holds the record; 0 if it does not.
  uint64_t RemainingMs(const AuxiliaryTable& table, absl::string_view key, Generation generation,
                       uint64_t clock_ms, uint64_t default_window_ms,
                       const ClockPeriods& periods = {}) const;

  // Whether Expire has had work for a tenth of some window, or for `delay_ms` if that is less.
  bool HasDue(uint64_t clock_ms, uint64_t default_window_ms, uint64_t delay_ms,
              const ClockPeriods& periods = {}) const;
  // Calls `dropped` with the key, the generation and the window of each record that it drops.
  void Expire(AuxiliaryTable& table, const mlog::ExpireDeleted& op, uint64_t clock_ms,
              absl::FunctionRef<void(absl::string_view, Generation, uint64_t)> dropped,
              const ClockPeriods& periods = {});

  // Rebuilds the counters and the order of expiry after the table has lost records at this time.
  void Reconcile(AuxiliaryTable& table, RemovalTime time);

  // --- image ---
  static bool IsValidRecord(absl::string_view position, absl::string_view value);
  // False if it breaks a rule or comes out of order.
  bool Import(const mlog::UndoState& state);

 private:
  // The newest one of the bucket that has the name. Null if there are too many.
  mlog::UndoState* StateFor(absl::string_view bucket, RemovalTime time,
                            std::optional<uint64_t> window_ms, bool retained);
  mlog::UndoState& StateOf(absl::string_view key, const mlog::DeletedRecord& record);
  // `change` is 1 or -1.
  // `object` is that of the record.
  void Count(absl::string_view key, const mlog::DeletedRecord& record, const mlog::Object& object,
             int change);

  States states_;
  uint64_t stored_bytes_ = 0;  // the sum over the states that are not retained
};

// What a shortage of space may take: the default undo window, but not one that a bucket was given.

inline constexpr FeatureLevel kKeptWindowsLevel = 14;

// Also true while a bucket's own window holds an entry that is due within the grace period.
// EndDefaultWindows finds that out.
inline bool GivesWay(const DoomedEntry& entry) {
  return !entry.retained() && entry.undo != mlog::Doomed::UNDO_WINDOW;
}

// The part of stored_bytes() that is in the default window.
uint64_t RecordBytesThatGiveWay(const DeletedEntries& deleted);
// The size of the objects in other windows.
uint64_t ObjectBytesThatStay(const DeletedEntries& deleted);

// As DoomedList::DueBy without `keeps_windows`, for the entries that give way. One for which
// `own_window_ms` is not 0 is due after that time instead, and no longer gives way.
void EndDefaultWindows(DoomedList& doomed, uint64_t now_ms, uint64_t until_ms,
                       absl::FunctionRef<uint64_t(const DoomedEntry&)> own_window_ms);

}  // namespace ballast::master
