// SPDX-License-Identifier: Apache-2.0
#include "replication/delivery/wakeup.h"

#include <set>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"

namespace ballast::replication {
namespace {

struct Subscribers {
  absl::Mutex mu;
  std::set<PeriodicJob*> jobs ABSL_GUARDED_BY(mu);
};

Subscribers& WakeupSubscribers() {
  static auto& subscribers = *new Subscribers();
  return subscribers;
}

}  // namespace

void WakeReplicators() {
  Subscribers& all = WakeupSubscribers();
  const absl::MutexLock lock(&all.mu);
  for (PeriodicJob* job : all.jobs) job->Wake();
}

WakeupSubscription::WakeupSubscription(PeriodicJob& job) : job_(job) {
  Subscribers& all = WakeupSubscribers();
  const absl::MutexLock lock(&all.mu);
  all.jobs.insert(&job_);
}

WakeupSubscription::~WakeupSubscription() {
  Subscribers& all = WakeupSubscribers();
  const absl::MutexLock lock(&all.mu);
  all.jobs.erase(&job_);
}

}  // namespace ballast::replication
