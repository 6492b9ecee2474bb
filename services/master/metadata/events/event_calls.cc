// SPDX-License-Identifier: Apache-2.0
#include "services/master/metadata/events/event_calls.h"

#include <algorithm>
#include <array>
#include <cstddef>
#include <deque>
#include <limits>
#include <map>
#include <memory>
#include <optional>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/container/flat_hash_set.h"
#include "absl/strings/str_cat.h"
#include "common/base/byte_units.h"
#include "common/base/status_macros.h"
#include "common/types/limits.h"
#include "common/types/objects/events.h"
#include "common/types/objects/history.h"
#include "common/types/objects/key.h"
#include "services/master/metadata/commands.h"
#include "services/master/metadata/events/pending_keys.h"
#include "services/master/metadata/objects/rule_table.h"
#include "services/master/metadata/objects/version_commands.h"
#include "services/master/metadata/requests.h"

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

namespace {

using Queue = PendingKeys::Queue;

constexpr size_t kBacklogTargetsMax = 1000;
// Bounds the time for which a call keeps the executor busy.
constexpr size_t kFetchedKeysMax = 512;
// Keys of one shard are read with one seek, and acknowledged with one command.
constexpr size_t kKeysPerShardMin = 16;

// Null unless the shard is served and has the target in its rules.
const mlog::TargetState* FindServed(const Shard& shard, uint64_t target) {
  const auto found = shard.targets().find(target);
  return !shard.serving() || found == shard.targets().end() || found->second.removed()
             ? nullptr
             : &found->second;
}

struct QueueStart {
  const Shard* shard;
  std::string after;  // a time and perhaps a key
};

// The shards whose queue has keys, and where the request starts in each; oldest first.
std::vector<QueueStart> ShardsWith(const MasterMachine& machine,
                                   const v1::FetchPendingKeysRequest& request, Queue queue,
                                   const std::set<ShardId>& withheld = {}) {
  std::map<uint32_t, std::string> cursors;
  for (const v1::FetchPendingKeysRequest::Cursor& cursor : request.cursors()) {
    if (cursor.retries() == (queue == Queue::kRetries)) {
      cursors[cursor.shard()] = OrderedBytes(cursor.unix_ms()) + cursor.key();
    }
  }
  std::vector<QueueStart> found;
  machine.ForEachShard([&](const Shard& shard) {
    const mlog::TargetState* const state = FindServed(shard, request.target());
    if (state == nullptr || withheld.contains(shard.id())) return;
    const PendingKeys pending(shard.auxiliary(), *state);
    if (pending.CountOf(queue) == 0) return;
    found.push_back(
        {&shard, std::max(OrderedBytes(pending.FirstOf(queue)), cursors[shard.id().value()])});
  });
  absl::c_stable_sort(found, [](const auto& a, const auto& b) { return a.after < b.after; });
  return found;
}

size_t ShareOf(size_t limit, size_t shard_count) {
  return std::max(kKeysPerShardMin, limit / std::max<size_t>(shard_count, 1) + 1);
}

// False if the key has more than it adds.
bool AddEntries(const Shard& shard, const mlog::TargetState& target, uint64_t lowest_generation,
                v1::PendingKey& out) {
  if (!shard.Selects(target, out.key())) return true;
  std::deque<ObjectRecord> oldest;
  bool whole = true;
  shard.ForEachEntry(out.key(), lowest_generation, [&](const ObjectRecord& entry) {
    if (UndeliveredOf(entry, target) == Undelivered::kNothing) return;
    oldest.push_front(entry.Copy());
    if (oldest.size() <= kPendingEntriesMax) return;
    oldest.pop_back();
    whole = false;
  });
  for (const ObjectRecord& entry : oldest) {
    v1::PendingKey::Entry& one = *out.add_entries();
    FillInfo(entry, *one.mutable_object());
    one.set_revision(NotesOf(entry).revision());
    one.set_only_attributes(UndeliveredOf(entry, target) == Undelivered::kAttributes);
  }
  return whole;
}

void FillPendingKey(const Shard& shard, const mlog::TargetState& target, const std::string& key,
                    v1::PendingKey& out) {
  const PendingKeys pending(shard.auxiliary(), target);
  const mlog::PendingRecord record = pending.Find(key).value_or(mlog::PendingRecord());
  out.set_key(key);
  out.set_shard(shard.id().value());
  out.set_upload(record.upload());
  out.set_since_unix_ms(record.since_unix_ms());
  out.set_failures(record.failures());
  out.set_error(record.error());
  out.set_retry_unix_ms(record.retry_unix_ms());
  mlog::PendingToken token;
  token.set_sequence(record.sequence());
  token.set_changed_unix_ms(record.changed_unix_ms());
  token.set_is_partial(!AddEntries(shard, target, record.lowest_generation(), out) ||
                       record.removals() > kPendingEntriesMax);
  if (!token.is_partial()) out.set_deleted_unix_ms(record.deleted_unix_ms());
  out.set_token(token.SerializeAsString());
  if (record.removals() == 0) return;
  pending.ForEachRemoval(key, [&out](Generation generation, const mlog::RemovalRecord& removal) {
    v1::PendingKey::Removal& one = *out.add_removals();
    one.set_generation(generation.value());
    one.set_version_id(removal.version_id());
    one.set_is_delete_marker(removal.is_delete_marker());
    one.set_modified_unix_ms(removal.modified_unix_ms());
    if (removal.has_remote_version_id()) one.set_remote_version_id(removal.remote_version_id());
    return static_cast<size_t>(out.removals_size()) < kPendingEntriesMax;
  });
}

class Fetch {
 public:
  Fetch(const MasterMachine& machine, const v1::FetchPendingKeysRequest& request,
        const std::set<ShardId>& withheld, v1::FetchPendingKeysResponse& response)
      : machine_(machine),
        withheld_(withheld),
        request_(request),
        skipped_(request.skip_keys().begin(), request.skip_keys().end()),
        response_(response) {}

