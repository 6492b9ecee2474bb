// SPDX-License-Identifier: Apache-2.0
#include "gateway/s3/http/connection_table.h"

#include <linux/sockios.h>
#include <sys/ioctl.h>
#include <sys/socket.h>

namespace ballast::s3 {
namespace {

// Unsent bytes outlive the process, but not the network of its container or machine.
bool HasQueuedBytes(int socket) {
  int unread = 0;
  int unsent = 0;
  return (ioctl(socket, SIOCINQ, &unread) == 0 && unread > 0) ||
         (ioctl(socket, SIOCOUTQNSD, &unsent) == 0 && unsent > 0);
}

}  // namespace

void ConnectionTable::Entry::Wait(SteadyTime end, bool idle) {
  idle_ = idle;
  end_ns_ = absl::ToInt64Nanoseconds(end.SinceOrigin());
}

void ConnectionTable::Entry::Work() {
  idle_ = false;
  end_ns_ = INT64_MAX;
  expects_until_ns_.store(INT64_MIN, std::memory_order_release);
}

void ConnectionTable::Entry::ExpectRequestUntil(SteadyTime end) {
  expects_until_ns_ = absl::ToInt64Nanoseconds(end.SinceOrigin());
}

void ConnectionTable::Add(Entry& entry) {
  absl::MutexLock lock(&mu_);
  entries_.insert(&entry);
}

void ConnectionTable::Remove(Entry& entry) {
  absl::MutexLock lock(&mu_);
  entries_.erase(&entry);
  changed_.NotifyAll();
}

size_t ConnectionTable::size() const {
  absl::MutexLock lock(&mu_);
  return entries_.size();
}

size_t ConnectionTable::CountBusy(SteadyTime now) const {
  const int64_t now_ns = absl::ToInt64Nanoseconds(now.SinceOrigin());
  absl::MutexLock lock(&mu_);
  size_t busy = 0;
  for (const Entry* entry : entries_) {
    if (entry->endless_) continue;
    // `idle_` is read twice, since a request may end or begin in between.
    if (!entry->idle_ || now_ns < entry->expects_until_ns_ || HasQueuedBytes(entry->socket_) ||
        !entry->idle_) {
      ++busy;
    }
  }
  return busy;
}

template <typename Condition>
void ConnectionTable::CloseIf(const Condition& condition) {
  absl::MutexLock lock(&mu_);
  for (const Entry* entry : entries_) {
    if (condition(*entry)) {
      shutdown(entry->socket_, SHUT_RDWR);
    }
  }
}

void ConnectionTable::CloseOverdue(SteadyTime now) {
  const int64_t now_ns = absl::ToInt64Nanoseconds(now.SinceOrigin());
  CloseIf([&](const Entry& entry) { return entry.end_ns_ < now_ns; });
}

void ConnectionTable::CloseIdle() {
  CloseIf([](const Entry& entry) { return entry.idle_.load(); });
}

void ConnectionTable::CloseAll() {
  CloseIf([](const Entry&) { return true; });
}

bool ConnectionTable::WaitUntilEmpty(absl::Duration at_most) {
  absl::MutexLock lock(&mu_);
  return changed_.WaitFor(mu_, at_most,
                          [this]() ABSL_NO_THREAD_SAFETY_ANALYSIS { return entries_.empty(); });
}

}  // namespace ballast::s3
