// SPDX-License-Identifier: Apache-2.0
#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/algorithm/container.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "common/base/byte_units.h"
#include "common/types/objects/buckets.h"
#include "common/types/objects/encryption_names.h"
#include "common/types/objects/events.h"
#include "services/master/metadata/events/event_calls.h"
#include "services/master/metadata/objects/version_commands.h"
#include "services/master/metadata/shard/shard.h"

namespace ballast::master {

// The events that a change queues. All of it is part of what the log means.

namespace {

struct NotifiedChange {
  absl::string_view key;
  mlog::EventType type = mlog::EVENT_TYPE_UNSPECIFIED;
  uint64_t unix_ms = 0;
};

// Absent for commands that have no event. A deletion's type is refined by the caller.
std::optional<NotifiedChange> ChangeOf(const mlog::Command& command) {
  const mlog::EventType stated = command.event_origin().type();
  const auto written = [stated](const auto& op, mlog::EventType implied) {
    const bool applies = stated == mlog::EVENT_TYPE_POST || stated == mlog::EVENT_TYPE_COPY ||
                         stated == mlog::EVENT_TYPE_MULTIPART;
    return NotifiedChange{op.key(), applies ? stated : implied, op.modified_unix_ms()};
  };
  if (command.has_put_inline()) return written(command.put_inline(), mlog::EVENT_TYPE_PUT);
  if (command.has_commit()) {
    const bool has_parts = !command.commit().part_ids().empty();
    return written(command.commit(), has_parts ? mlog::EVENT_TYPE_MULTIPART : mlog::EVENT_TYPE_PUT);
  }
  if (command.has_restore_deleted())
    return written(command.restore_deleted(), mlog::EVENT_TYPE_PUT);
  // Only a copy of an object onto itself changes its date.
  if (command.update_metadata().has_modified_unix_ms()) {
    return written(command.update_metadata(), mlog::EVENT_TYPE_COPY);
  }
  if (!command.has_delete_object()) return std::nullopt;
  return NotifiedChange{command.delete_object().key(),
                        stated == mlog::EVENT_TYPE_EXPIRY ? stated : mlog::EVENT_TYPE_DELETE,
                        command.wall_unix_ms()};
}

// The first subscription of each target that selects the change.
std::vector<const mlog::Subscription*> SelectSubscriptions(const mlog::BucketRules& rules,
                                                           const NotifiedChange& change) {
  const absl::string_view name = change.key.substr(rules.bucket().size() + 1);
  std::vector<const mlog::Subscription*> selected;
  for (const mlog::Subscription& one : rules.notifications().subscriptions()) {
    const auto same_target = [&one](const auto* other) { return other->target() == one.target(); };
    if ((one.types() & EventBit(change.type)) != 0 && absl::StartsWith(name, one.prefix()) &&
        absl::EndsWith(name, one.suffix()) && absl::c_none_of(selected, same_target)) {
      selected.push_back(&one);
    }
  }
  return selected;
}

void DescribeNewVersion(const ObjectRecord& version, mlog::QueuedEvent& event) {
  event.set_generation(version.generation().value());
  event.set_size_bytes(version.size_bytes());
  event.set_crc32c(version.crc32c().value);
  for (const auto& [name, value] : version.metadata()) {
    KeepEventMetadata(name, value, event);
  }
}

bool IsFullTarget(const mlog::Command& command, const std::string& target) {
  return absl::c_linear_search(command.event_storage().full_targets(), target);
}

// The subscription for which the change is refused, or null.
const mlog::Subscription* FindRefusing(const mlog::Command& command,
                                       const std::vector<const mlog::Subscription*>& selected,
                                       const EventQueues& in_memory) {
  size_t queue_count = in_memory.queues().size();
  for (const mlog::Subscription* one : selected) {
    if (one->lossless() && IsFullTarget(command, one->target())) return one;
    if (one->lossless() || command.has_event_storage()) continue;
    const EventQueues::Queue* const queue = in_memory.Find(one->target());
    if (queue != nullptr ? queue->full() : ++queue_count > EventQueues::kQueuesMax) return one;
  }
  return nullptr;
}

using EventBacklog = v1::GetEventBacklogResponse::Backlog;
using EventLoss = v1::GetEventBacklogResponse::Loss;

constexpr uint64_t kEventLimitBytesMax = GiB(1);
// A target that keeps up loses nothing even on a full disk.
constexpr uint64_t kEventLimitBytesMin = MiB(4);

void AddEvents(uint64_t events, uint64_t bytes, uint64_t oldest_unix_ms, bool all_failing,
               EventBacklog& sum) {
  const bool first = sum.events() == 0;
  if (first || oldest_unix_ms < sum.oldest_unix_ms()) sum.set_oldest_unix_ms(oldest_unix_ms);
  sum.set_all_failing(all_failing && (first || sum.all_failing()));
  sum.set_events(sum.events() + events);
  sum.set_bytes(sum.bytes() + bytes);
}

void AddStoredQueue(const Shard& shard, const mlog::EventQueueState& state, uint64_t now_ms,
                    EventBacklog& sum) {
  const mlog::TargetState& keys = state.keys();
  AddEvents(state.events(), keys.bytes(), StoredEventQueue(shard.auxiliary(), state).OldestUnixMs(),
            keys.keys() == keys.failing_keys(), sum);
  if (keys.keys() > keys.failing_keys()) {
    sum.set_fresh_slices(sum.fresh_slices() | (uint32_t{1} << (shard.id().value() % kEventSlices)));
  }
  if (keys.failing_keys() == 0) return;
  if (sum.failing_keys() == 0 || keys.oldest_failing_unix_ms() < sum.oldest_failing_unix_ms()) {
    sum.set_oldest_failing_unix_ms(keys.oldest_failing_unix_ms());
    sum.set_error(state.error());
  }
  sum.set_failing_keys(sum.failing_keys() + keys.failing_keys());
  if (keys.next_retry_unix_ms() <= shard.ClockAt(now_ms)) sum.set_retry_due(true);
}

void AddEventLoss(const mlog::EventQueueState& state, EventLoss& sum) {
  if (sum.events() == 0 || state.first_dropped_unix_ms() < sum.first_unix_ms()) {
    sum.set_first_unix_ms(state.first_dropped_unix_ms());
  }
  sum.set_target(state.target());
  sum.set_last_unix_ms(std::max(sum.last_unix_ms(), state.last_dropped_unix_ms()));
  sum.set_events(sum.events() + state.dropped_events());
}

}  // namespace

void KeepEventMetadata(const std::string& name, const std::string& value,
                       mlog::QueuedEvent& event) {
  if (name == "etag" || name == "parts" || name == "content-type" || name == kEncryptionEntry ||
      name == "x-ballast-plain-size" || absl::StartsWith(name, "x-amz-meta-")) {
    mlog::QueuedEvent::Entry& entry = *event.add_metadata();
    entry.set_name(name);
    entry.set_value(name == kEncryptionEntry ? "1" : value);
  }
}

bool MayQueueEvents(const mlog::Command& command) {
  return command.has_add_events() || ChangeOf(command).has_value();
}

mlog::Result Shard::ExecuteWithEvents(const mlog::Command& command, uint64_t now_ms) {
  std::optional<NotifiedChange> change = ChangeOf(command);
  if (!change.has_value()) return Execute(command, now_ms);
  const mlog::BucketRules* const rules = FindRules(BucketOfKey(change->key));
  const bool subscribed = rules != nullptr && !rules->notifications().subscriptions().empty();
  // Only a leader has watchers, so they must not affect the state.
  const bool watched = observer_ != nullptr && serving() && observer_->WatchesKey(change->key);
  if (!subscribed && !watched) return Execute(command, now_ms);
  if (command.has_delete_object() && AddsMarker(command)) {
    change->type = change->type == mlog::EVENT_TYPE_EXPIRY ? mlog::EVENT_TYPE_EXPIRY_MARKER
                                                           : mlog::EVENT_TYPE_DELETE_MARKER;
  }
  if (command.has_restore_deleted()) {
    const absl::StatusOr<Restorable> found = FindRestorable(command.restore_deleted());
    if (!found.ok() || !found->entry.has_value()) return Execute(command, now_ms);
    if (found->entry->is_delete_marker) change->type = mlog::EVENT_TYPE_DELETE_MARKER;
  }
  const std::vector<const mlog::Subscription*> selected =
      subscribed ? SelectSubscriptions(*rules, *change) : std::vector<const mlog::Subscription*>();
  if (const mlog::Subscription* const full = FindRefusing(command, selected, events_)) {
    return Refusal(v1::REASON_EVENT_QUEUE_FULL,
                   absl::StrCat("too many notifications are waiting for the ",
                                full->lossless() ? "target '" : "webhook '", full->target(),
                                "'; see 'ballast webhook list'"));
  }
  const auto kept_value = [&](uint64_t id) {
    const ObjectRecord* const entry = IsKeptId(id) ? FindEntry(change->key, id) : nullptr;
    return entry == nullptr ? std::string() : KeptIdValue(*entry);
  };
  std::string kept = kept_value(command.version().version_id());  // before its entry is removed
  mlog::Result result = Execute(command, now_ms);
  if (result.code() != 0 || (selected.empty() && !watched)) return result;

  mlog::QueuedEvent event;
  // Generations never go back, not even in a restore, so the sequence shares their counter.
  event.set_sequence(selected.empty() ? last_generation_ : ++last_generation_);
  event.set_type(change->type);
  event.set_key(std::string(change->key));
  event.set_unix_ms(change->unix_ms);
  event.set_version_id(result.version_id());
  if (kept.empty()) kept = kept_value(result.version_id());
  if (!kept.empty()) {
    mlog::QueuedEvent::Entry& entry = *event.add_metadata();
    entry.set_name(kKeptIdEntry);
    entry.set_value(kept);
  }
  if (command.has_event_origin()) {
    *event.mutable_origin() = command.event_origin();
    event.mutable_origin()->clear_type();
  }
  if (!command.has_delete_object()) {
    // Null if the database is damaged, which the member handles after the command.
    const ObjectRecord* const version = FindEntry(change->key, result.version_id());
    if (version != nullptr) DescribeNewVersion(*version, event);
  }
  if (watched) observer_->OnKeyChanged(id_, event);
  for (const mlog::Subscription* subscription : selected) {
    event.set_target(subscription->target());
    event.set_subscription_id(subscription->id());
    if (!command.has_event_storage() && !subscription->lossless()) {
      events_.Add(event);
    } else if (IsFullTarget(command, event.target())) {
      stored_events_.Drop(event);
    } else {
      stored_events_.Add(auxiliary_, event);
    }
  }
  return result;
}

void Shard::AddEvents(const mlog::Command& command) {
  for (mlog::QueuedEvent event : command.add_events().events()) {
    event.set_sequence(++last_generation_);
    if (IsFullTarget(command, event.target())) {
      stored_events_.Drop(event);
    } else {
      stored_events_.Add(auxiliary_, event);
    }
  }
}

void Shard::MaintainEvents() {
  if (events_.queues().empty()) return stored_events_.EraseDiscarded(auxiliary_);
  // Newest first, so that what remains in memory is older than what is stored.
  for (size_t i = 0; i < StoredEvents::kStepRecords && !events_.queues().empty(); ++i) {
    stored_events_.Add(auxiliary_, events_.TakeNewest());
  }
}

// The sizes and limits of a group's event queues. Only counters are read, never the database.

uint64_t EventLimitBytes(uint64_t free_bytes) {
  return std::clamp(free_bytes / 4, kEventLimitBytesMin, kEventLimitBytesMax);
}

void ReadEventBacklog(const MasterMachine& machine, v1::GetEventBacklogResponse& response,
                      uint64_t limit_bytes, uint64_t now_ms) {
  std::map<std::string, EventBacklog> backlogs;
  std::map<std::string, EventLoss> losses;
  machine.ForEachServedShard([&](const Shard& shard) {
    for (const auto& [target, queue] : shard.events().queues()) {
      AddEvents(queue.events.size(), queue.bytes,
                EventQueues::Parse(queue.events.begin()->second).unix_ms(), /*all_failing=*/false,
                backlogs[target]);
    }
    for (const auto& [number, state] : shard.stored_events().states()) {
      if (state.keys().removed()) continue;
      if (state.events() > 0) AddStoredQueue(shard, state, now_ms, backlogs[state.target()]);
      if (state.dropped_events() > 0) AddEventLoss(state, losses[state.target()]);
    }
  });
  for (auto& [target, backlog] : backlogs) {
    backlog.set_target(target);
    backlog.set_limit_bytes(limit_bytes);
    backlog.set_used_percent(static_cast<uint32_t>(100 * backlog.bytes() / limit_bytes));
    *response.add_backlogs() = std::move(backlog);
  }
  for (auto& [target, loss] : losses) *response.add_losses() = std::move(loss);
}

mlog::EventStorage PlanEventStorage(const MasterMachine& machine, uint64_t limit_bytes) {
  v1::GetEventBacklogResponse response;
  ReadEventBacklog(machine, response, limit_bytes);
  mlog::EventStorage storage;
  for (const EventBacklog& backlog : response.backlogs()) {
    if (backlog.bytes() >= limit_bytes) storage.add_full_targets(backlog.target());
  }
  return storage;
}

uint64_t CountHeldEvents(const MasterMachine& machine) {
  uint64_t events = 0;
  machine.ForEachShard([&](const Shard& shard) {
    for (const auto& [target, queue] : shard.events().queues()) events += queue.events.size();
    for (const auto& [number, state] : shard.stored_events().states()) {
      if (!state.keys().removed()) events += state.events();
    }
  });
  return events;
}

}  // namespace ballast::master
