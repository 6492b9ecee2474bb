// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <atomic>
#include <cstdint>
#include <list>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <thread>
#include <tuple>
#include <utility>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/synchronization/mutex.h"
#include "absl/time/time.h"
#include "absl/types/span.h"
#include "catalog/config/minio_config.h"
#include "catalog/config/webhooks.h"
#include "client/client.h"
#include "common/base/steady_time.h"
#include "common/env/periodic_job.h"
#include "common/types/ids.h"
#include "protos/events.pb.h"

namespace ballast::s3 {

// Decides which of the fetched events are published together, and what the masters are told. Pure.
//
// Guarantees: a change is published only after the broker has confirmed the earlier ones of its key.
// Reads have no order. A refused message holds back only its key; any other failure ends the round.
class BrokerRound {
 public:
  using Events = std::vector<const v1::Event*>;

  // `events` outlive it, and those of a key are in order.
  explicit BrokerRound(Events events) : waiting_(std::move(events)) {}

  // Makes the first batch a single event, so that a broker that is still failing gets few duplicates.
  // `position` chooses it.
  void StartWithOne(uint64_t position) { first_ = position; }

  // Empty when the round is over. `elapsed` counts from the response to the fetch.
  const Events& NextBatch(absl::Duration elapsed);
  // One for each event of that batch, as BrokerSender returns them.
  void OnResults(absl::Span<const absl::Status> results);

  const Events& delivered() const { return delivered_; }
  // The events whose keys the masters should delay. An outage only has its error recorded, so that the backlog
  // drains at full speed afterwards: with one fresh key, or with the `retries` if that error `is_news`.
  Events FailuresToRecord(bool retries, bool is_news) const;
  // OK unless an event has failed.
  const absl::Status& error() const { return error_; }
  // Nothing was delivered, and no particular event is the cause.
  bool IsOutage() const { return unavailable_ && delivered_.empty(); }

 private:
  Events waiting_;
  Events batch_;
  Events delivered_;
  Events failed_;
  std::optional<uint64_t> first_;
  absl::Status error_;
  bool unavailable_ = false;
};

// The wait before the next fetch, after a round of `events`, and so many `failed_rounds` in a row.
absl::Duration BrokerPause(int events, int failed_rounds);

// An endpoint's connections to brokers. Each round uses the current stored configuration.
//
// Concurrency: thread-safe; concurrent rounds have separate connections. The client outlives it.
class BrokerPool {
 public:
  BrokerPool(client::Client& client, std::string region)
      : client_(client), region_(std::move(region)) {}

  // Runs the round, which began at `begun`, to its end or until `stop`. A target whose entry is
  // missing, invalid or unreadable fails like one that is down.
  void Publish(const std::string& target, BrokerRound& round, SteadyTime begun,
               client::Cancellation& stop);

  // Closes the connections that were not used for a minute.
  void CloseIdle();

 private:
  struct Configuration {
    uint64_t generation = 0;
    config::Settings entries;
    std::string authorities;
  };
  struct Connection {
    std::string target;
    uint64_t generation = 0;  // of the configuration
    std::unique_ptr<BrokerSender> sender = nullptr;
    SteadyTime used = {};
  };

  absl::StatusOr<std::shared_ptr<const Configuration>> ReadConfiguration(
      client::Cancellation& stop);
  absl::StatusOr<Connection> Take(const std::string& target, client::Cancellation& stop);
  // At most once a minute for each target.
  void LogFailure(const std::string& target, const absl::Status& error);

  client::Client& client_;
  const std::string region_;
  absl::Mutex mu_;
  std::shared_ptr<const Configuration> configuration_ ABSL_GUARDED_BY(mu_);
  std::list<Connection> idle_ ABSL_GUARDED_BY(mu_);  // the most recently used first
  std::map<std::string, SteadyTime> logged_ ABSL_GUARDED_BY(mu_);
};

// Delivers a group's events that `fetch` selects to their broker, until none
// is left for this endpoint, or until `stop`. Only confirmed events are removed. Returns whether there were any.
bool DeliverToBroker(client::Client& client, BrokerPool& pool, GroupId group,
                     const v1::FetchEventsRequest& fetch, client::Cancellation& stop);

// Delivers the events that the shards have queued. One thread polls the
// groups, and each queue has a thread for every group that holds events for it (a broker's up to four), and another
// for retries. So neither a dead target, a dead group nor a failing event stops the others.
//
// Guarantees: an event is acknowledged only after a 2xx response or a broker's confirmation, or if its webhook was removed.
// Only the acknowledgement changes replicated state. A crash, a new leader or a shard migration
// before it therefore repeats an event, and never loses one.
// Ownership: the client outlives it.
class Notifier {
 public:
  Notifier(client::Client& client, std::string region);
  ~Notifier();

  BrokerPool& brokers() { return brokers_; }
  const std::string& region() const { return region_; }

  // Replaces those that this endpoint delivers to, by their targets.
  void SetAuditWebhooks(std::map<std::string, Webhook> webhooks);
  // The receiver of a target that is not a broker. OBJECT_NOT_FOUND if its events are to be discarded, and
  // FAILED_PRECONDITION if they wait until it is configured.
  absl::StatusOr<Webhook> OpenWebhook(const std::string& target);

 private:
  using Lane = v1::FetchEventsRequest::Lane;
  using WorkerId = std::tuple<GroupId, std::string, Lane, std::optional<uint32_t>>;
  struct Worker {
    std::thread thread;
    std::atomic<bool> done{false};
  };

  JobResult Poll();
  absl::Status StartWorkers(GroupId group);
  absl::Status StartWorker(GroupId group, const std::string& queue, Lane lane,
                           std::optional<uint32_t> slice = std::nullopt);
  // Returns when the group has nothing more for this endpoint to deliver.
  void DeliverToWebhook(GroupId group, const v1::FetchEventsRequest& fetch);

  client::Client& client_;
  const std::string region_;
  const uint64_t caller_;
  Webhooks webhooks_;
  BrokerPool brokers_;
  absl::Mutex mu_;
  std::map<std::string, Webhook> audit_webhooks_ ABSL_GUARDED_BY(mu_);
  client::Cancellation stop_;
  std::atomic<bool> delivered_{false};  // since the last poll
  std::map<WorkerId, Worker> workers_;  // of the polling thread
  int busy_polls_ = 0;                  // left; of the polling thread
  PeriodicJob job_;
};

}  // namespace ballast::s3
