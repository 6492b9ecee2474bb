// SPDX-License-Identifier: Apache-2.0
#include "s3/events/notifier.h"

#include <algorithm>
#include <cstddef>
#include <iterator>
#include <string_view>
#include <unordered_set>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "catalog/config/destinations.h"
#include "catalog/documents/notification_rules.h"
#include "common/base/log.h"
#include "common/base/status_macros.h"
#include "common/base/uuid.h"
#include "common/env/clock.h"
#include "common/types/error.h"
#include "common/types/objects/events.h"
#include "s3/events/delivery_round.h"
#include "s3/events/webhook_sender.h"
#include "s3/integrations/brokers/sender.h"

namespace ballast::s3 {
namespace {

// Best effort, since a reservation also expires.
void ReleaseEvents(client::Client& client, GroupId group, v1::FetchEventsRequest request) {
  request.set_releases(true);
  client.metadata()
      .Ask<v1::FetchEventsResponse>(client::Target(group), request, EventCallControl(nullptr))
      .IgnoreError();
}

constexpr absl::Duration kIdlePoll = absl::Seconds(1);
constexpr absl::Duration kBusyPoll = absl::Milliseconds(100);
constexpr int kBusyPolls = 100;  // after each delivery
// If more retries fail in one round, the receiver is taken to be down.
constexpr size_t kIsolatedFailuresMax = 64;

absl::Status PausedWebhookError() {
  return absl::FailedPreconditionError("it is disabled or no longer configured");
}

}  // namespace

bool DeliverToBroker(client::Client& client, BrokerPool& pool, GroupId group,
                     const v1::FetchEventsRequest& fetch, client::Cancellation& stop) {
  const std::string target = TargetOfQueue(fetch.target());
  const bool retries = fetch.lane() == v1::FetchEventsRequest::LANE_RETRIES;
  bool delivered = false;
  int failed_rounds = 0;
  bool starts_with_one = false;
  absl::Status previous;
  for (absl::Duration pause; !stop.WaitFor(pause);) {
    const auto fetched = client.metadata().Ask<v1::FetchEventsResponse>(
        client::Target(group), fetch, EventCallControl(&stop));
    if (stop.cancelled()) break;
    if (!fetched.ok() || fetched->events().empty()) return delivered;
    BrokerRound round(
        BrokerRound::Events(fetched->events().pointer_begin(), fetched->events().pointer_end()));
    if (starts_with_one) round.StartWithOne(MakeSeed());
    pool.Publish(target, round, RealClock().SteadyNow(), stop);
    const bool is_news = std::exchange(previous, round.error()) != round.error();
    // Not cancellable, so that a clean stop does not repeat what was delivered.
    const absl::Status acknowledged = AcknowledgeEvents(
        client, group, fetch.target(), round.delivered(),
        stop.cancelled() ? BrokerRound::Events() : round.FailuresToRecord(retries, is_news),
        round.error().message(), EventCallControl(nullptr));
    delivered |= !round.delivered().empty();
    failed_rounds = round.delivered().empty() || !acknowledged.ok() ? failed_rounds + 1 : 0;
    // An occasional full batch finds the events that a partly working broker takes.
    starts_with_one = round.IsOutage() && failed_rounds % 4 != 0;
    // Another endpoint may be able to reach the broker.
    if (round.IsOutage()) ReleaseEvents(client, group, fetch);
    pause = BrokerPause(fetched->events_size(), failed_rounds);
  }
  ReleaseEvents(client, group, fetch);
  return delivered;
}

absl::StatusOr<std::shared_ptr<const BrokerPool::Configuration>> BrokerPool::ReadConfiguration(
    client::Cancellation& stop) {
  ASSIGN_OR_RETURN(const uint64_t generation, config::ReadGeneration(client_, &stop));
  {
    const absl::MutexLock lock(&mu_);
    if (configuration_ != nullptr && configuration_->generation == generation)
      return configuration_;
  }
  ASSIGN_OR_RETURN(const config::Stored stored, config::Read(client_));
  auto read = std::make_shared<const Configuration>(
      Configuration{stored.generation, BrokerEntriesOf(stored), stored.authorities});
  const absl::MutexLock lock(&mu_);
  if (!stored.lacks_key) configuration_ = read;
  return read;
}

absl::StatusOr<BrokerPool::Connection> BrokerPool::Take(const std::string& target,
                                                        client::Cancellation& stop) {
  RETURN_IF_ERROR(CheckConfirmed(client_, &stop));
  ASSIGN_OR_RETURN(const auto current, ReadConfiguration(stop));
  const std::string entry = EntryOfEventTarget(target);
  if (!current->entries.contains(entry)) {
    return absl::NotFoundError(
        absl::StrCat(entry, " is disabled or not configured; 'ballast webhook remove ", target,
                     " --force' removes its rules and events"));
  }
  Connection connection{.target = target, .generation = current->generation};
  {
    const absl::MutexLock lock(&mu_);
    const auto idle = absl::c_find_if(idle_, [&](const Connection& one) {
      return one.target == target && one.generation == current->generation;
    });
    if (idle != idle_.end()) {
      connection.sender = std::move(idle->sender);
      idle_.erase(idle);
      return connection;
    }
  }
  ASSIGN_OR_RETURN(connection.sender,
                   brokers::MakeSender(current->entries, entry, current->authorities));
  return connection;
}

void BrokerPool::Publish(const std::string& target, BrokerRound& round, SteadyTime begun,
                         client::Cancellation& stop) {
  absl::StatusOr<Connection> connection = Take(target, stop);
  if (!connection.ok()) {
    if (!stop.cancelled()) LogFailure(target, connection.status());
    const size_t count = round.NextBatch(absl::ZeroDuration()).size();
    return round.OnResults(
        std::vector<absl::Status>(count, absl::UnavailableError(connection.status().message())));
  }
  while (!stop.cancelled()) {
    std::vector<BrokerMessage> messages;
    for (const v1::Event* event : round.NextBatch(RealClock().SteadyNow() - begun)) {
      messages.push_back(
          {event->key(), std::string(EventName(event->type())), BrokerEventBody(*event, region_)});
    }
    if (messages.empty()) break;
    round.OnResults(connection->sender->Send(messages, DeliveryRound::kRequestTimeout, stop));
  }
  if (!round.error().ok() && !stop.cancelled()) LogFailure(target, round.error());
  const absl::MutexLock lock(&mu_);
  connection->used = RealClock().SteadyNow();
  idle_.push_front(*std::move(connection));
}

void BrokerPool::LogFailure(const std::string& target, const absl::Status& error) {
  {
    const SteadyTime now = RealClock().SteadyNow();
    const absl::MutexLock lock(&mu_);
    std::erase_if(logged_, [now](const auto& one) { return now - one.second >= absl::Minutes(1); });
    if (!logged_.emplace(target, now).second) return;
  }
  LogWarning("s3.broker_failed", {{"broker", target}, {"error", error.message()}});
}

void BrokerPool::CloseIdle() {
  std::list<Connection> closed;  // after the lock is released
  const absl::MutexLock lock(&mu_);
  const auto first = absl::c_find_if(idle_, [](const Connection& one) {
    return RealClock().SteadyNow() - one.used >= absl::Minutes(1);
  });
  closed.splice(closed.end(), idle_, first, idle_.end());
}

const BrokerRound::Events& BrokerRound::NextBatch(absl::Duration elapsed) {
  batch_.clear();
  if (unavailable_ || elapsed >= DeliveryRound::kStartsWithin) return batch_;
  std::unordered_set<std::string_view> blocked;
  for (const v1::Event* event : failed_) blocked.insert(event->key());
  Events later;
  for (const v1::Event* event : waiting_) {
    const bool is_next = IsAddedEventType(event->type()) || blocked.insert(event->key()).second;
    (is_next ? batch_ : later).push_back(event);
  }
  if (const auto position = std::exchange(first_, std::nullopt);
      position.has_value() && !batch_.empty()) {
    batch_ = Events{batch_[*position % batch_.size()]};
    std::erase(waiting_, batch_.front());
  } else {
    waiting_ = std::move(later);
  }
  return batch_;
}

void BrokerRound::OnResults(absl::Span<const absl::Status> results) {
  for (size_t i = 0; i < batch_.size(); ++i) {
    const absl::Status& result = results.at(i);
    (result.ok() ? delivered_ : failed_).push_back(batch_[i]);
    error_.Update(result);
    unavailable_ |= !result.ok() && !absl::IsInvalidArgument(result) && !absl::IsAborted(result);
  }
}

BrokerRound::Events BrokerRound::FailuresToRecord(bool retries, bool is_news) const {
  if (!IsOutage()) return failed_;
  if (!retries) return {failed_.front()};
  if (!is_news) return {};
  Events all = failed_;
  all.insert(all.end(), waiting_.begin(), waiting_.end());
  return all;
}

absl::Duration BrokerPause(int events, int failed_rounds) {
  // A round costs the masters a write to their log, so a worker that keeps up lets events accumulate.
  // The count is what a fetch returns of a single key.
  constexpr int kFewEvents = 64;
  if (failed_rounds > 0) return std::min(DeliveryBackoff(failed_rounds), absl::Seconds(4));
  return events < kFewEvents ? absl::Milliseconds(50) : absl::ZeroDuration();
}

Notifier::Notifier(client::Client& client, std::string region)
    : client_(client),
      region_(std::move(region)),
      caller_(MakeSeed()),
      webhooks_(client),
      brokers_(client, region_) {
  job_.Start({.name = "notifications", .interval = kIdlePoll, .first_delay = kIdlePoll},
             [this] { return Poll(); });
}

Notifier::~Notifier() {
  stop_.Cancel();
  job_.Stop();
  for (auto& [id, worker] : workers_) worker.thread.join();
}

void Notifier::SetAuditWebhooks(std::map<std::string, Webhook> webhooks) {
  const absl::MutexLock lock(&mu_);
  audit_webhooks_ = std::move(webhooks);
}

absl::StatusOr<Webhook> Notifier::OpenWebhook(const std::string& target) {
  if (IsAuditTarget(target)) {
    const absl::MutexLock lock(&mu_);
    if (audit_webhooks_.contains(target)) return audit_webhooks_.at(target);
  } else if (auto webhook = webhooks_.Open(target); !webhook.ok() || !webhook->paused) {
    return webhook;
  }
  return PausedWebhookError();
}

JobResult Notifier::Poll() {
  for (auto it = workers_.begin(); it != workers_.end();) {
    const bool done = it->second.done;
    if (done) it->second.thread.join();
    it = done ? workers_.erase(it) : std::next(it);
  }
  brokers_.CloseIdle();
  const auto groups = client_.metadata().routing().Groups();
  absl::Status status = groups.status();
  for (const GroupId group : groups.value_or(std::vector<GroupId>())) {
    status.Update(StartWorkers(group));
  }
  busy_polls_ = delivered_.exchange(false) ? kBusyPolls : std::max(busy_polls_ - 1, 0);
  return {status, busy_polls_ > 0 ? kBusyPoll : kIdlePoll};
}

absl::Status Notifier::StartWorkers(GroupId group) {
  v1::GetEventBacklogRequest request;
  request.set_qualified(true);
  const auto response = client_.metadata().Ask<v1::GetEventBacklogResponse>(
      client::Target(group), request, EventCallControl(&stop_));
  if (!response.ok() || response->backlogs().empty()) return response.status();
  if (absl::Status confirmed = CheckConfirmed(client_, &stop_); !confirmed.ok()) {
    return absl::IsFailedPrecondition(confirmed) ? absl::OkStatus() : confirmed;
  }
  for (const auto& backlog : response->backlogs()) {
    if (IsBrokerTarget(TargetOfQueue(backlog.target()))) {
      for (uint32_t slice = 0; slice < kEventSlices; ++slice) {
        if (((backlog.fresh_slices() >> slice) & 1) == 0) continue;
        RETURN_IF_ERROR(
            StartWorker(group, backlog.target(), v1::FetchEventsRequest::LANE_FRESH, slice));
      }
    } else if (!backlog.all_failing()) {
      RETURN_IF_ERROR(StartWorker(group, backlog.target(), v1::FetchEventsRequest::LANE_FRESH));
    }
    if (backlog.retry_due()) {
      RETURN_IF_ERROR(StartWorker(group, backlog.target(), v1::FetchEventsRequest::LANE_RETRIES));
    }
  }
  return absl::OkStatus();
}

absl::Status Notifier::StartWorker(GroupId group, const std::string& queue, Lane lane,
                                   std::optional<uint32_t> slice) {
  Worker& worker = workers_[{group, queue, lane, slice}];
  if (worker.thread.joinable()) return absl::OkStatus();
  v1::FetchEventsRequest fetch;
  fetch.set_target(queue);
  fetch.set_caller(caller_);
  fetch.set_lane(lane);
  if (slice.has_value()) fetch.set_slice(*slice);
  try {
    worker.thread = std::thread([this, &worker, group, fetch] {
      const std::string target = TargetOfQueue(fetch.target());
      // A kind of a later release is left to its endpoints.
      if (IsEventTargetName(target) || (IsAuditTarget(target) && OpenWebhook(target).ok()))
        DeliverToWebhook(group, fetch);
      if (IsBrokerTarget(target) && DeliverToBroker(client_, brokers_, group, fetch, stop_))
        delivered_ = true;
      worker.done = true;
    });
  } catch (const std::system_error&) {  // out of threads: the events wait for the next round
    workers_.erase({group, queue, lane, slice});
    return absl::ResourceExhaustedError("cannot start a thread");
  }
  return absl::OkStatus();
}

void Notifier::DeliverToWebhook(GroupId group, const v1::FetchEventsRequest& fetch) {
  const std::string target = TargetOfQueue(fetch.target());
  const bool retries = fetch.lane() == v1::FetchEventsRequest::LANE_RETRIES;
  WebhookSender sender;
  int failed_rounds = 0;
  for (absl::Duration pause; !stop_.WaitFor(pause);) {
    const auto fetched = client_.metadata().Ask<v1::FetchEventsResponse>(
        client::Target(group), fetch, EventCallControl(&stop_));
    if (!fetched.ok() || fetched->events().empty()) return;
    DeliveryRound round({fetched->events().begin(), fetched->events().end()},
                        fetched->records_failures());
    if (retries) round.StartAt(MakeSeed());
    const absl::StatusOr<Webhook> webhook = OpenWebhook(target);
    absl::Status status = webhook.status();
    if (status == PausedWebhookError()) return;
    std::vector<const v1::Event*> finished;
    if (webhook.ok()) {
      const auto body_of = [&](const v1::Event& one) {
        return EventBodyFor(*webhook, one, region_);
      };
      status = sender.Send(*webhook, body_of, round, stop_);
      finished = round.delivered();
    } else if (ReasonOf(status) == v1::REASON_OBJECT_NOT_FOUND) {
      for (const v1::Event& event : fetched->events()) finished.push_back(&event);
      LogWarning("s3.events_discarded", {{"removed_webhook", target}, {"events", finished.size()}});
      status = absl::OkStatus();
    }
    // Not cancellable, so that a clean stop does not repeat what was delivered.
    const absl::Status acknowledged =
        AcknowledgeEvents(client_, group, fetch.target(), finished, round.failed(),
                          status.message(), EventCallControl(nullptr));
    status.Update(acknowledged);
    if (acknowledged.ok() && (!finished.empty() || (!retries && round.SetsFailuresAside()))) {
      failed_rounds = 0;
      pause = finished.empty() ? kBusyPoll : BrokerPause(fetched->events_size(), 0);
      delivered_ = true;
    } else if (acknowledged.ok() && retries && round.failed().size() <= kIsolatedFailuresMax &&
               std::ssize(round.failed()) == fetched->events_size()) {
      // The masters delay each of these keys. A long pause here would delay other keys' retries.
      pause = std::min(DeliveryBackoff(++failed_rounds), kIdlePoll);
      LogWarning("s3.webhook_failed", {{"webhook", target}, {"error", status.message()}});
    } else if (!stop_.cancelled()) {
      failed_rounds = std::min(failed_rounds + 1, 100);
      pause = DeliveryBackoff(failed_rounds);
      LogWarning("s3.webhook_failed", {{"webhook", target},
                                       {"error", status.message()},
                                       {"retry_in", absl::FormatDuration(pause)}});
    }
  }
}

}  // namespace ballast::s3
