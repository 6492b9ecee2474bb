// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <atomic>
#include <cstdint>
#include <map>
#include <string>
#include <thread>
#include <tuple>
#include <utility>
#include <vector>

#include "client/client_parts.h"
#include "common/env/periodic_job.h"
#include "gateway/s3/model/webhooks.h"
#include "protos/events.pb.h"

namespace ballast::s3 {

// Delivers the events that the shards have queued (docs/internals/protocols/events.md). One thread polls the
// groups, and each webhook has a thread for every group that holds events for it, and another for retries.
// So neither a dead webhook, a dead group nor a failing event stops the others.
//
// Guarantees: an event is acknowledged only after a 2xx response, or if its webhook was removed.
// Ownership: the client outlives it.
class Notifier {
 public:
  Notifier(client::Client& client, std::string region);
  ~Notifier();

 private:
  using Lane = v1::FetchEventsRequest::Lane;
  struct Worker {
    std::thread thread;
    std::atomic<bool> done{false};
  };

  JobResult Poll();
  absl::Status StartWorkers(GroupId group);
  absl::Status StartWorker(GroupId group, const std::string& target, Lane lane);
  // Returns when the group has nothing more for this endpoint to deliver.
  void RunWorker(GroupId group, const std::string& target, Lane lane);

  client::Client& client_;
  const std::string region_;
  const uint64_t caller_;
  Webhooks webhooks_;
  client::Cancellation stop_;
  std::atomic<bool> delivered_{false};                                // since the last poll
  std::map<std::tuple<GroupId, std::string, Lane>, Worker> workers_;  // of the polling thread
  int busy_polls_ = 0;                                                // left; of the polling thread
  PeriodicJob job_;
};

}  // namespace ballast::s3
