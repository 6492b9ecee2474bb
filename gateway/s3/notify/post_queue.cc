// SPDX-License-Identifier: Apache-2.0
#include "gateway/s3/notify/post_queue.h"

#include <algorithm>
#include <system_error>
#include <utility>

#include "absl/strings/str_cat.h"
#include "common/base/log.h"
#include "common/base/status_macros.h"
#include "common/env/clock.h"
#include "common/env/memory_budget.h"

namespace ballast::s3 {
namespace {

constexpr size_t kPostBatchMax = 256;
constexpr absl::Duration kPostLifetime = absl::Hours(24);
constexpr absl::Duration kPostBackoffMax = absl::Seconds(4);
constexpr absl::Duration kPostFlushTimeout = absl::Seconds(2);

}  // namespace

PostQueue::PostQueue(std::string job, std::string webhook, Receiver receiver)
    : job_name_(std::move(job)),
      webhook_(std::move(webhook)),
      bytes_max_(ProcessMemoryBudget().queue_bytes / 4),
      receiver_(std::move(receiver)) {}

PostQueue::~PostQueue() {
  {
    const absl::MutexLock lock(&mu_);
    round_ended_.WaitFor(mu_, kPostFlushTimeout, [this]() ABSL_NO_THREAD_SAFETY_ANALYSIS {
      return idle_ || failed_rounds_ > 0;
    });
  }
  stop_.Cancel();
  job_.reset();
  if (const uint64_t lost = dropped_ + waiting_.size(); lost > 0)
    LogWarning("s3.posts_dropped", {{"job", job_name_}, {"webhook", webhook_}, {"count", lost}});
}

void PostQueue::SetReceiver(Receiver receiver) {
  const absl::MutexLock lock(&mu_);
  receiver_ = std::move(receiver);
}

void PostQueue::Push(std::string body) {
  const absl::MutexLock lock(&mu_);
  bytes_ += body.size();
  waiting_.push_back({std::move(body), RealClock().SteadyNow() + kPostLifetime});
  for (; bytes_ > bytes_max_ && waiting_.size() > 1; ++dropped_) {
    bytes_ -= waiting_.front().body.size();
    waiting_.pop_front();
  }
  const bool was_idle = std::exchange(idle_, false);
  if (job_ != nullptr) {
    if (was_idle) job_->Wake();
    return;
  }
  try {
    job_ = std::make_unique<PeriodicJob>();
    job_->Start({.name = job_name_,
                 .interval = absl::Minutes(1),
                 .remedy = "repair the receiver; messages that do not fit into the queue are lost"},
                [this] { return RunRound(); });
  } catch (const std::system_error&) {  // out of threads: the next message tries again
    job_.reset();
  }
}

absl::Status PostQueue::Send(const Receiver& receiver, std::vector<Message>& batch) {
  ASSIGN_OR_RETURN(const Webhook webhook, receiver());
  std::vector<v1::Event> events(batch.size());
  for (size_t i = 0; i < batch.size(); ++i) {
    events[i].set_sequence(i);
    events[i].set_key(absl::StrCat("message ", i + 1));
  }
  DeliveryRound round(std::move(events));
  const auto body_of = [&](const v1::Event& event) { return batch[event.sequence()].body; };
  absl::Status status = sender_.SendBodies(webhook, body_of, round, stop_);
  for (const v1::Event* event : round.delivered()) batch[event->sequence()].body.clear();
  std::erase_if(batch, [](const Message& message) { return message.body.empty(); });
  return status;
}

JobResult PostQueue::RunRound() {
  std::vector<Message> batch;
  Receiver receiver;
  {
    const absl::MutexLock lock(&mu_);
    receiver = receiver_;
    for (; !waiting_.empty() && batch.size() < kPostBatchMax; waiting_.pop_front()) {
      bytes_ -= waiting_.front().body.size();
      batch.push_back(std::move(waiting_.front()));
    }
  }
  const size_t taken = batch.size();
  if (taken == 0) return absl::OkStatus();
  const absl::Status status = Send(receiver, batch);
  const bool removed = absl::IsNotFound(status);
  JobResult result = absl::OkStatus();
  uint64_t dropped = 0;
  {
    const absl::MutexLock lock(&mu_);
    // To the end, so that those which the receiver rejects hold back no others.
    for (Message& message : batch) {
      if (removed) continue;
      if (RealClock().SteadyNow() >= message.expires) {
        ++dropped_;
        continue;
      }
      bytes_ += message.body.size();
      waiting_.push_back(std::move(message));
    }
    failed_rounds_ = batch.size() < taken || removed ? 0 : std::min(failed_rounds_ + 1, 100);
    idle_ = waiting_.empty();
    if (!idle_) {
      result.pause = failed_rounds_ == 0
                         ? absl::ZeroDuration()
                         : std::min(DeliveryBackoff(failed_rounds_), kPostBackoffMax);
    }
    dropped = std::exchange(dropped_, 0);
    round_ended_.NotifyAll();
  }
  if (dropped > 0)
    LogWarning("s3.posts_dropped", {{"job", job_name_}, {"webhook", webhook_}, {"count", dropped}});
  if (!status.ok() && !removed)
    result.status = {status.code(), absl::StrCat("webhook '", webhook_, "': ", status.message())};
  return result;
}

}  // namespace ballast::s3
