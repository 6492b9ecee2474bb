// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "common/env/periodic_job.h"

namespace ballast::replication {

// Makes the replicators of this process look for pending keys now, instead of within a second. Thread-safe.
void WakeReplicators();

// While it exists, WakeReplicators wakes the job, which outlives it.
class WakeupSubscription {
 public:
  explicit WakeupSubscription(PeriodicJob& job);
  ~WakeupSubscription();
  WakeupSubscription(const WakeupSubscription&) = delete;
  WakeupSubscription& operator=(const WakeupSubscription&) = delete;

 private:
  PeriodicJob& job_;
};

}  // namespace ballast::replication
