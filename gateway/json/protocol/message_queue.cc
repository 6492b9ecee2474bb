// SPDX-License-Identifier: Apache-2.0
#include "gateway/json/protocol/message_queue.h"

#include <utility>

#include "common/base/check.h"

namespace ballast::gateway {

bool MessageQueue::Fits(size_t bytes) const {
  return (bytes_ == 0 || bytes_ + bytes <= limits_.bytes_max) &&
         waiting_.size() < limits_.count_max;
}

bool MessageQueue::WaitForRoom(size_t bytes, absl::Duration timeout) const {
  const auto ready = [this, bytes]()
                         ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) { return stopped_ || Fits(bytes); };
  absl::MutexLock lock(&mutex_);
  return room_.WaitFor(mutex_, timeout, ready);
}

void MessageQueue::Put(QueuedMessage message) {
  absl::MutexLock lock(&mutex_);
  CHECK(!closed_);
  if (!stopped_) {
    bytes_ += message.bytes;
    waiting_.push_back(std::move(message));
  }
}

void MessageQueue::Close() {
  absl::MutexLock lock(&mutex_);
  closed_ = true;
}

std::vector<std::string> MessageQueue::TakeDelayedServers(SteadyTime now) {
  std::vector<std::string> servers;
  absl::MutexLock lock(&mutex_);
  if (!begun_at_.has_value() || now - *begun_at_ < limits_.slow_after) {
    return servers;
  }
  for (; checked_ < waiting_.size(); ++checked_) {
    const auto* request = std::get_if<HeartbeatRequest>(&waiting_[checked_].message.request);
    if (request != nullptr) {
      servers.push_back(request->heartbeat.server);
    }
  }
  return servers;
}

bool MessageQueue::IsIdle() const {
  absl::MutexLock lock(&mutex_);
  return waiting_.empty() && !has_current_;
}

std::optional<QueuedMessage> MessageQueue::Take() {
  const auto ready = [this]() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
    return stopped_ || closed_ || !waiting_.empty();
  };
  absl::MutexLock lock(&mutex_);
  CHECK(!has_current_);
  mutex_.Await(absl::Condition(&ready));
  if (stopped_ || waiting_.empty()) {
    return std::nullopt;
  }
  QueuedMessage next = std::move(waiting_.front());
  waiting_.pop_front();
  checked_ -= checked_ > 0 ? 1 : 0;
  has_current_ = true;
  current_bytes_ = next.bytes;
  room_.NotifyAll();
  return next;
}

void MessageQueue::Begin(SteadyTime now) {
  absl::MutexLock lock(&mutex_);
  CHECK(has_current_);
  begun_at_ = now;
}

void MessageQueue::Done() {
  absl::MutexLock lock(&mutex_);
  CHECK(has_current_);
  has_current_ = false;
  begun_at_.reset();
  bytes_ -= current_bytes_;
  room_.NotifyAll();
}

bool MessageQueue::HasWaiting() const {
  absl::MutexLock lock(&mutex_);
  return !waiting_.empty();
}

void MessageQueue::Stop() {
  absl::MutexLock lock(&mutex_);
  stopped_ = true;
  for (const QueuedMessage& message : waiting_) {
    bytes_ -= message.bytes;
  }
  waiting_.clear();
  checked_ = 0;
  room_.NotifyAll();
}

}  // namespace ballast::gateway
