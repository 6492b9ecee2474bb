// SPDX-License-Identifier: Apache-2.0
#include "services/master/metadata/events/event_calls.h"

#include <algorithm>
#include <limits>
#include <map>
#include <memory>
#include <utility>

#include "absl/strings/str_cat.h"
#include "common/base/byte_units.h"
#include "common/base/status_macros.h"
#include "common/types/objects/events.h"
#include "common/types/objects/key.h"
#include "services/master/metadata/commands.h"
#include "services/master/metadata/objects/version_commands.h"

namespace ballast::master {
namespace {

constexpr size_t kFetchedBytesMax = MiB(1);
// The events of a key are posted one by one, and the next fetch waits for them.
constexpr size_t kFetchedPerKeyMax = 64;

// What a fetch takes from one order of the keys of a shard's queue.
struct EventSource {
  const Shard* shard = nullptr;
  const mlog::EventQueueState* stored = nullptr;
  PendingKeys::Queue order = PendingKeys::Queue::kFresh;
  uint64_t first_ms = 0;
  uint64_t until_ms = std::numeric_limits<uint64_t>::max();
  size_t keys = 0;
  size_t events_per_key = 1;
};

void AddEventSources(const Shard& shard, const v1::FetchEventsRequest& request, uint64_t now_ms,
                     std::vector<EventSource>& sources) {
  const bool only_retries = request.lane() == v1::FetchEventsRequest::LANE_RETRIES;
  // Events that have yet to migrate are older than the stored ones, which wait for them.
  if (shard.events().Find(request.target()) != nullptr) return;
  const mlog::EventQueueState* const state = shard.stored_events().Find(request.target());
  if (state == nullptr) return;
  const StoredEventQueue queue(shard.auxiliary(), *state);
  const auto add = [&](PendingKeys::Queue order) {
    EventSource source{.shard = &shard,
                       .stored = state,
                       .order = order,
                       .first_ms = queue.FirstOf(order),
                       .keys = queue.CountOf(order)};
    if (only_retries) source.until_ms = shard.ClockAt(now_ms);
    if (source.keys > 0 && source.first_ms <= source.until_ms) sources.push_back(source);
  };
  if (only_retries) return add(PendingKeys::Queue::kRetries);
  add(PendingKeys::Queue::kFresh);
  if (request.lane() != v1::FetchEventsRequest::LANE_FRESH) add(PendingKeys::Queue::kFailing);
}

// Those that have waited longest come first, since a response may have no space for the last ones.
std::vector<EventSource> PlanEventSources(const MasterMachine& machine,
                                          const v1::FetchEventsRequest& request, uint64_t now_ms) {
  std::vector<EventSource> sources;
  machine.ForEachShard([&](const Shard& shard) {
    if (request.has_slice() && shard.id().value() % kEventSlices != request.slice()) return;
    if (shard.serving()) AddEventSources(shard, request, now_ms, sources);
  });
  std::stable_sort(sources.begin(), sources.end(), [](const EventSource& a, const EventSource& b) {
    return a.until_ms - a.first_ms > b.until_ms - b.first_ms;
  });
  sources.resize(std::min(sources.size(), kAcknowledgedEventsMax));
  for (EventSource& source : sources) {
    const size_t share = kAcknowledgedEventsMax / sources.size();
    source.keys = std::min(source.keys, share);
    if (source.order == PendingKeys::Queue::kRetries) continue;
    source.events_per_key = std::min(share / source.keys, kFetchedPerKeyMax);
  }
  return sources;
}

// Calls `visit` until it returns false.
void ReadEventSource(const EventSource& source,
                     absl::FunctionRef<bool(const mlog::QueuedEvent&)> visit) {
  size_t left = source.keys;
  const StoredEventQueue queue(source.shard->auxiliary(), *source.stored);
  queue.ForEach(source.order, [&](uint64_t time_ms, absl::string_view key) {
    const std::optional<mlog::PendingRecord> record = queue.Find(key);
    if (time_ms > source.until_ms || !record.has_value()) return false;
    const bool needs_index = record->removals() > 1 && source.events_per_key > 1;
    for (const uint64_t sequence : needs_index
                                       ? queue.SequencesOf(key, *record, source.events_per_key)
                                       : std::vector<uint64_t>{record->lowest_generation()}) {
      const std::optional<mlog::QueuedEvent> event = queue.FindEvent(sequence);
      if (!event.has_value() || !visit(*event)) return false;
    }
    return --left > 0;
  });
}

// Loads the blocks that ReadEventSource will read. It runs on another thread, and refers to nothing of the shard.
class EventLoader {
 public:
  EventLoader(const EventSource& source, const AuxiliaryTable& table)
      : store_(table.records().database()->store()),
        keys_(source.keys),
        events_per_key_(source.events_per_key) {
    const StoredEventQueue queue(table, *source.stored);
    const TableId id = table.records().id();
    order_ = RecordKey(id, queue.QueuePrefix(source.order));
    start_ = order_ + OrderedBytes(source.first_ms);
    records_ = RecordKey(id, queue.RecordPosition(""));
    index_ = RecordKey(id, queue.IndexPrefix());
    events_ = RecordKey(id, queue.EventPrefix());
    order_cursor_ = store_->NewCursor(EndOfPrefix(order_), kAccess);
    index_cursor_ = store_->NewCursor(EndOfPrefix(index_), kAccess);
  }

