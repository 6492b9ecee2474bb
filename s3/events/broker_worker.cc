// SPDX-License-Identifier: Apache-2.0
#include "s3/events/broker_worker.h"

#include <algorithm>
#include <string>
#include <string_view>
#include <unordered_set>
#include <utility>
#include <vector>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "catalog/config/destinations.h"
#include "catalog/config/webhooks.h"
#include "catalog/documents/notification_rules.h"
#include "common/base/log.h"
#include "common/base/status_macros.h"
#include "common/base/uuid.h"
#include "common/env/clock.h"
#include "common/types/objects/events.h"
#include "s3/events/delivery_round.h"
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

}  // namespace ballast::s3
