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
constexpr absl::Duration kOpenGateInterval = absl::Seconds(5);
constexpr absl::Duration kStopRefusalLifetime = absl::Seconds(5);
constexpr int kRestPerCount = 5;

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

bool StopChecks::LacksLeader() {
  const absl::MutexLock lock(&mu_);
  return lacks_leader_;
}

absl::string_view StopChecks::StopProblem() {
  const absl::MutexLock lock(&mu_);
  if (!stop_problem_.empty() && RealClock().SteadyNow() < refusal_expires_) return stop_problem_;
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
  const bool for_gate = gate_requested_;
  const bool for_stop = waiters_ > 0;
  ++runs_;
  requests.Release();
  if (for_stop && RealClock().SteadyNow() >= stop_due_) AssessStop();
  if (for_gate && RealClock().SteadyNow() >= gate_due_) AssessGate();

  const SteadyTime now = RealClock().SteadyNow();
  absl::Duration pause = for_gate ? gate_due_ - now : absl::InfiniteDuration();
  if (for_stop) pause = std::min(pause, stop_due_ - now);
  return {absl::OkStatus(), std::max(pause, absl::ZeroDuration())};
}

void StopChecks::AssessGate() {
  const auto publish = [this] {
    const auto obstacle = gate_.obstacle();
    const absl::MutexLock lock(&mu_);
    gate_problem_ = obstacle.has_value() ? client::PublicText(*obstacle) : "";
    lacks_leader_ = gate_.LacksLeader(RealClock().SteadyNow());
    decided_.NotifyAll();
  };
  client::StopEvidence evidence = client::GatherStopStatus(client_, cancel_);
  const std::optional<uint32_t> count_for = gate_.OnStatus(evidence, RealClock().SteadyNow());
  publish();
  if (count_for.has_value() && RealClock().SteadyNow() >= gate_count_due_) {
    gate_count_due_ = Count(*count_for, evidence);
    gate_.OnEvidence(evidence, RealClock().SteadyNow());
    publish();
  }
  gate_due_ =
      RealClock().SteadyNow() + (gate_.obstacle().has_value() ? kGateInterval : kOpenGateInterval);
}

void StopChecks::AssessStop() {
  client::StopEvidence evidence = client::GatherStopStatus(client_, cancel_);
  stop_due_ = Count(node_id_, evidence);
  const auto obstacles = client::FindStopObstacles(evidence, node_id_);
  const absl::MutexLock lock(&mu_);
  stop_problem_ = obstacles.empty() ? "" : client::PublicText(obstacles.front().kind);
  refusal_expires_ = RealClock().SteadyNow() + kStopRefusalLifetime;
  decided_run_ = runs_;
  decided_.NotifyAll();
}

SteadyTime StopChecks::Count(uint32_t node_id, client::StopEvidence& evidence) {
  const SteadyTime begin = RealClock().SteadyNow();
  client::AddCopyCounts(client_, node_id, cancel_, evidence);
  const SteadyTime end = RealClock().SteadyNow();
  return end + std::max(kStopCheckRestMin, kRestPerCount * (end - begin));
}

}  // namespace ballast::s3