  // Adds keys of a queue, up to a time, until the response has `limit`.
  void Add(Queue queue, uint64_t until_unix_ms, size_t limit) {
    const std::vector<QueueStart> shards = ShardsWith(machine_, request_, queue, withheld_);
    for (const auto& [shard, after] : shards) {
      const mlog::TargetState& target = *FindServed(*shard, request_.target());
      const PendingKeys pending(shard->auxiliary(), target);
      if (IsFull(limit) || pending.FirstOf(queue) > until_unix_ms) return;
      std::vector<std::string> keys;
      const auto collect = [&](uint64_t unix_ms, absl::string_view key) {
        if (unix_ms > until_unix_ms) return false;
        if (!skipped_.contains(key)) keys.emplace_back(key);
        return keys.size() < ShareOf(limit, shards.size());
      };
      pending.ForEach(queue, collect, after);
      for (const std::string& key : keys) {
        if (IsFull(limit)) return;
        if (ObjectDatabase* const database = shard->objects().database()) database->TrimCache();
        FillPendingKey(*shard, target, key, *response_.add_keys());
        bytes_ += response_.keys().rbegin()->ByteSizeLong();
      }
    }
  }

 private:
  bool IsFull(size_t limit) const {
    return static_cast<size_t>(response_.keys_size()) >= limit || bytes_ > kReplyBytesTarget;
  }

  const MasterMachine& machine_;
  const std::set<ShardId>& withheld_;
  const v1::FetchPendingKeysRequest& request_;
  const absl::flat_hash_set<absl::string_view> skipped_;
  v1::FetchPendingKeysResponse& response_;
  size_t bytes_ = 0;
};

mlog::AcknowledgePending::Key ToLogged(const v1::AcknowledgePendingKeysRequest::Key& done) {
  mlog::AcknowledgePending::Key logged;
  logged.set_key(done.key());
  *logged.mutable_token() = AuxiliaryTable::Parse<mlog::PendingToken>(done.token());
  logged.mutable_token()->DiscardUnknownFields();
  for (const v1::AcknowledgePendingKeysRequest::Delivery& delivery : done.deliveries()) {
    mlog::AcknowledgePending::Delivery& copy = *logged.add_deliveries();
    copy.set_generation(delivery.generation());
    copy.set_revision(delivery.revision());
    copy.set_remote_version_id(delivery.remote_version_id());
    copy.set_skipped(delivery.skipped());
  }
  *logged.mutable_removals() = done.removals();
  logged.set_error(done.error());
  logged.set_retry_after_ms(done.retry_after_ms());
  *logged.mutable_resend() = done.resend();
  logged.set_counts_repair(done.counts_repair());
  logged.set_damaged(done.damaged());
  logged.set_begun_upload(done.begun_upload());
  return logged;
}

}  // namespace

absl::Status Check(const v1::GetReplicationBacklogRequest& request) {
  return static_cast<size_t>(request.targets_size()) > kBacklogTargetsMax
             ? InvalidArgument("targets: more than 1000")
             : absl::OkStatus();
}

