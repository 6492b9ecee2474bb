// SPDX-License-Identifier: Apache-2.0
#include "services/master/metadata/events/stored_events.h"

#include <algorithm>

#include "absl/algorithm/container.h"
#include "absl/strings/match.h"
#include "common/types/objects/events.h"
#include "common/types/objects/key.h"

namespace ballast::master {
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