  absl::Status operator()() {
    for (order_cursor_->Seek(start_); order_cursor_->valid(); order_cursor_->Next()) {
      RETURN_IF_ERROR(LoadKey(order_cursor_->key().substr(start_.size())));
      if (--keys_ == 0) break;
    }
    return order_cursor_->status();
  }

 private:
  static constexpr auto kAccess = store::OrderedStore::Access::kNormal;

  absl::Status LoadKey(absl::string_view key) {
    ASSIGN_OR_RETURN(const auto value, store_->Get(absl::StrCat(records_, key), kAccess));
    if (!value.has_value()) return absl::OkStatus();
    const auto record = AuxiliaryTable::Parse<mlog::PendingRecord>(
        AuxiliaryTable::Parse<mlog::Object>(*value).inline_data());
    // The acknowledgement reads the event after the last one.
    uint64_t left = std::clamp<uint64_t>(record.removals(), 1, events_per_key_ + 1);
    index_cursor_->Seek(index_ + StoredEventQueue::IndexSuffix(key, record.lowest_generation()));
    for (; index_cursor_->valid(); index_cursor_->Next()) {
      const absl::string_view entry = index_cursor_->key();
      const absl::string_view sequence = entry.substr(entry.size() - sizeof(uint64_t));
      RETURN_IF_ERROR(store_->Get(absl::StrCat(events_, sequence), kAccess).status());
      if (--left == 0) break;
    }
    return index_cursor_->status();
  }