absl::Status Check(const v1::FetchPendingKeysRequest& request) {
  if (!request.only_key().empty()) RETURN_IF_ERROR(ValidateKey(request.only_key()));
  if (request.limit() > kPendingKeysMax) return InvalidArgument("limit is over 1024");
  if (static_cast<uint32_t>(request.cursors_size()) > 2 * kShardsMax) {
    return InvalidArgument("cursors: more than 131072");
  }
  return static_cast<size_t>(request.skip_keys_size()) > kSkippedKeysMax
             ? InvalidArgument("skip_keys: more than 4096")
             : absl::OkStatus();
}

absl::Status Check(const v1::AcknowledgePendingKeysRequest& request) {
  if (request.keys().empty() || static_cast<size_t>(request.keys_size()) > kPendingKeysMax ||
      request.ByteSizeLong() > kLogEntryBytesMax) {
    return InvalidArgument("keys: 1 to 1024 are needed, of at most 1 MiB in all");
  }
  for (const v1::AcknowledgePendingKeysRequest::Key& done : request.keys()) {
    RETURN_IF_ERROR(ValidateKey(done.key()));
    if (!PendingKeys::IsWithinLimits(done))
      return InvalidArgument("keys: an error, an id or a list is too long");
  }
  return absl::OkStatus();
}

void ReadReplicationBacklog(const MasterMachine& machine,
                            const v1::GetReplicationBacklogRequest& request,
                            v1::GetReplicationBacklogResponse& response) {
  std::map<uint64_t, v1::GetReplicationBacklogResponse::Backlog> backlogs;
  const auto add = [&backlogs](const Shard& shard, uint64_t id) {
    const mlog::TargetState* const state = FindServed(shard, id);
    if (state == nullptr) return;
    v1::GetReplicationBacklogResponse::Backlog& sum = backlogs[id];
    const PendingKeys pending(shard.auxiliary(), *state);
    for (const Queue queue : {Queue::kFresh, Queue::kFailing}) {
      if (pending.CountOf(queue) > 0 &&
          (sum.oldest_unix_ms() == 0 || pending.FirstOf(queue) < sum.oldest_unix_ms())) {
        sum.set_oldest_unix_ms(pending.FirstOf(queue));
      }
    }
    sum.set_target(id);
    sum.set_bucket(state->bucket());
    sum.set_shard_count(sum.shard_count() + 1);
    sum.set_keys(sum.keys() + state->keys());
    sum.set_bytes(sum.bytes() + state->bytes());
    sum.set_failing_keys(sum.failing_keys() + state->failing_keys());
    sum.set_first_copy(sum.first_copy() || state->first_copy_keys() > 0 ||
                       state->scan() != mlog::TargetState::SCAN_UNSPECIFIED);
  };
  const absl::flat_hash_set<uint64_t> named(request.targets().begin(), request.targets().end());
  machine.ForEachShard([&](const Shard& shard) {
    for (const uint64_t id : named) add(shard, id);
    if (!named.empty()) return;
    for (const auto& [id, state] : shard.targets()) add(shard, id);
  });
  for (auto& [id, backlog] : backlogs) *response.add_backlogs() = std::move(backlog);
}

std::vector<Prefetch> PlanPendingPrefetch(const MasterMachine& machine,
                                          const v1::FetchPendingKeysRequest& request) {
  std::vector<Prefetch> plan;
  const std::vector<QueueStart> shards = ShardsWith(machine, request, Queue::kFresh);
  const size_t limit = std::min<size_t>(request.limit(), kFetchedKeysMax);
  const size_t share = ShareOf(limit, shards.size());
  const auto skipped = std::make_shared<absl::flat_hash_set<absl::string_view>>(
      request.skip_keys().begin(), request.skip_keys().end());
  size_t planned = 0;
  for (const QueueStart& from : shards) {
    const Shard* const shard = from.shard;
    if (planned >= limit || shard->objects().database() == nullptr) break;
    const PendingKeys pending(shard->auxiliary(), *FindServed(*shard, request.target()));
    planned += std::min<uint64_t>(share, pending.CountOf(Queue::kFresh));
    const std::string queue = pending.QueuePrefix(Queue::kFresh);
    plan.emplace_back([reader = std::make_unique<AuxiliaryTable::Reader>(shard->auxiliary(), queue),
                       start = queue + from.after,
                       prefixes = std::array{RecordKey(shard->auxiliary().records().id(),
                                                       pending.RecordPosition("")),
                                             RecordKey(shard->objects().id(), "")},
                       store = shard->objects().database()->store(), skipped,
                       left = share]() mutable {
      absl::Status status;
      status.Update(reader->Scan(start, [&](absl::string_view position, absl::string_view) {
        const absl::string_view key =
            position.substr(PendingKeys::kKindPrefixBytes + sizeof(uint64_t));
        if (skipped->contains(key)) return true;
        for (const std::string& prefix : prefixes) {
          status.Update(
              store->Get(absl::StrCat(prefix, key), store::OrderedStore::Access::kNormal).status());
        }
        return --left > 0;
      }));
      return status;
    });
  }
  return plan;
}

