// SPDX-License-Identifier: Apache-2.0
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/algorithm/container.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "common/types/buckets.h"
#include "common/types/encryption_names.h"
#include "common/types/events.h"
#include "services/master/metadata/event_calls.h"
#include "services/master/metadata/kept_ids.h"
#include "services/master/metadata/shard.h"

// The events that a change queues (docs/internals/protocols/events.md). All of it is part of what the log means.

namespace ballast::master {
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

}  // namespace ballast::master