  std::shared_ptr<store::OrderedStore> store_;  // outlives the cursors
  size_t keys_;
  size_t events_per_key_;
  std::string order_;
  std::string start_;
  std::string records_;
  std::string index_;
  std::string events_;
  std::unique_ptr<store::Cursor> order_cursor_;
  std::unique_ptr<store::Cursor> index_cursor_;
};

// The fields that a v1::Event and a QueuedEvent share, without the metadata.
template <typename From, typename To>
void CopyEvent(const From& from, To& to) {
  to.set_type(static_cast<decltype(to.type())>(from.type()));
  to.set_subscription_id(from.subscription_id());
  to.set_key(from.key());
  to.set_unix_ms(from.unix_ms());
  to.set_version_id(from.version_id());
  to.set_generation(from.generation());
  to.set_size_bytes(from.size_bytes());
  to.set_crc32c(from.crc32c());
  to.mutable_origin()->set_principal(from.origin().principal());
  to.mutable_origin()->set_source_address(from.origin().source_address());
  to.mutable_origin()->set_request_id(from.origin().request_id());
}

void CopyAddedEvent(const v1::Event& event, mlog::QueuedEvent& queued) {
  CopyEvent(event, queued);
  for (const v1::UserMetadata& entry : event.metadata()) {
    KeepEventMetadata(entry.name(), entry.value(), queued);
    if (entry.name() != kKeptIdEntry) continue;
    mlog::QueuedEvent::Entry& kept = *queued.add_metadata();
    kept.set_name(entry.name());
    kept.set_value(entry.value());
  }
}

}  // namespace

void FillEvent(ShardId shard, const mlog::QueuedEvent& queued, v1::Event& event) {
  event.set_shard(shard.value());
  event.set_sequence(queued.sequence());
  CopyEvent(queued, event);
  CopyMetadata(queued.metadata(), *event.mutable_metadata());
}

void ReadEvents(const MasterMachine& machine, const v1::FetchEventsRequest& request,
                uint64_t now_ms, v1::FetchEventsResponse& response) {
  const std::vector<EventSource> sources = PlanEventSources(machine, request, now_ms);
  size_t total_bytes = 0;
  for (const EventSource& source : sources) {
    size_t bytes = 0;
    ReadEventSource(source, [&](const mlog::QueuedEvent& event) {
      FillEvent(source.shard->id(), event, *response.add_events());
      bytes += event.ByteSizeLong();
      return bytes < kFetchedBytesMax / sources.size();
    });
    total_bytes += bytes;
    if (total_bytes > 3 * kFetchedBytesMax) break;
  }
  auto& events = *response.mutable_events();
  std::sort(events.pointer_begin(), events.pointer_end(),
            [](const v1::Event* a, const v1::Event* b) {
              return std::pair(a->shard(), a->sequence()) < std::pair(b->shard(), b->sequence());
            });
}

std::vector<Prefetch> PlanEventPrefetch(const MasterMachine& machine,
                                        const v1::FetchEventsRequest& request, uint64_t now_ms) {
  std::vector<Prefetch> plan;
  for (const EventSource& source : PlanEventSources(machine, request, now_ms)) {
    const AuxiliaryTable& table = source.shard->auxiliary();
    if (table.records().database() == nullptr) continue;
    table.records().database()->TrimCache();
    const std::string events = StoredEventQueue(table, *source.stored).EventPrefix();
    if (!table.HoldsAll(events, source.stored->events()))
      plan.emplace_back(EventLoader(source, table));
  }
  return plan;
}

absl::Status CheckAcknowledgement(const v1::AcknowledgeEventsRequest& request) {
  if (!IsEventQueueName(request.target())) return InvalidArgument("target is not a valid name");
  if (request.error().size() > kEventErrorBytesMax)
    return InvalidArgument("error is over 256 bytes");
  const size_t count = static_cast<size_t>(request.events_size()) + request.failed_size();
  if (request.discard_all()) {
    return count == 0 ? absl::OkStatus() : InvalidArgument("discard_all takes no events");
  }
  return count == 0 || count > kAcknowledgedEventsMax
             ? InvalidArgument("events: 1 to 1024 are needed")
             : absl::OkStatus();
}

std::vector<mlog::Command> PlanAcknowledgement(const MasterMachine& machine,
                                               const v1::AcknowledgeEventsRequest& request) {
  std::map<uint32_t, mlog::AcknowledgeEvents> by_shard;
  for (const auto& id : request.events()) by_shard[id.shard()].add_sequences(id.sequence());
  for (const auto& id : request.failed()) by_shard[id.shard()].add_failed(id.sequence());
  if (request.discard_all()) {
    machine.ForEachShard(
        [&](const Shard& shard) { by_shard[shard.id().value()].set_discard_all(true); });
  }
  std::vector<mlog::Command> commands;
  for (auto& [number, op] : by_shard) {
    const Shard* const shard = machine.FindShard(ShardId(number));
    if (shard == nullptr || !shard->serving() ||
        (shard->events().Find(request.target()) == nullptr &&
         shard->stored_events().Find(request.target()) == nullptr)) {
      continue;
    }
    op.set_target(request.target());
    if (!op.failed().empty()) op.set_error(request.error());
    *commands.emplace_back(CommandFor(shard->id())).mutable_acknowledge_events() = std::move(op);
  }
  return commands;
}

absl::Status CheckAddition(const v1::AddEventsRequest& request) {
  if (!IsEventQueueName(request.target()) || IsEventTargetName(request.target()))
    return InvalidArgument("target is not a qualified name");
  if (request.events().empty() || request.ByteSizeLong() > kAddedEventsBytesMax ||
      static_cast<size_t>(request.events_size()) > kAcknowledgedEventsMax) {
    return InvalidArgument("events: 1 to 1024 are needed, of at most 256 KiB in all");
  }
  for (const v1::Event& event : request.events()) {
    RETURN_IF_ERROR(ValidateKey(event.key()));
    if (!IsAddedEventType(event.type())) return InvalidArgument("events: a type is not 16 to 31");
  }
  return absl::OkStatus();
}

EventAddition PlanAddition(const MasterMachine& machine, const v1::AddEventsRequest& request) {
  std::map<ShardId, std::vector<uint32_t>> by_shard;
  uint32_t next = 0;
  for (const v1::Event& event : request.events())
    by_shard[machine.ShardOf(event.key())].push_back(next++);
  EventAddition plan;
  for (auto& [id, indexes] : by_shard) {
    const Shard* const shard = machine.FindShard(id);
    if (shard == nullptr || !shard->serving()) continue;
    mlog::Command& command = plan.commands.emplace_back(CommandFor(id));
    for (const uint32_t index : indexes) {
      mlog::QueuedEvent& queued = *command.mutable_add_events()->add_events();
      queued.set_target(request.target());
      CopyAddedEvent(request.events(static_cast<int>(index)), queued);
    }
    plan.indexes.push_back(std::move(indexes));
  }
  return plan;
}

}  // namespace ballast::master
