// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "absl/synchronization/mutex.h"
#include "client/public/cancellation.h"
#include "common/env/periodic_job.h"
#include "common/env/steady_condition.h"
#include "protos/events.pb.h"
#include "s3/api/call.h"
#include "s3/events/notifier.h"

namespace ballast::s3 {

// One endpoint's events of reads, or audit entries, for one target. One job delivers them from memory. Another moves those that fail
// or wait to the durable queue, so a target that hangs holds only one batch. Events are dropped, and that is logged,
// only if the memory is full and the masters take none. Thread-safe.
class ReadQueue {
 public:
  // Removes the events that it has disposed of. They fit into one AddEventsRequest.
  using Sink = std::function<absl::Status(std::vector<v1::Event>&, client::Cancellation&)>;

  // Throws std::system_error if the process may have no more threads.
  ReadQueue(std::string target, size_t bytes_max, Sink deliver, Sink store);
  // Stores what is left.
  ~ReadQueue();

  // Never waits for the target. If the memory is full it waits for the masters, unless they fail.
  void Push(const v1::Event& event);
  bool IsEmpty();

 private:
  struct Waiting {
    std::string event;  // serialized
    SteadyTime due;     // to be stored
  };

  JobResult Deliver();
  JobResult Store();
  // Hands the oldest events to the sink. Those that it leaves are due to be stored, and make it an error.
  absl::Status Drain(const Sink& sink, client::Cancellation& stop);

  const std::string target_;
  const size_t bytes_max_;
  const Sink deliver_;
  const Sink store_;
  client::Cancellation stop_;
  client::Cancellation never_;  // storing is not cancelled, which would store events twice
  absl::Mutex mu_;
  SteadyCondition drained_;
  std::deque<Waiting> waiting_ ABSL_GUARDED_BY(mu_);
  size_t bytes_ ABSL_GUARDED_BY(mu_) = 0;           // of `waiting_`
  uint64_t dropped_ ABSL_GUARDED_BY(mu_) = 0;       // and not yet logged
  bool target_fails_ ABSL_GUARDED_BY(mu_) = false;  // so delivery is paused
  bool store_fails_ ABSL_GUARDED_BY(mu_) = false;
  PeriodicJob store_job_;
  PeriodicJob deliver_job_;
};

// Sends what one endpoint reports without a log entry: the s3:ObjectAccessed events
// (docs/s3/notifications.md#choose-the-events) and the audit entries. Thread-safe. The arguments outlive it.
class ReadEvents {
 public:
  ReadEvents(client::Client& client, Notifier& notifier) : client_(client), notifier_(notifier) {}

  // After `operation` has succeeded. Requires: call.accessed is set.
  void OnAccess(const Call& call, absl::string_view operation);
  // Delivers the event, or moves it to the durable backlog.
  void Push(const std::string& target, const v1::Event& event);

 private:
  ReadQueue::Sink DeliveryTo(const std::string& target);

  client::Client& client_;
  Notifier& notifier_;
  absl::Mutex mu_;
  std::map<std::string, std::shared_ptr<ReadQueue>> queues_ ABSL_GUARDED_BY(mu_);
};

}  // namespace ballast::s3
