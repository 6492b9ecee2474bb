// SPDX-License-Identifier: Apache-2.0
#include "services/master/metadata/events/pending_keys.h"

#include <limits>

#include "absl/algorithm/container.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "common/types/objects/events.h"
#include "common/types/objects/key.h"

namespace ballast::master {
namespace {

constexpr size_t kNumberBytes = 8;

std::string PrefixOfFamily(PendingKeys::Family family) { return {'/', static_cast<char>(family)}; }

template <typename Message>
bool Parses(absl::string_view value) {
  return Message().ParseFromArray(value.data(), static_cast<int>(value.size()));
}

}  // namespace

std::string PendingKeys::Prefix() const {
  return absl::StrCat(PrefixOfFamily(family_), OrderedBytes(state_.target()));
}

std::string PendingKeys::RecordPosition(absl::string_view key) const {
  return absl::StrCat(Prefix(), "k", key);
}

std::string PendingKeys::QueuePrefix(Queue queue) const {
  return Prefix() + static_cast<char>(queue);
}

std::string PendingKeys::RemovalPrefix(absl::string_view key) const {
  return absl::StrCat(Prefix(), "x", key) + '\0';
}

std::optional<mlog::PendingRecord> PendingKeys::Find(absl::string_view key) const {
  if (state_.keys() == 0) return std::nullopt;
  const std::string position = RecordPosition(key);
  if (HoldsAllKeys() && !table_.Holds(position)) return std::nullopt;
  return table_.Find<mlog::PendingRecord>(position);
}

uint64_t PendingKeys::CountOf(Queue queue) const {
  return queue == Queue::kFresh ? state_.keys() - state_.failing_keys() : state_.failing_keys();
}

uint64_t PendingKeys::FirstOf(Queue queue) const {
  if (queue == Queue::kFresh) return state_.oldest_unix_ms();
  return queue == Queue::kFailing ? state_.oldest_failing_unix_ms() : state_.next_retry_unix_ms();
}

// Starting at the first time, and ending at the count, avoids the tombstones of delivered keys.
void PendingKeys::ForEach(Queue queue, absl::FunctionRef<bool(uint64_t, absl::string_view)> visit,
                          absl::string_view after) const {
  uint64_t left = CountOf(queue);
  if (left == 0) return;
  const std::string prefix = QueuePrefix(queue);
  table_.ScanCounted(
      prefix, left, prefix + std::max(OrderedBytes(FirstOf(queue)), std::string(after)),
      [&](absl::string_view position, absl::string_view /*value*/) {
        position.remove_prefix(prefix.size());
        return visit(ReadOrdered(position), position.substr(kNumberBytes)) && --left > 0;
      });
}

void PendingKeys::ForEachRemoval(
    absl::string_view key,
    absl::FunctionRef<bool(Generation, const mlog::RemovalRecord&)> visit) const {
  const std::string prefix = RemovalPrefix(key);
  table_.Scan(prefix, "", [&](absl::string_view position, absl::string_view value) {
    return visit(Generation(ReadOrdered(position.substr(prefix.size()))),
                 AuxiliaryTable::Parse<mlog::RemovalRecord>(value));
  });
}

bool PendingKeys::IsValidRecord(absl::string_view position, absl::string_view value,
                                Family family) {
  if (!absl::ConsumePrefix(&position, PrefixOfFamily(family)) ||
      position.size() <= kNumberBytes + 1) {
    return false;
  }
  const char kind = position[kNumberBytes];
  position.remove_prefix(kNumberBytes + 1);
  if (kind == 'k') return ValidateKey(position).ok() && Parses<mlog::PendingRecord>(value);
  if (position.size() <= kNumberBytes) return false;
  if (kind == 'x') {
    const size_t key_bytes = position.size() - kNumberBytes - 1;
    return position[key_bytes] == '\0' && ValidateKey(position.substr(0, key_bytes)).ok() &&
           Parses<mlog::RemovalRecord>(value);
  }
  return std::count(kQueues.begin(), kQueues.end(), static_cast<Queue>(kind)) == 1 &&
         ValidateKey(position.substr(kNumberBytes)).ok() && value.empty();
}

PendingKeysWriter::~PendingKeysWriter() {
  if (!dequeued_) return;
  for (const Queue queue : kQueues) {
    uint64_t first_unix_ms = 0;
    ForEach(queue, [&first_unix_ms](uint64_t unix_ms, absl::string_view /*key*/) {
      first_unix_ms = unix_ms;
      return false;
    });
    SetFirst(queue, first_unix_ms);
  }
}

void PendingKeysWriter::SetFirst(Queue queue, uint64_t unix_ms) {
  if (queue == Queue::kFresh) return state_.set_oldest_unix_ms(unix_ms);
  if (queue == Queue::kFailing) return state_.set_oldest_failing_unix_ms(unix_ms);
  state_.set_next_retry_unix_ms(unix_ms);
}

std::optional<uint64_t> PendingKeysWriter::TimeIn(
    Queue queue, const std::optional<mlog::PendingRecord>& record) {
  if (!record.has_value() || (record->failures() == 0) != (queue == Queue::kFresh)) {
    return std::nullopt;
  }
  return queue == Queue::kRetries ? record->retry_unix_ms() : record->since_unix_ms();
}

void PendingKeysWriter::Count(const mlog::PendingRecord& record, int change) {
  state_.set_keys(state_.keys() + change);
  state_.set_bytes(state_.bytes() + record.bytes() * change);
  if (record.failures() > 0) state_.set_failing_keys(state_.failing_keys() + change);
  if (record.first_copy_sequence() != 0)
    state_.set_first_copy_keys(state_.first_copy_keys() + change);
}

void PendingKeysWriter::Replace(absl::string_view key,
                                const std::optional<mlog::PendingRecord>& before,
                                const std::optional<mlog::PendingRecord>& after) {
  for (const Queue queue : kQueues) {
    const std::optional<uint64_t> from = TimeIn(queue, before);
    const std::optional<uint64_t> to = TimeIn(queue, after);
    if (from == to) continue;
    const std::string prefix = QueuePrefix(queue);
    if (from.has_value()) dequeued_ |= table_.Erase(absl::StrCat(prefix, OrderedBytes(*from), key));
    if (!to.has_value()) continue;
    table_.Insert(absl::StrCat(prefix, OrderedBytes(*to), key), "");
    if (CountOf(queue) == 0 || *to < FirstOf(queue)) SetFirst(queue, *to);
  }
  if (before.has_value()) Count(*before, -1);
  if (!after.has_value()) {
    table_.Erase(RecordPosition(key));
    return;
  }
  Count(*after, 1);
  if (before.has_value()) return table_.Put(RecordPosition(key), after->SerializeAsString());
  table_.Insert(RecordPosition(key), after->SerializeAsString());
}

void PendingKeysWriter::Mark(absl::string_view key, uint64_t unix_ms,
                             absl::FunctionRef<void(mlog::PendingRecord&)> change) {
  const std::optional<mlog::PendingRecord> before = Find(key);
  std::optional<mlog::PendingRecord> after = before;
  if (!after.has_value()) {
    after.emplace();
    after->set_since_unix_ms(std::max<uint64_t>(unix_ms, 1));
    after->set_lowest_generation(std::numeric_limits<int64_t>::max());
  }
  // The scan may not have reached the key, and its older entries must be sent first.
  if (state_.scan() != mlog::TargetState::SCAN_UNSPECIFIED) after->set_lowest_generation(0);
  state_.set_last_sequence(state_.last_sequence() + 1);
  after->set_sequence(state_.last_sequence());
  after->set_changed_unix_ms(unix_ms);
  change(*after);
  Replace(key, before, after);
}

void PendingKeysWriter::PutRemoval(absl::string_view key, Generation generation,
                                   const mlog::RemovalRecord& removal) {
  table_.Put(RemovalPrefix(key) + OrderedBytes(generation.value()), removal.SerializeAsString());
}

std::optional<mlog::RemovalRecord> PendingKeysWriter::FindRemoval(absl::string_view key,
                                                                  Generation generation) const {
  return table_.Find<mlog::RemovalRecord>(RemovalPrefix(key) + OrderedBytes(generation.value()));
}

bool PendingKeysWriter::EraseRemoval(absl::string_view key, Generation generation) {
  return table_.Erase(RemovalPrefix(key) + OrderedBytes(generation.value()));
}

void PendingKeysWriter::Reconcile(uint64_t unix_ms) {
  for (const Queue queue : kQueues) table_.EraseAll(QueuePrefix(queue));
  dequeued_ = true;
  state_.clear_keys();
  state_.clear_bytes();
  state_.clear_failing_keys();
  state_.clear_first_copy_keys();
  table_.Rewrite(RecordPosition(""), [this](absl::string_view position, absl::string_view value) {
    auto record = AuxiliaryTable::Parse<mlog::PendingRecord>(value);
    record.clear_removals();
    table_.Erase(position);
    Replace(position.substr(kKindPrefixBytes), std::nullopt, record);
  });
  table_.Rewrite(Prefix() + "x", [&](absl::string_view position, absl::string_view) {
    const absl::string_view key = KeyOfVersionPosition(position.substr(kKindPrefixBytes));
    Mark(key, unix_ms,
         [](mlog::PendingRecord& record) { record.set_removals(record.removals() + 1); });
  });
}

bool PendingKeysWriter::EraseSome(size_t count) {
  std::vector<std::string> positions;
  table_.Scan(Prefix(), state_.scanned(), [&](absl::string_view position, absl::string_view) {
    positions.emplace_back(position);
    return positions.size() < count;
  });
  for (const std::string& position : positions) table_.Erase(position);
  if (!positions.empty()) state_.set_scanned(positions.back());
  return positions.size() < count;
}

namespace {

constexpr auto kEventFamily = PendingKeys::Family::kEvents;

// What an event counts against the limit: itself, and the index records of a key that has no other event.
uint64_t StoredBytesOf(const mlog::QueuedEvent& event) {
  return event.ByteSizeLong() + 3 * event.key().size() + 128;
}

uint64_t EventRetryDelayMs(uint32_t failures) {
  return std::min<uint64_t>(uint64_t{125} << std::min<uint32_t>(failures, 8), 30'000);
}

void CountDropped(mlog::EventQueueState& state, uint64_t events, uint64_t from_unix_ms,
                  uint64_t until_unix_ms) {
  if (state.dropped_events() == 0 || from_unix_ms < state.first_dropped_unix_ms()) {
    state.set_first_dropped_unix_ms(from_unix_ms);
  }
  state.set_last_dropped_unix_ms(std::max(state.last_dropped_unix_ms(), until_unix_ms));
  state.set_dropped_events(state.dropped_events() + events);
}

// Changes one queue. Any record may be missing between a salvage and the Reconcile that follows it.
class EventQueueWriter {
 public:
  EventQueueWriter(AuxiliaryTable& table, mlog::EventQueueState& state)
      : table_(table),
        state_(state),
        keys_(table, *state.mutable_keys(), kEventFamily),
        queue_(table, state) {}

  // For an event whose own record is stored.
  void Index(const mlog::QueuedEvent& event) {
    table_.Insert(IndexPosition(event), "");
    state_.set_events(state_.events() + 1);
    const std::optional<mlog::PendingRecord> before = keys_.Find(event.key());
    mlog::PendingRecord after = before.value_or(mlog::PendingRecord());
    if (!before.has_value() || event.sequence() < after.lowest_generation()) StartAt(event, after);
    after.set_removals(after.removals() + 1);
    after.set_bytes(after.bytes() + StoredBytesOf(event));
    keys_.Replace(event.key(), before, after);
  }

  void Remove(uint64_t sequence) {
    const std::optional<mlog::QueuedEvent> event = queue_.FindEvent(sequence);
    if (!event.has_value()) return;
    table_.Erase(queue_.EventPrefix() + OrderedBytes(sequence));
    table_.Erase(IndexPosition(*event));
    state_.set_events(state_.events() - 1);
    const std::optional<mlog::PendingRecord> before = keys_.Find(event->key());
    if (!before.has_value()) return;
    if (before->removals() <= 1) return keys_.Replace(event->key(), before, std::nullopt);
    mlog::PendingRecord after = *before;
    after.set_removals(after.removals() - 1);
    after.set_bytes(after.bytes() - StoredBytesOf(*event));
    if (sequence == after.lowest_generation()) {
      for (const uint64_t next : queue_.SequencesOf(event->key(), after, 1)) {
        if (const auto oldest = queue_.FindEvent(next)) StartAt(*oldest, after);
      }
    }
    keys_.Replace(event->key(), before, after);
  }

  void Fail(uint64_t sequence, uint64_t clock_ms) {
    const std::optional<mlog::QueuedEvent> event = queue_.FindEvent(sequence);
    if (!event.has_value()) return;
    const std::optional<mlog::PendingRecord> before = keys_.Find(event->key());
    if (!before.has_value() || before->lowest_generation() != sequence) return;
    mlog::PendingRecord after = *before;
    after.set_failures(after.failures() + 1);
    after.set_retry_unix_ms(clock_ms + EventRetryDelayMs(after.failures()));
    keys_.Replace(event->key(), before, after);
  }

 private:
  static void StartAt(const mlog::QueuedEvent& oldest, mlog::PendingRecord& record) {
    record.set_lowest_generation(oldest.sequence());
    record.set_since_unix_ms(oldest.unix_ms());
    record.clear_failures();
    record.clear_retry_unix_ms();
  }

  std::string IndexPosition(const mlog::QueuedEvent& event) const {
    return queue_.IndexPrefix() + StoredEventQueue::IndexSuffix(event.key(), event.sequence());
  }

  AuxiliaryTable& table_;
  mlog::EventQueueState& state_;
  PendingKeysWriter keys_;
  const StoredEventQueue queue_;
};

bool HasAllRecords(const AuxiliaryTable& table, const mlog::EventQueueState& state) {
  return absl::c_all_of(StoredEvents::ExpectedCounts(state), [&table](const auto& expected) {
    uint64_t count = 0;
    table.Scan(expected.first, "", [&count](absl::string_view, absl::string_view) {
      ++count;
      return true;
    });
    return count == expected.second;
  });
}

// Everything else follows from the records of the events.
void RebuildEventQueue(AuxiliaryTable& table, mlog::EventQueueState& state) {
  const auto trim_cache = [database = table.records().database()] {
    if (database != nullptr) database->TrimCache();
  };
  const StoredEventQueue queue(table, state);
  const std::string events = queue.EventPrefix();
  table.Rewrite(queue.Prefix(), [&](absl::string_view position, absl::string_view) {
    if (!absl::StartsWith(position, events)) table.Erase(position);
    trim_cache();
  });
  const uint64_t number = state.keys().target();
  state.mutable_keys()->Clear();
  state.mutable_keys()->set_target(number);
  state.clear_events();
  EventQueueWriter writer(table, state);
  table.Rewrite(events, [&](absl::string_view, absl::string_view value) {
    writer.Index(AuxiliaryTable::Parse<mlog::QueuedEvent>(value));
    trim_cache();
  });
}

}  // namespace

std::optional<mlog::QueuedEvent> StoredEventQueue::FindEvent(uint64_t sequence) const {
  return table_.Find<mlog::QueuedEvent>(EventPrefix() + OrderedBytes(sequence));
}

std::string StoredEventQueue::IndexSuffix(absl::string_view key, uint64_t sequence) {
  return std::string(key) + '\0' + OrderedBytes(sequence);
}

// Starting at the lowest sequence, and ending at the count, avoids the tombstones of delivered events.
std::vector<uint64_t> StoredEventQueue::SequencesOf(absl::string_view key,
                                                    const mlog::PendingRecord& record,
                                                    size_t count_max) const {
  std::vector<uint64_t> sequences;
  const std::string prefix = RemovalPrefix(key);
  table_.Scan(prefix, prefix + OrderedBytes(record.lowest_generation() - 1),
              [&](absl::string_view position, absl::string_view) {
                sequences.push_back(ReadOrdered(position.substr(prefix.size())));
                return sequences.size() < std::min<uint64_t>(count_max, record.removals());
              });
  return sequences;
}

const mlog::EventQueueState* StoredEvents::Find(absl::string_view target) const {
  for (const auto& [number, state] : states_) {
    if (state.target() == target && !state.keys().removed()) return &state;
  }
  return nullptr;
}

bool StoredEvents::HasDiscarded() const {
  return absl::c_any_of(states_, [](const auto& one) { return one.second.keys().removed(); });
}

mlog::EventQueueState& StoredEvents::FindOrAdd(const std::string& target) {
  if (const auto* const found = Find(target)) return states_.at(found->keys().target());
  uint64_t number = 1;
  while (states_.contains(number)) ++number;
  mlog::EventQueueState& state = states_[number];
  state.set_target(target);
  state.mutable_keys()->set_target(number);
  return state;
}

void StoredEvents::Add(AuxiliaryTable& table, const mlog::QueuedEvent& event) {
  mlog::EventQueueState& state = FindOrAdd(event.target());
  table.Insert(StoredEventQueue(table, state).EventPrefix() + OrderedBytes(event.sequence()),
               event.SerializeAsString());
  EventQueueWriter(table, state).Index(event);
}

void StoredEvents::Drop(const mlog::QueuedEvent& event) {
  CountDropped(FindOrAdd(event.target()), 1, event.unix_ms(), event.unix_ms());
}

void StoredEvents::Acknowledge(AuxiliaryTable& table, const mlog::AcknowledgeEvents& op,
                               uint64_t clock_ms) {
  if (Find(op.target()) == nullptr) return;
  mlog::EventQueueState& state = FindOrAdd(op.target());
  if (op.discard_all()) return state.mutable_keys()->set_removed(true);
  {
    EventQueueWriter writer(table, state);
    for (const uint64_t sequence : op.sequences()) writer.Remove(sequence);
    for (const uint64_t sequence : op.failed()) writer.Fail(sequence, clock_ms);
  }
  if (!op.failed().empty()) state.set_error(op.error().substr(0, kEventErrorBytesMax));
  if (state.events() == 0 && state.keys().keys() == 0 && state.dropped_events() == 0) {
    states_.erase(state.keys().target());
  }
}

void StoredEvents::EraseDiscarded(AuxiliaryTable& table) {
  const auto it =
      absl::c_find_if(states_, [](const auto& one) { return one.second.keys().removed(); });
  if (it == states_.end()) return;
  const bool done =
      PendingKeysWriter(table, *it->second.mutable_keys(), kEventFamily).EraseSome(kStepRecords);
  if (done) states_.erase(it);
}

void StoredEvents::Reconcile(AuxiliaryTable& table, uint64_t unix_ms) {
  for (auto& [number, state] : states_) {
    if (state.keys().removed() || HasAllRecords(table, state)) continue;
    const uint64_t events = state.events();
    const uint64_t oldest_unix_ms = StoredEventQueue(table, state).OldestUnixMs();
    RebuildEventQueue(table, state);
    if (state.events() < events) {
      CountDropped(state, events - state.events(), std::min(oldest_unix_ms, unix_ms), unix_ms);
    }
  }
}

uint64_t StoredEventQueue::OldestUnixMs() const {
  if (CountOf(Queue::kFailing) == 0) return FirstOf(Queue::kFresh);
  if (CountOf(Queue::kFresh) == 0) return FirstOf(Queue::kFailing);
  return std::min(FirstOf(Queue::kFresh), FirstOf(Queue::kFailing));
}

bool StoredEvents::Import(const mlog::EventQueueState& state) {
  const mlog::TargetState& keys = state.keys();
  return keys.target() > (states_.empty() ? 0 : states_.rbegin()->first) &&
         IsEventQueueName(state.target()) && state.error().size() <= kEventErrorBytesMax &&
         (keys.removed() ||
          (Find(state.target()) == nullptr && keys.failing_keys() <= keys.keys())) &&
         states_.emplace(keys.target(), state).second;
}

bool StoredEvents::IsValidRecord(absl::string_view position, absl::string_view value) {
  if (PendingKeys::IsValidRecord(position, value, kEventFamily)) return true;
  constexpr size_t kKindAt = PendingKeys::kKindPrefixBytes - 1;
  if (!absl::StartsWith(position, "/n") || position.size() <= kKindAt) return false;
  const auto event = AuxiliaryTable::Parse<mlog::QueuedEvent>(value);
  return position.substr(kKindAt) == "s" + OrderedBytes(event.sequence()) && event.sequence() > 0 &&
         ValidateKey(event.key()).ok() && event.type() != mlog::EVENT_TYPE_UNSPECIFIED &&
         (mlog::EventType_IsValid(event.type()) || IsAddedEventType(event.type()));
}

std::map<std::string, uint64_t> StoredEvents::ExpectedCounts(const mlog::EventQueueState& state) {
  const AuxiliaryTable none(nullptr);
  const StoredEventQueue queue(none, state);
  std::map<std::string, uint64_t> counts = {{queue.EventPrefix(), state.events()},
                                            {queue.IndexPrefix(), state.events()},
                                            {queue.RecordPosition(""), state.keys().keys()}};
  for (const PendingKeys::Queue order : PendingKeys::kQueues) {
    counts[queue.QueuePrefix(order)] = queue.CountOf(order);
  }
  return counts;
}

}  // namespace ballast::master
