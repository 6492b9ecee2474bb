// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <memory>

#include "absl/base/thread_annotations.h"
#include "absl/strings/string_view.h"
#include "absl/synchronization/mutex.h"
#include "client/admin/readiness_gate.h"
#include "client/public/cancellation.h"
#include "common/env/periodic_job.h"
#include "common/env/steady_condition.h"

namespace ballast::s3 {

// The health checks that depend on whether a machine may stop. Anyone may call them, and they count
// the copies of all objects, so one job serves all callers and counts for a sixth of the time at most for each check. It
// starts with the first call. Thread-safe. `client` outlives it.
class StopChecks {
 public:
  StopChecks(client::Client& client, uint32_t node_id);
  ~StopChecks();

  // Why the readiness gate is closed; empty if it is open. Only the first call waits, for a second at most.
  absl::string_view GateProblem();
  // As ReadinessGate::LacksLeader. Does not wait.
  bool LacksLeader();
  // Why this machine may not stop; empty if it may. Repeats a recent refusal, or else waits some seconds
  // at most for a check that begins after the call.
  absl::string_view StopProblem();

 private:
  void WakeJob() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  JobResult Assess();
  void AssessGate();
  void AssessStop();
  // Returns the earliest time for the next count.
  SteadyTime Count(uint32_t node_id, client::StopEvidence& evidence);

  client::Client& client_;
  const uint32_t node_id_;
  client::Cancellation cancel_;
  // Used only by the job.
  client::ReadinessGate gate_;
  SteadyTime gate_due_;
  SteadyTime gate_count_due_;
  SteadyTime stop_due_;

  absl::Mutex mu_;
  SteadyCondition decided_;
  bool gate_requested_ ABSL_GUARDED_BY(mu_) = false;
  absl::string_view gate_problem_ ABSL_GUARDED_BY(mu_);
  bool lacks_leader_ ABSL_GUARDED_BY(mu_) = false;
  int waiters_ ABSL_GUARDED_BY(mu_) = 0;           // in StopProblem
  uint64_t runs_ ABSL_GUARDED_BY(mu_) = 0;         // that have begun
  uint64_t decided_run_ ABSL_GUARDED_BY(mu_) = 0;  // the one that stop_problem_ is from
  absl::string_view stop_problem_ ABSL_GUARDED_BY(mu_);
  SteadyTime refusal_expires_ ABSL_GUARDED_BY(mu_);
  std::unique_ptr<PeriodicJob> job_ ABSL_GUARDED_BY(mu_);
};

}  // namespace ballast::s3
