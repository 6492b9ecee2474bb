// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <atomic>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <thread>
#include <tuple>
#include <utility>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "catalog/config/webhooks.h"
#include "client/client.h"
#include "common/env/periodic_job.h"
#include "protos/events.pb.h"
#include "s3/events/broker_worker.h"

namespace ballast::s3 {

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
