// SPDX-License-Identifier: Apache-2.0
#include "services/master/metadata/history/deleted_entries.h"

#include <algorithm>
#include <cstdlib>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "common/types/limits.h"
#include "common/types/objects/buckets.h"
#include "common/types/objects/history.h"
#include "common/types/objects/key.h"
#include "protos/history.pb.h"
#include "services/master/metadata/objects/object_record.h"

namespace ballast::master {
namespace {

constexpr size_t kAgeSuffixBytes = 16;

std::string RecordPosition(absl::string_view key, Generation generation) {
  return absl::StrCat(DeletedEntries::kRecordPrefix, VersionPosition(key, generation));
}

std::string AgePrefix(absl::string_view state_id) {
  return absl::StrCat(DeletedEntries::kAgePrefix, state_id, "/");
}

std::string AgePosition(absl::string_view key, const mlog::DeletedRecord& record,
                        Generation generation) {
  return absl::StrCat(
      AgePrefix(DeletedEntries::StateId(DeletedEntries::NameOf(key), record.period())),
      OrderedBytes(record.removed_clock_ms()), OrderedBytes(generation.value()));
}

template <typename States, typename Visit>
void ForEachPeriod(States& states, absl::string_view bucket, Visit visit) {
  for (auto it = states.lower_bound(bucket); it != states.end() && it->second.bucket() == bucket;
       ++it) {
    visit(it->second);
  }
}

void AssignWindow(mlog::UndoState& state, std::optional<uint64_t> window_ms) {
  state.clear_window_ms();
  if (window_ms.has_value()) state.set_window_ms(*window_ms);
}

uint64_t WindowOf(const mlog::UndoState& state, uint64_t default_window_ms) {
  return state.has_window_ms() ? state.window_ms() : default_window_ms;
}

void NoteLost(mlog::UndoState& state, uint64_t unix_ms) {
  state.set_lost_until_unix_ms(std::max(state.lost_until_unix_ms(), unix_ms));
}

bool HasEndedRecords(const mlog::UndoState& state) {
  return state.records() > 0 && state.oldest_clock_ms() < state.ended_clock_ms();
}

void EndRecords(const mlog::ExpireDeleted& op, uint64_t clock_ms, const ClockPeriods& periods,
                mlog::UndoState& state) {
  if (!state.retained()) {
    if (op.all()) state.set_ended_clock_ms(clock_ms + 1);
  } else if (op.has_retained_age_ms() &&
             (op.retained_bucket().empty() || op.retained_bucket() == state.bucket())) {
    state.set_ended_clock_ms(
        std::max(state.ended_clock_ms(), periods.FirstYoungerThan(op.retained_age_ms(), clock_ms)));
  }
}

bool IsValidClockOffset(int64_t offset_ms) {
  constexpr auto kEnd = static_cast<int64_t>(kUnixMsEnd);
  return offset_ms > -kEnd && offset_ms < kEnd;
}

// An offset is logged only when it has changed by the tolerance, so that much is uncertain.
uint64_t TimeBetweenOffsets(int64_t earlier_ms, int64_t later_ms) {
  return std::max<int64_t>(later_ms - earlier_ms - ClockPeriods::kToleranceMs, 0);
}

}  // namespace

UndoOwner UndoOwner::Parse(absl::string_view text) {
  const size_t slash = text.find('/');
  uint64_t revision = 0;
  if (slash == absl::string_view::npos || !absl::SimpleAtoi(text.substr(slash + 1), &revision) ||
      revision == 0) {
    return {text};
  }
  return {text.substr(0, slash), revision};
}

std::string DeletedEntries::StateId(absl::string_view bucket, uint64_t period) {
  return period == 0 ? std::string(bucket)
                     : absl::StrCat(bucket, absl::string_view("\0", 1), period);
}

absl::string_view DeletedEntries::NameOf(absl::string_view key) {
  const absl::string_view bucket = BucketOfKey(key);
  return bucket.empty() || bucket.size() > kBucketNameBytesMax ? kUnbucketed : bucket;
}

absl::StatusOr<ObjectRecord> DeletedEntries::EntryOf(absl::string_view key,
                                                     const mlog::DeletedRecord& record) {
  return ObjectCodec().Decode(key, /*in_history=*/false,
                              /*is_listing=*/record.restored_generation() != 0, record.object());
}

std::vector<const mlog::UndoState*> DeletedEntries::StatesOfName(absl::string_view bucket) const {
  std::vector<const mlog::UndoState*> found;
  ForEachPeriod(states_, bucket, [&](const mlog::UndoState& state) { found.push_back(&state); });
  return found;
}

std::vector<const mlog::UndoState*> DeletedEntries::StatesOf(UndoOwner owner) const {
  std::vector<const mlog::UndoState*> found = StatesOfName(owner.bucket);
  std::erase_if(found, [&](const mlog::UndoState* state) {
    return state->deleted_revision() != owner.deleted_revision;
  });
  return found;
}

bool DeletedEntries::HasRecords(absl::string_view bucket) const {
  uint64_t records = 0;
  ForEachPeriod(states_, bucket, [&](const mlog::UndoState& state) { records += state.records(); });
  return records > 0;
}

std::optional<mlog::DeletedRecord> DeletedEntries::Find(const AuxiliaryTable& table,
                                                        absl::string_view key,
                                                        Generation generation) const {
  if (!HasRecords(NameOf(key))) return std::nullopt;
  return table.Find<mlog::DeletedRecord>(RecordPosition(key, generation));
}

mlog::UndoState* DeletedEntries::StateFor(absl::string_view bucket, RemovalTime time,
                                          std::optional<uint64_t> window_ms, bool retained) {
  mlog::UndoState* state = nullptr;
  uint64_t next_period = 0;
  ForEachPeriod(states_, bucket, [&](mlog::UndoState& one) {
    next_period = std::max(next_period, one.period() + 1);
    if (one.retained() != retained) return;
    if (one.deleted_revision() == 0 && (state == nullptr || one.period() > state->period()))
      state = &one;
  });
  if (state == nullptr) {
    if (!retained && !window_ms.has_value() && states_.size() >= kDefaultBucketsMax) {
      NoteLost(states_[""], time.unix_ms);
      return nullptr;
    }
    state = &states_[StateId(bucket, next_period)];
    state->set_bucket(std::string(bucket));
    state->set_period(next_period);
    state->set_retained(retained);
  }
  if (state->records() == 0 || time.clock_ms < state->oldest_clock_ms()) {
    state->set_oldest_clock_ms(time.clock_ms);
  }
  AssignWindow(*state, window_ms);
  return state;
}

mlog::UndoState& DeletedEntries::StateOf(absl::string_view key, const mlog::DeletedRecord& record) {
  return states_.at(StateId(NameOf(key), record.period()));
}

void DeletedEntries::SetWindow(absl::string_view bucket, std::optional<uint64_t> window_ms) {
  ForEachPeriod(states_, bucket, [&](mlog::UndoState& state) {
    if (state.deleted_revision() == 0) AssignWindow(state, window_ms);
  });
}

void DeletedEntries::Detach(absl::string_view bucket, uint64_t revision) {
  bool is_late = false;
  ForEachPeriod(states_, bucket, [&](const mlog::UndoState& state) {
    is_late |= state.deleted_revision() >= revision;
  });
  if (is_late) return;
  ForEachPeriod(states_, bucket, [&](mlog::UndoState& state) {
    if (state.deleted_revision() == 0) state.set_deleted_revision(revision);
  });
}

void DeletedEntries::Attach(UndoOwner deleted, std::optional<uint64_t> window_ms) {
  ForEachPeriod(states_, deleted.bucket, [&](mlog::UndoState& state) {
    if (state.deleted_revision() == deleted.deleted_revision) state.clear_deleted_revision();
  });
  SetWindow(deleted.bucket, window_ms);
}

void DeletedEntries::Count(absl::string_view key, const mlog::DeletedRecord& record,
                           const mlog::Object& object, int change) {
  mlog::UndoState& state = StateOf(key, record);
  const uint64_t stored = 2 * key.size() + record.object().size();
  state.set_records(state.records() + change);
  state.set_stored_bytes(state.stored_bytes() + stored * change);
  if (!state.retained()) stored_bytes_ += stored * change;
  if (object.is_delete_marker() || record.restored_generation() != 0) return;
  state.set_restorable(state.restorable() + change);
  state.set_bytes(state.bytes() + object.size_bytes() * change);
}

bool DeletedEntries::Add(AuxiliaryTable& table, const ObjectRecord& entry, uint32_t cause,
                         RemovalTime time, std::optional<uint64_t> window_ms) {
  const mlog::UndoState* const state =
      StateFor(NameOf(entry.key()), time, window_ms, cause == v1::DeletedEntry::CAUSE_RETAINED);
  if (state == nullptr) return false;
  mlog::Object object;
  ExportObject(entry, object);
  object.clear_key();
  object.clear_chunks();
  mlog::DeletedRecord record;
  record.set_object(object.SerializeAsString());
  record.set_removed_unix_ms(time.unix_ms);
  record.set_removed_clock_ms(time.clock_ms);
  record.set_cause(cause);
  record.set_period(state->period());
  Count(entry.key(), record, object, 1);
  table.Insert(RecordPosition(entry.key(), entry.generation()), record.SerializeAsString());
  table.Insert(AgePosition(entry.key(), record, entry.generation()), entry.key());
  return true;
}

void DeletedEntries::AddLost(absl::string_view bucket, RemovalTime time,
                             std::optional<uint64_t> window_ms) {
  if (mlog::UndoState* const state = StateFor(bucket, time, window_ms, /*retained=*/false)) {
    NoteLost(*state, time.unix_ms);
    state->set_lost_clock_ms(std::max(state->lost_clock_ms(), time.clock_ms));
  }
}

void DeletedEntries::MarkRestored(AuxiliaryTable& table, absl::string_view key,
                                  Generation generation, Generation restored) {
  std::optional<mlog::DeletedRecord> record = Find(table, key, generation);
  if (!record.has_value()) return;
  auto object = AuxiliaryTable::Parse<mlog::Object>(record->object());
  Count(key, *record, object, -1);
  object.clear_inline_data();
  record->set_object(object.SerializeAsString());
  record->set_restored_generation(restored.value());
  Count(key, *record, object, 1);
  table.Put(RecordPosition(key, generation), record->SerializeAsString());
}

void DeletedEntries::Drop(AuxiliaryTable& table, absl::string_view key, Generation generation) {
  const std::optional<mlog::DeletedRecord> record = Find(table, key, generation);
  if (!record.has_value()) return;
  Count(key, *record, AuxiliaryTable::Parse<mlog::Object>(record->object()), -1);
  table.Erase(RecordPosition(key, generation));
  table.Erase(AgePosition(key, *record, generation));
  mlog::UndoState& state = StateOf(key, *record);
  NoteLost(state, record->removed_unix_ms());
  state.set_lost_clock_ms(std::max(state.lost_clock_ms(), record->removed_clock_ms()));
}

uint64_t DeletedEntries::RemainingMs(const AuxiliaryTable& table, absl::string_view key,
                                     Generation generation, uint64_t clock_ms,
                                     uint64_t default_window_ms,
                                     const ClockPeriods& periods) const {
  const std::optional<mlog::DeletedRecord> record = Find(table, key, generation);
  if (!record.has_value()) return 0;
  const mlog::UndoState& state = states_.at(StateId(NameOf(key), record->period()));
  if (record->removed_clock_ms() < state.ended_clock_ms()) return 0;
  const uint64_t end_ms = record->removed_clock_ms() + WindowOf(state, default_window_ms);
  return end_ms - std::min(end_ms, clock_ms + periods.DowntimeSince(record->removed_clock_ms()));
}

bool DeletedEntries::HasDue(uint64_t clock_ms, uint64_t default_window_ms, uint64_t delay_ms,
                            const ClockPeriods& periods) const {
  return std::any_of(states_.begin(), states_.end(), [&](const auto& one) {
    const mlog::UndoState& state = one.second;
    if (state.retained() && state.records() > 0) return HasEndedRecords(state);
    const uint64_t window_ms = WindowOf(state, default_window_ms);
    const uint64_t since_ms = state.records() > 0 ? state.oldest_clock_ms() : state.lost_clock_ms();
    const uint64_t wait_ms = state.records() > 0 ? std::min(delay_ms, window_ms / 10) : delay_ms;
    return !one.first.empty() &&
           (HasEndedRecords(state) ||
            since_ms + window_ms + wait_ms <= clock_ms + periods.DowntimeSince(since_ms));
  });
}

void DeletedEntries::Expire(
    AuxiliaryTable& table, const mlog::ExpireDeleted& op, uint64_t clock_ms,
    absl::FunctionRef<void(absl::string_view, Generation, uint64_t)> dropped,
    const ClockPeriods& periods) {
  size_t left = kExpiredMax;
  for (auto it = states_.upper_bound(""); it != states_.end();) {
    mlog::UndoState& state = it->second;
    EndRecords(op, clock_ms, periods, state);
    const uint64_t window_ms = WindowOf(state, op.default_window_ms());
    const auto is_due = [&](uint64_t removed_ms) {
      return removed_ms < state.ended_clock_ms() ||
             (!state.retained() &&
              removed_ms + window_ms <= clock_ms + periods.DowntimeSince(removed_ms));
    };
    std::vector<std::pair<std::string, Generation>> due;
    if (left > 0 && state.records() > 0 && is_due(state.oldest_clock_ms())) {
      const std::string prefix = AgePrefix(it->first);
      table.Scan(prefix, prefix + OrderedBytes(state.oldest_clock_ms()),
                 [&](absl::string_view position, absl::string_view key) {
                   position.remove_prefix(prefix.size());
                   state.set_oldest_clock_ms(ReadOrdered(position));
                   if (due.size() == left || !is_due(state.oldest_clock_ms())) return false;
                   due.emplace_back(key, Generation(ReadOrdered(position.substr(8))));
                   return true;
                 });
    }
    left -= due.size();
    for (const auto& [key, generation] : due) {
      Drop(table, key, generation);
      dropped(key, generation, state.retained() ? 0 : window_ms);
    }
    // What was lost early is remembered until it has left the window.
    if (state.records() > 0 || state.lost_clock_ms() + window_ms >
                                   clock_ms + periods.DowntimeSince(state.lost_clock_ms())) {
      ++it;
      continue;
    }
    if (!state.has_window_ms()) NoteLost(states_[""], state.lost_until_unix_ms());
    it = states_.erase(it);
  }
}

void DeletedEntries::Reconcile(AuxiliaryTable& table, RemovalTime time) {
  const States before = states_;
  stored_bytes_ = 0;
  for (auto& [id, state] : states_) {
    state.clear_records();
    state.clear_stored_bytes();
    state.clear_restorable();
    state.clear_bytes();
  }
  table.EraseAll(kAgePrefix);
  table.Rewrite(kRecordPrefix, [&](absl::string_view position, absl::string_view value) {
    const absl::string_view key = KeyOfVersionPosition(position.substr(kRecordPrefix.size()));
    const auto record = AuxiliaryTable::Parse<mlog::DeletedRecord>(value);
    const auto object = AuxiliaryTable::Parse<mlog::Object>(record.object());
    Count(key, record, object, 1);
    table.Insert(AgePosition(key, record, Generation(object.generation())), key);
    mlog::UndoState& state = StateOf(key, record);
    state.set_oldest_clock_ms(std::min(state.oldest_clock_ms(), record.removed_clock_ms()));
  });
  for (auto& [id, state] : states_) {
    if (state.records() == before.at(id).records()) continue;
    NoteLost(state, time.unix_ms);
    state.set_lost_clock_ms(std::max(state.lost_clock_ms(), time.clock_ms));
  }
}

bool DeletedEntries::IsValidRecord(absl::string_view position, absl::string_view value) {
  if (absl::StartsWith(position, kAgePrefix)) {
    const size_t slash = position.find('/', 1);
    const absl::string_view id = position.substr(0, slash).substr(kAgePrefix.size());
    return slash != absl::string_view::npos && position.size() == slash + 1 + kAgeSuffixBytes &&
           ValidateKey(value).ok() && id.substr(0, id.find('\0')) == NameOf(value);
  }
  mlog::DeletedRecord record;
  if (!absl::ConsumePrefix(&position, kRecordPrefix) ||
      position.size() <= VersionPosition("", Generation()).size() ||
      !record.ParseFromArray(value.data(), static_cast<int>(value.size()))) {
    return false;
  }
  const absl::string_view key = KeyOfVersionPosition(position);
  return ValidateKey(key).ok() && EntryOf(key, record).ok();
}

bool DeletedEntries::Import(const mlog::UndoState& state) {
  std::string id = StateId(state.bucket(), state.period());
  if ((!states_.empty() && id <= states_.rbegin()->first) ||
      absl::StrContains(state.bucket(), '\0') || state.bucket().size() > kBucketNameBytesMax ||
      state.window_ms() > kUndoWindowMsMax || state.restorable() > state.records() ||
      (state.bucket().empty() && (state.records() > 0 || state.period() > 0))) {
    return false;
  }
  states_.emplace(std::move(id), state);
  if (!state.retained()) stored_bytes_ += state.stored_bytes();
  return true;
}

uint64_t RecordBytesThatGiveWay(const DeletedEntries& deleted) {
  uint64_t bytes = 0;
  for (const auto& [id, state] : deleted.states()) {
    if (!state.retained() && !state.has_window_ms()) bytes += state.stored_bytes();
  }
  return bytes;
}

uint64_t ObjectBytesThatStay(const DeletedEntries& deleted) {
  uint64_t bytes = 0;
  for (const auto& [id, state] : deleted.states()) {
    if (!state.retained() && state.has_window_ms()) bytes += state.bytes();
  }
  return bytes;
}

void EndDefaultWindows(DoomedList& doomed, uint64_t now_ms, uint64_t until_ms,
                       absl::FunctionRef<uint64_t(const DoomedEntry&)> own_window_ms) {
  doomed.DueBy(now_ms, /*keeps_windows=*/true, until_ms);
  std::vector<Generation> due;
  for (auto it = doomed.entries().lower_bound({now_ms, Generation()});
       it != doomed.entries().end() && it->second.due_ms == now_ms; ++it) {
    if (it->second.restorable() && it->second.undo == mlog::Doomed::UNDO_GRACE)
      due.push_back(it->second.generation);
  }
  for (const Generation generation : due) {
    const uint64_t held_ms = own_window_ms(*doomed.Find(generation));
    doomed.Reschedule(generation, now_ms + held_ms,
                      held_ms > 0 ? mlog::Doomed::UNDO_WINDOW : mlog::Doomed::UNDO_ENDED);
  }
}

bool ClockPeriods::IsNews(const mlog::ObserveClock& reading) const {
  if (reading.old_copy()) return LastTrusted() != periods_.size();
  if (!IsValidClockOffset(reading.offset_ms())) return false;
  if (periods_.empty() || reading.confirmed()) return true;
  const mlog::ClockPeriod& last = periods_.back();
  if (std::abs(reading.offset_ms() - last.offset_ms()) > kToleranceMs) return true;
  // A clock without a battery continues where it stopped, so agreement proves nothing.
  return last.trusted() ? reading.resumed() && !reading.synchronized() : reading.synchronized();
}

void ClockPeriods::Apply(const mlog::ObserveClock& reading, uint64_t retained_until_clock_ms) {
  if (!IsNews(reading)) return;
  if (reading.old_copy()) {
    for (mlog::ClockPeriod& period : periods_) period.set_trusted(false);
    return;
  }
  if (periods_.empty()) {
    periods_.emplace_back().set_offset_ms(reading.offset_ms());
    // Nothing is known about the dates of earlier versions.
    if (retained_until_clock_ms != 0) BeginPeriod(reading, retained_until_clock_ms);
  } else if (reading.resumed()) {
    BeginPeriod(reading, retained_until_clock_ms);
  } else {
    mlog::ClockPeriod& last = periods_.back();
    const int64_t step_ms = reading.offset_ms() - last.offset_ms();
    if (last.trusted() && std::abs(step_ms) > kToleranceMs) {
      last.set_trusted(false);  // it has been wrong for an unknown time, or is now
      BeginPeriod(reading, retained_until_clock_ms);
    } else if (step_ms > kToleranceMs) {
      last.set_early_dates(true);
    }
  }
  periods_.back().set_offset_ms(reading.offset_ms());
  periods_.back().set_trusted(reading.synchronized());
  if (reading.confirmed()) TrustAll();
  if (periods_.size() > kPeriodsMax) MergeTwo();
}

// Nobody can confirm a clock that is known to have been behind: true offsets only grow.
void ClockPeriods::TrustAll() {
  int64_t least_ms = periods_.front().offset_ms();
  for (mlog::ClockPeriod& period : periods_) {
    least_ms = std::min(least_ms, periods_.back().offset_ms());
    if (!period.trusted() && period.offset_ms() < least_ms - kToleranceMs) {
      period.set_offset_ms(least_ms);
      period.set_early_dates(true);
    }
    period.set_trusted(true);
    if (period.offset_ms() <= periods_.back().offset_ms()) least_ms = period.offset_ms();
  }
}

void ClockPeriods::BeginPeriod(const mlog::ObserveClock& reading,
                               uint64_t retained_until_clock_ms) {
  mlog::ClockPeriod& last = periods_.back();
  last.set_end_clock_ms(reading.previous_clock_ms());
  last.set_end_generation(reading.previous_generation());
  last.set_retained_until_clock_ms(retained_until_clock_ms);
  periods_.emplace_back();
}

// A period joins the next one, which makes its contents younger. The one is chosen for which this
// is the smallest share of their age.
void ClockPeriods::MergeTwo() {
  const auto apart = [this](size_t a, size_t b) {
    return std::abs(periods_[a].offset_ms() - periods_[b].offset_ms()) + kToleranceMs;
  };
  const size_t last_trusted = LastTrusted();
  size_t best = 1;
  int64_t best_ratio = -1;
  for (size_t i = 1; i + 2 < periods_.size(); ++i) {
    const int64_t ratio = 1000 * apart(i, periods_.size() - 1) / apart(i - 1, i + 1);
    if (i == last_trusted || ratio <= best_ratio) continue;
    best = i;
    best_ratio = ratio;
  }
  if (periods_[best].early_dates() ||
      periods_[best].offset_ms() < periods_[best - 1].offset_ms() - kToleranceMs ||
      (!periods_[best].trusted() && periods_[best + 1].trusted())) {
    periods_[best + 1].set_early_dates(true);
  }
  periods_.erase(periods_.begin() + static_cast<ptrdiff_t>(best));
}

size_t ClockPeriods::IndexAt(uint64_t clock_ms) const {
  size_t index = 0;
  while (index + 1 < periods_.size() && periods_[index].end_clock_ms() < clock_ms) ++index;
  return index;
}

size_t ClockPeriods::LastTrusted() const {
  for (size_t i = periods_.size(); i > 0; --i) {
    if (periods_[i - 1].trusted()) return i - 1;
  }
  return periods_.size();
}

// A clock that was trusted by mistake stops counting once it has been set back.
int64_t ClockPeriods::TrustedOffset() const {
  return std::min(periods_[LastTrusted()].offset_ms(), periods_.back().offset_ms());
}

uint64_t ClockPeriods::DowntimeAfter(size_t index) const {
  while (index < periods_.size() && !periods_[index].trusted()) ++index;
  if (index == periods_.size()) return 0;
  return TimeBetweenOffsets(periods_[index].offset_ms(), TrustedOffset());
}

uint64_t ClockPeriods::DowntimeSince(uint64_t clock_ms) const {
  return DowntimeAfter(IndexAt(clock_ms));
}

uint64_t ClockPeriods::UncountedSince(uint64_t clock_ms) const {
  if (periods_.empty()) return 0;
  const size_t index = IndexAt(clock_ms);
  const uint64_t all_ms =
      TimeBetweenOffsets(periods_[index].offset_ms(), periods_.back().offset_ms());
  return all_ms - std::min(all_ms, DowntimeAfter(index));
}

uint64_t ClockPeriods::FirstYoungerThan(uint64_t age_ms, uint64_t clock_ms) const {
  uint64_t first_ms = 0;
  for (size_t i = 0;; ++i) {
    const uint64_t next_ms = clock_ms + DowntimeAfter(i) + 1;
    first_ms = std::max(first_ms, next_ms - std::min(next_ms, age_ms));
    if (i + 1 >= periods_.size() || first_ms <= periods_[i].end_clock_ms()) return first_ms;
    first_ms = periods_[i].end_clock_ms() + 1;
  }
}

uint64_t ClockPeriods::ClockFor(const VersionLock& lock, uint64_t generation,
                                uint64_t clock_ms) const {
  if (lock.until_clock_ms <= clock_ms || LastTrusted() == periods_.size()) return clock_ms;
  // The retention may have been set after the downtime, so its date must have passed for certain.
  if (static_cast<int64_t>(lock.until_unix_ms - clock_ms) > TrustedOffset()) return clock_ms;
  size_t index = 0;
  while (index + 1 < periods_.size() && periods_[index].end_generation() < generation) ++index;
  // The date of a default retention is only as good as the clock at the version's creation.
  const bool has_correct_date = periods_[index].trusted() && !periods_[index].early_dates();
  return has_correct_date ? lock.until_clock_ms : clock_ms + DowntimeAfter(index);
}

void ClockPeriods::Export(mlog::ShardHeader& header) const {
  header.mutable_clock_periods()->Assign(periods_.begin(), periods_.end());
}

bool ClockPeriods::Import(const mlog::ShardHeader& header) {
  periods_.assign(header.clock_periods().begin(), header.clock_periods().end());
  return periods_.size() <= kPeriodsMax &&
         std::ranges::all_of(periods_, [](const mlog::ClockPeriod& period) {
           return IsValidClockOffset(period.offset_ms());
         });
}

}  // namespace ballast::master
