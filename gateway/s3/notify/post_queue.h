// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "common/env/periodic_job.h"
#include "common/env/steady_condition.h"
#include "gateway/s3/notify/webhook_sender.h"

namespace ballast::s3 {

// Posts messages that belong to no log entry, so they wait in memory. A message is repeated until
// it gets a 2xx response, in any order. The oldest are dropped and logged when the queue is full, and
// after a day. The job fails while the receiver does. Thread-safe.
class PostQueue {
 public:
  // Called before each round. NOT_FOUND drops the messages.
  using Receiver = std::function<absl::StatusOr<Webhook>()>;

  PostQueue(std::string job, std::string webhook, Receiver receiver);
  // Waits up to two seconds for a receiver that works.
  ~PostQueue();

  void SetReceiver(Receiver receiver);
  // Never waits for the receiver.
  void Push(std::string body);

 private:
  struct Message {
    std::string body;
    SteadyTime expires;
  };

  JobResult RunRound();
  // Removes from `batch` what was delivered.
  absl::Status Send(const Receiver& receiver, std::vector<Message>& batch);

  const std::string job_name_;
  const std::string webhook_;
  const size_t bytes_max_;
  WebhookSender sender_;  // of the job
  client::Cancellation stop_;
  absl::Mutex mu_;
  SteadyCondition round_ended_;
  Receiver receiver_ ABSL_GUARDED_BY(mu_);
  std::deque<Message> waiting_ ABSL_GUARDED_BY(mu_);
  size_t bytes_ ABSL_GUARDED_BY(mu_) = 0;      // of `waiting_`
  uint64_t dropped_ ABSL_GUARDED_BY(mu_) = 0;  // and not yet logged
  int failed_rounds_ ABSL_GUARDED_BY(mu_) = 0;
  bool idle_ ABSL_GUARDED_BY(mu_) = true;  // nothing waits or is in flight
  std::unique_ptr<PeriodicJob> job_;       // started by the first message
};

}  // namespace ballast::s3
