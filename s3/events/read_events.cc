// SPDX-License-Identifier: Apache-2.0
#include "s3/events/read_events.h"

#include <set>
#include <system_error>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "catalog/config/destinations.h"
#include "catalog/documents/notification_rules.h"
#include "common/base/log.h"
#include "common/base/status_macros.h"
#include "common/env/clock.h"
#include "common/env/memory_budget.h"
#include "common/types/objects/events.h"
#include "s3/api/access/permissions.h"
#include "s3/events/delivery_round.h"
#include "s3/events/webhook_sender.h"

namespace ballast::s3 {
namespace {

v1::Event AccessEvent(const Call& call, v1::EventType type) {
  const v1::ObjectInfo& object = *call.accessed;
  v1::Event event;
  event.set_type(type);
  event.set_key(call.key());
  event.set_unix_ms(call.begun_unix_ms);
  event.set_generation(object.generation());
  event.set_version_id(object.version_id());
  event.set_size_bytes(object.size_bytes());
  event.set_crc32c(object.crc32c());
  *event.mutable_metadata() = object.metadata();
  v1::EventOrigin& origin = *event.mutable_origin();
  origin.set_principal(call.caller.access_key_id);
  origin.set_source_address(std::string(SourceAddressOf(call.received)));
  origin.set_request_id(std::string(call.response.FindHeader("x-amz-request-id")));
  return event;
}

// Sets each event's sequence to its index.
BrokerRound::Events NumberEvents(std::vector<v1::Event>& events) {
  BrokerRound::Events numbered;
  for (v1::Event& event : events) {
    event.set_sequence(numbered.size());
    numbered.push_back(&event);
  }
  return numbered;
}

// Erases the numbered events that have the sequences of `done`.
void EraseEvents(const BrokerRound::Events& done, std::vector<v1::Event>& events) {
  std::vector<bool> erased(events.size());
  for (const v1::Event* event : done) erased[event->sequence()] = true;
  std::erase_if(events,
                [&erased](const v1::Event& event) -> bool { return erased[event.sequence()]; });
}

// Each group takes those of its shards.
absl::Status StoreReadEvents(client::Client& client, const std::string& target,
                             std::vector<v1::Event>& events) {
  ASSIGN_OR_RETURN(const std::vector<GroupId> groups, client.metadata().routing().Groups());
  absl::Status status;
  for (const GroupId group : groups) {
    if (events.empty()) break;
    v1::AddEventsRequest request;
    request.set_target(IsAuditTarget(target) ? target : ReadQueueOf(target));
    for (const v1::Event* event : NumberEvents(events)) *request.add_events() = *event;
    const auto response = client.metadata().Ask<v1::AddEventsResponse>(
        client::Target(group), request, EventCallControl(nullptr));
    status.Update(response.status());
    if (!response.ok()) continue;
    BrokerRound::Events added;
    for (const uint32_t index : response->added()) {
      if (index < events.size()) added.push_back(&events[index]);
    }
    EraseEvents(added, events);
  }
  return status;
}

constexpr absl::Duration kReadStoredAfter = absl::Seconds(1);
constexpr absl::Duration kReadStoreInterval = absl::Milliseconds(250);
constexpr absl::Duration kReadDeliveryBackoff = absl::Seconds(2);
constexpr absl::Duration kReadPushTimeout = absl::Seconds(5);

}  // namespace

void ReadEvents::OnAccess(const Call& call, absl::string_view operation) {
  const v1::EventType type = ReadEventOf(operation);
  if (type == v1::EVENT_TYPE_UNSPECIFIED) return;
  const auto rules = LoadNotifications(call.bucket.notification, EventBit(type));
  if (!rules.ok()) return;
  v1::Event event = AccessEvent(call, type);
  std::set<std::string> notified;
  for (const v1::Subscription& rule : rules->subscriptions()) {
    if (absl::StartsWith(call.name.key, rule.prefix()) &&
        absl::EndsWith(call.name.key, rule.suffix()) && notified.insert(rule.target()).second) {
      event.set_subscription_id(rule.id());
      Push(rule.target(), event);
    }
  }
}

ReadQueue::Sink ReadEvents::DeliveryTo(const std::string& target) {
  if (IsBrokerTarget(target)) {
    return [this, target](std::vector<v1::Event>& events, client::Cancellation& stop) {
      BrokerRound round(NumberEvents(events));
      notifier_.brokers().Publish(target, round, RealClock().SteadyNow(), stop);
      EraseEvents(round.delivered(), events);
      return absl::Status(round.error());
    };
  }
  return [this, target, sender = std::make_shared<WebhookSender>()](
             std::vector<v1::Event>& events, client::Cancellation& stop) -> absl::Status {
    const absl::StatusOr<Webhook> webhook = notifier_.OpenWebhook(target);
    if (absl::IsNotFound(webhook.status())) events.clear();
    RETURN_IF_ERROR(webhook.status());
    RETURN_IF_ERROR(CheckConfirmed(client_, &stop));
    // Under different keys, the reads of one object are posted concurrently.
    std::vector<v1::Event> posts;
    for (const v1::Event* event : NumberEvents(events)) {
      posts.emplace_back().set_sequence(event->sequence());
      posts.back().set_key(absl::StrCat("read ", event->sequence()));
    }
    DeliveryRound round(std::move(posts));
    const auto body_of = [&](const v1::Event& post) {
      return EventBodyFor(*webhook, events[post.sequence()], notifier_.region());
    };
    absl::Status status = sender->Send(*webhook, body_of, round, stop);
    EraseEvents(round.delivered(), events);
    return status;
  };
}

void ReadEvents::Push(const std::string& target, const v1::Event& event) {
  constexpr size_t kQueuesKept = 5 * Webhooks::kCountMax;  // more than there can be targets
  std::shared_ptr<ReadQueue> queue;
  std::map<std::string, std::shared_ptr<ReadQueue>> retired;  // they end without the lock
  try {
    const absl::MutexLock lock(&mu_);
    if (!queues_.contains(target)) {
      if (queues_.size() >= kQueuesKept) retired.swap(queues_);
      const auto store = [this, target](std::vector<v1::Event>& events, client::Cancellation&) {
        return StoreReadEvents(client_, target, events);
      };
      queues_.emplace(target,
                      std::make_shared<ReadQueue>(target, ProcessMemoryBudget().queue_bytes / 4,
                                                  DeliveryTo(target), store));
    }
    queue = queues_.at(target);
  } catch (const std::system_error&) {  // out of threads
    std::vector<v1::Event> events = {event};
    StoreReadEvents(client_, target, events).IgnoreError();
    if (!events.empty())
      LogWarning("s3.read_events_dropped", {{"target", target}, {"count", events.size()}});
    return;
  }
  queue->Push(event);
}

ReadQueue::ReadQueue(std::string target, size_t bytes_max, Sink deliver, Sink store)
    : target_(std::move(target)),
      bytes_max_(bytes_max),
      deliver_(std::move(deliver)),
      store_(std::move(store)) {
  store_job_.Start({.name = "read_events_store", .interval = kReadStoreInterval},
                   [this] { return Store(); });
  deliver_job_.Start({.name = "read_events", .interval = absl::Minutes(1)},
                     [this] { return Deliver(); });
}

ReadQueue::~ReadQueue() {
  stop_.Cancel();
  deliver_job_.Stop();
  store_job_.Stop();
  // A second try outlasts an election, or the end of a migration.
  for (int failures = 0; failures < 2 && !IsEmpty();) {
    if (Drain(store_, never_).ok()) continue;
    ++failures;
    never_.WaitFor(kReadStoreInterval);
  }
  if (const uint64_t lost = dropped_ + waiting_.size(); lost > 0)
    LogWarning("s3.read_events_dropped", {{"target", target_}, {"count", lost}});
}

bool ReadQueue::IsEmpty() {
  const absl::MutexLock lock(&mu_);
  return waiting_.empty();
}

void ReadQueue::Push(const v1::Event& event) {
  Waiting one{event.SerializeAsString(), RealClock().SteadyNow() + kReadStoredAfter};
  const absl::MutexLock lock(&mu_);
  if (bytes_ >= bytes_max_ && !store_fails_) {
    store_job_.Wake();
    drained_.WaitFor(mu_, kReadPushTimeout, [this]() ABSL_NO_THREAD_SAFETY_ANALYSIS {
      return bytes_ < bytes_max_ || store_fails_;
    });
  }
  if (bytes_ >= bytes_max_) {
    ++dropped_;
    return;
  }
  bytes_ += one.event.size();
  waiting_.push_back(std::move(one));
  if (waiting_.size() == 1 && !target_fails_) deliver_job_.Wake();
}

absl::Status ReadQueue::Drain(const Sink& sink, client::Cancellation& stop) {
  std::vector<std::string> taken;
  {
    const absl::MutexLock lock(&mu_);
    size_t bytes = 0;
    while (!waiting_.empty() && taken.size() < kAcknowledgedEventsMax &&
           bytes < kAddedEventsBytesMax / 2) {
      bytes += taken.emplace_back(std::move(waiting_.front().event)).size();
      waiting_.pop_front();
    }
    bytes_ -= bytes;
    drained_.NotifyAll();
  }
  if (taken.empty()) return absl::OkStatus();
  std::vector<v1::Event> events;
  for (const std::string& bytes : taken) {
    if (!events.emplace_back().ParseFromString(bytes)) events.pop_back();
  }
  const size_t invalid = taken.size() - events.size();
  const absl::Status status = sink(events, stop);
  const absl::MutexLock lock(&mu_);
  dropped_ += invalid;
  for (const v1::Event& event : events) {
    waiting_.push_front({event.SerializeAsString(), RealClock().SteadyNow()});
    bytes_ += waiting_.front().event.size();
  }
  if (events.empty()) return absl::OkStatus();
  return status.ok() ? absl::UnavailableError("some events were not taken") : status;
}

JobResult ReadQueue::Deliver() {
  JobResult result = Drain(deliver_, stop_);
  result.has_own_finding = true;  // that of the backlog
  const absl::MutexLock lock(&mu_);
  target_fails_ = !result.status.ok();
  if (!waiting_.empty()) result.pause = absl::ZeroDuration();
  if (target_fails_) result.pause = kReadDeliveryBackoff;
  return result;
}

JobResult ReadQueue::Store() {
  const auto is_due = [this]() ABSL_NO_THREAD_SAFETY_ANALYSIS {
    return !waiting_.empty() &&
           (bytes_ >= bytes_max_ / 2 || waiting_.front().due <= RealClock().SteadyNow());
  };
  bool stores = false;
  uint64_t dropped = 0;
  {
    const absl::MutexLock lock(&mu_);
    stores = target_fails_ || is_due();
    dropped = std::exchange(dropped_, 0);
  }
  if (dropped > 0) LogWarning("s3.read_events_dropped", {{"target", target_}, {"count", dropped}});
  JobResult result = stores ? Drain(store_, never_) : absl::OkStatus();
  const absl::MutexLock lock(&mu_);
  store_fails_ = !result.status.ok();
  drained_.NotifyAll();
  if (!store_fails_ && is_due()) result.pause = absl::ZeroDuration();
  return result;
}

}  // namespace ballast::s3
