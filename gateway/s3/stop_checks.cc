// SPDX-License-Identifier: Apache-2.0
#include "gateway/s3/stop_checks.h"

#include <algorithm>
#include <system_error>
#include <utility>

#include "client/admin/stop_evidence.h"
#include "common/env/clock.h"

namespace ballast::s3 {
namespace {

constexpr int kStopWaitersMax = 8;
constexpr absl::Duration kStopDecisionTimeout = absl::Seconds(15);
constexpr absl::Duration kStopCheckRestMin = absl::Milliseconds(100);
constexpr absl::Duration kGateInterval = absl::Seconds(1);

absl::string_view UndecidedText() {
  return client::PublicText(client::StopObstacle::Kind::kUnknown);
}

}  // namespace

StopChecks::StopChecks(client::Client& client, uint32_t node_id)
    : client_(client), node_id_(node_id), gate_(node_id), gate_problem_(UndecidedText()) {}

StopChecks::~StopChecks() {
  cancel_.Cancel();
  job_.reset();
}

absl::string_view StopChecks::GateProblem() {
  const absl::MutexLock lock(&mu_);
  if (!std::exchange(gate_requested_, true)) {
    WakeJob();
    decided_.WaitFor(mu_, kGateInterval,
                     [this]() ABSL_NO_THREAD_SAFETY_ANALYSIS { return gate_problem_.empty(); });
  }
  return gate_problem_;
}

absl::string_view StopChecks::StopProblem() {
  const absl::MutexLock lock(&mu_);
  if (waiters_ == kStopWaitersMax) return UndecidedText();
  ++waiters_;
  WakeJob();
  const uint64_t before = runs_;
  const bool decided =
      decided_.WaitFor(mu_, kStopDecisionTimeout,
                       [&]() ABSL_NO_THREAD_SAFETY_ANALYSIS { return decided_run_ > before; });
  --waiters_;
  return decided ? stop_problem_ : UndecidedText();
}

void StopChecks::WakeJob() {
  if (job_ != nullptr) return job_->Wake();
  try {
    auto job = std::make_unique<PeriodicJob>();
    job->Start({.name = "stop_checks", .interval = kGateInterval}, [this] { return Assess(); });
    job_ = std::move(job);
  } catch (const std::system_error&) {
    gate_requested_ = false;  // no thread is available, so the next call tries again
  }
}

JobResult StopChecks::Assess() {
  absl::ReleasableMutexLock requests(&mu_);
  const bool for_gate = gate_requested_ && !gate_problem_.empty();
  const bool for_stop = waiters_ > 0;
  ++runs_;
  requests.Release();
  if (!for_gate && !for_stop) return {absl::OkStatus(), absl::InfiniteDuration()};

  const SteadyTime begin = RealClock().SteadyNow();
  const client::StopEvidence evidence =
      client::GatherStopEvidence(client_, for_stop ? node_id_ : client::kAnyMachine, cancel_);
  if (for_gate) {
    gate_.OnEvidence(evidence, RealClock().SteadyNow());
    const auto obstacle = gate_.obstacle();
    const absl::MutexLock lock(&mu_);
    gate_problem_ = obstacle.has_value() ? client::PublicText(*obstacle) : "";
    decided_.NotifyAll();
  }
  if (for_stop) {
    const auto obstacles = client::FindStopObstacles(evidence, node_id_);
    const absl::MutexLock lock(&mu_);
    stop_problem_ = obstacles.empty() ? "" : client::PublicText(obstacles.front().kind);
    decided_run_ = runs_;
    decided_.NotifyAll();
  }
  // A caller would end the job's own pause.
  cancel_.WaitFor(std::max(kStopCheckRestMin, RealClock().SteadyNow() - begin));
  return absl::OkStatus();
}

}  // namespace ballast::s3