void ReadPendingKeys(const MasterMachine& machine, const v1::FetchPendingKeysRequest& request,
                     uint64_t unix_ms, v1::FetchPendingKeysResponse& response,
                     const std::set<ShardId>& withheld) {
  constexpr uint64_t kNever = std::numeric_limits<uint64_t>::max();
  const size_t limit = std::min<size_t>(request.limit(), kFetchedKeysMax);
  response.set_supports_cursors(true);
  if (const std::string& key = request.only_key(); !key.empty()) {
    const Shard* const shard = machine.FindShard(machine.ShardOf(key));
    const mlog::TargetState* const target =
        shard == nullptr ? nullptr : FindServed(*shard, request.target());
    if (target != nullptr && PendingKeys(shard->auxiliary(), *target).Find(key).has_value()) {
      FillPendingKey(*shard, *target, key, *response.add_keys());
    }
    return;
  }
  Fetch fetch(machine, request, withheld, response);
  if (request.selection() == v1::FetchPendingKeysRequest::SELECTION_FAILING) {
    return fetch.Add(Queue::kFailing, kNever, limit);
  }
  // Neither kind of key may starve the other.
  const bool has_fresh = !ShardsWith(machine, request, Queue::kFresh, withheld).empty();
  fetch.Add(Queue::kRetries, unix_ms, has_fresh ? (limit + 2) / 4 : limit);
  fetch.Add(Queue::kFresh, kNever, limit);
}

bool MustBeApplied(const v1::AcknowledgePendingKeysRequest& request) {
  return absl::c_any_of(request.keys(), [](const v1::AcknowledgePendingKeysRequest::Key& key) {
    return !key.resend().empty() || !key.begun_upload().empty();
  });
}

absl::Status CheckApplicable(const MasterMachine& machine,
                             const v1::AcknowledgePendingKeysRequest& request) {
  if (!MustBeApplied(request)) return absl::OkStatus();
  for (const v1::AcknowledgePendingKeysRequest::Key& key : request.keys()) {
    RETURN_IF_ERROR(machine.Serving(machine.ShardOf(key.key())).status());
  }
  return absl::OkStatus();
}

std::vector<mlog::Command> PlanAcknowledgement(const MasterMachine& machine,
                                               const v1::AcknowledgePendingKeysRequest& request,
                                               uint64_t unix_ms) {
  std::map<ShardId, mlog::Command> by_shard;
  for (const v1::AcknowledgePendingKeysRequest::Key& done : request.keys()) {
    const Shard* const shard = machine.FindShard(machine.ShardOf(done.key()));
    if (shard == nullptr || FindServed(*shard, request.target()) == nullptr) continue;
    *by_shard[shard->id()].mutable_acknowledge_pending()->add_keys() = ToLogged(done);
  }
  std::vector<mlog::Command> commands;
  for (auto& [shard, command] : by_shard) {
    command.set_shard(shard.value());
    command.set_wall_unix_ms(unix_ms);
    command.mutable_acknowledge_pending()->set_target(request.target());
    commands.push_back(std::move(command));
  }
  return commands;
}

v1::ReplicationState ReplicationStateOf(const Shard& shard, const ObjectRecord& entry) {
  v1::ReplicationState worst = v1::REPLICATION_STATE_UNSPECIFIED;
  const mlog::BucketRules* const rules = ReplicationRulesOf(shard, entry.key());
  if (rules == nullptr) return worst;
  for (const mlog::ReplicationTargets::Target& rule : rules->replication().targets()) {
    const mlog::TargetState& target = shard.targets().at(rule.id());
    if (!shard.Selects(target, entry.key())) continue;
    if (UndeliveredOf(entry, target) != Undelivered::kNothing) {
      const auto record = target.failing_keys() == 0
                              ? std::nullopt
                              : PendingKeys(shard.auxiliary(), target).Find(entry.key());
      const bool failing = record.has_value() && record->failures() > 0;
      worst =
          std::max(worst, failing ? v1::REPLICATION_STATE_FAILED : v1::REPLICATION_STATE_PENDING);
      continue;
    }
    const mlog::EntryNotes notes = NotesOf(entry);
    const mlog::EntryNotes::Receipt* const receipt = FindReceipt(notes, rule.id());
    if (receipt != nullptr && !receipt->skipped())
      worst = std::max(worst, v1::REPLICATION_STATE_COMPLETED);
  }
  return worst;
}

}  // namespace ballast::master
