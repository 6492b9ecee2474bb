// SPDX-License-Identifier: Apache-2.0
#include "gateway/s3/notify/read_queue.h"

#include <utility>

#include "common/base/log.h"
#include "common/env/clock.h"
#include "common/types/events.h"

namespace ballast::s3 {
namespace {

constexpr absl::Duration kReadStoredAfter = absl::Seconds(1);
constexpr absl::Duration kReadStoreInterval = absl::Milliseconds(250);
constexpr absl::Duration kReadDeliveryBackoff = absl::Seconds(2);
constexpr absl::Duration kReadPushTimeout = absl::Seconds(5);

}  // namespace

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
