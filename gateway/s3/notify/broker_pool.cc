// SPDX-License-Identifier: Apache-2.0
#include "gateway/s3/notify/broker_pool.h"

#include <vector>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "common/base/log.h"
#include "common/base/status_macros.h"
#include "common/env/clock.h"
#include "gateway/s3/brokers/sender.h"
#include "gateway/s3/model/broker_targets.h"
#include "gateway/s3/model/event_targets.h"
#include "gateway/s3/model/notification_rules.h"
#include "gateway/s3/model/unconfirmed_copy.h"
#include "gateway/s3/notify/delivery_round.h"
#include "gateway/s3/notify/event_record.h"

namespace ballast::s3 {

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

}  // namespace ballast::s3
