// SPDX-License-Identifier: Apache-2.0
#include "s3/health.h"

#include <algorithm>
#include <limits>
#include <system_error>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "client/admin/disk_states.h"
#include "client/admin/health_check.h"
#include "client/health/may_stop.h"
#include "client/health/stop_evidence.h"
#include "client/master/metadata_client.h"
#include "client/public/cancellation.h"
#include "common/base/status_macros.h"
#include "common/env/clock.h"
#include "common/env/periodic_job.h"
#include "common/env/steady_condition.h"
#include "common/rpc/peers/patience.h"
#include "common/types/error.h"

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

constexpr absl::Duration kProbeTimeout = absl::Seconds(2);
constexpr absl::Duration kControllerProbeTimeout = absl::Milliseconds(300);
constexpr absl::Duration kProbeInterval = absl::Seconds(1);

bool AcceptsWrites(const v1::ServerStatus& server) {
  return server.liveness() == v1::LIVENESS_ALIVE &&
         server.admin_state() == v1::SERVER_STATE_ACTIVE && !server.no_placement() &&
         server.health() == "ok" && !client::IsDiskFull(server);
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

std::optional<HealthRoute> FindHealthRoute(const Request& request, const ObjectName& name,
                                           const Query& query) {
  if (name.bucket != "minio" || (request.method != "GET" && request.method != "HEAD") ||
      request.Find("authorization").has_value() || query.Has("X-Amz-Signature") ||
      query.Has("Signature")) {
    return std::nullopt;
  }
  // With the bucket in the host name, the path lacks "/minio".
  const absl::string_view path = SplitTarget(request.target).path;
  if (path != absl::StrCat("/minio/", name.key)) return std::nullopt;
  if (name.key == "health/live") return HealthRoute::kLive;
  if (name.key == "health/ready") return HealthRoute::kReady;
  if (name.key == "health/cluster") return HealthRoute::kWrite;
  if (name.key == "health/cluster/read") return HealthRoute::kRead;
  return std::nullopt;
}

bool IsMetricsRequest(const Request& request) {
  return (absl::StartsWith(request.target, "/minio/v2/metrics/") ||
          absl::StartsWith(request.target, "/minio/metrics/v3")) &&
         request.method == "GET" && !absl::StartsWith(request.Get("authorization"), "AWS") &&
         !absl::StrContains(request.target, "Signature=");
}

HealthChecks::HealthChecks(client::Client& client, uint32_t node_id) : client_(client) {
  last_.min_replicas = MinReplicas(kProbeTimeout).value_or(0);
  if (node_id != 0) stop_checks_ = std::make_unique<StopChecks>(client, node_id);
}

HealthChecks::~HealthChecks() = default;

absl::Status HealthChecks::Respond(HealthRoute route, const Query& query, Response& response) {
  response.AddHeader("Cache-Control", "no-store");
  response.AddHeader("Content-Type", "text/plain");
  response.AddHeader("Vary", "Origin");
  const auto [status, problem] = Check(route, query);
  if (route == HealthRoute::kWrite || route == HealthRoute::kRead) {
    response.AddHeader("X-Minio-Storage-Class-Defaults", "false");
    const absl::MutexLock lock(&mu_);
    response.AddHeader(route == HealthRoute::kRead ? "X-Minio-Read-Quorum" : "X-Minio-Write-Quorum",
                       absl::StrCat(route == HealthRoute::kRead ? 1 : last_.min_replicas));
  }
  return response.Send(status, problem);
}

std::pair<int, std::string> HealthChecks::Check(HealthRoute route, const Query& query) {
  if (route == HealthRoute::kLive) return {200, ""};
  if (query.Get("maintenance") == "true") {
    const absl::string_view obstacle =
        stop_checks_ != nullptr ? stop_checks_->StopProblem()
                                : "this check cannot confirm that the node may be stopped";
    if (!obstacle.empty()) return {412, absl::StrCat(obstacle, "\n")};
  }
  if (query.Get("gate") == "true" && stop_checks_ != nullptr) {
    const absl::string_view obstacle = stop_checks_->GateProblem();
    if (!obstacle.empty()) return {503, absl::StrCat(obstacle, "\n")};
    // An election or a slow leader would fail the probe on all nodes together.
    if (route == HealthRoute::kReady && !stop_checks_->LacksLeader()) return {200, ""};
  }
  const std::string problem(Problem(route, Recent()));
  return {problem.empty() ? 200 : 503, problem};
}

absl::string_view HealthChecks::Problem(HealthRoute route, const Observation& seen) {
  if (!seen.metadata_available) return "metadata is unavailable\n";
  if (route == HealthRoute::kRead && seen.chunks_unavailable)
    return "some objects have no available copy\n";
  if (route != HealthRoute::kWrite) return "";
  if (seen.metadata_full) return "a metadata disk is full\n";
  if (seen.min_replicas == 0) return "the cluster's settings are unavailable\n";
  return seen.writable_servers < seen.min_replicas ? "too few disks accept writes\n" : "";
}

HealthChecks::Observation HealthChecks::Recent() {
  uint32_t min_replicas = 0;
  {
    absl::MutexLock lock(&mu_);
    const auto idle = +[](bool* probing) { return !*probing; };
    mu_.Await(absl::Condition(idle, &probing_));
    if (expires_.has_value() && RealClock().SteadyNow() < *expires_) {
      return last_;
    }
    probing_ = true;
    min_replicas = last_.min_replicas;
  }
  const Observation seen = Probe(min_replicas);
  absl::MutexLock lock(&mu_);
  probing_ = false;
  last_ = seen;
  expires_ = RealClock().SteadyNow() + kProbeInterval;
  return seen;
}

HealthChecks::Observation HealthChecks::Probe(uint32_t last_min_replicas) {
  // Reads and writes continue while the shard controllers are down, so they are not waited for.
  const std::optional<uint32_t> min_replicas = MinReplicas(kControllerProbeTimeout);
  client::RoutingCache& routing = client_.metadata().routing();
  const auto groups = min_replicas.has_value() ? routing.NewestGroups() : routing.Groups();
  Observation seen = {.writable_servers = std::numeric_limits<uint32_t>::max(),
                      .min_replicas = min_replicas.value_or(last_min_replicas)};
  seen.metadata_available =
      groups.ok() && std::all_of(groups->begin(), groups->end(), [&](GroupId group) {
        const absl::Status probed = ProbeGroup(group, seen);
        return probed.ok() ||
               ReasonOf(probed) == v1::REASON_UNKNOWN_GROUP;  // it has just been merged
      });
  return seen;
}

absl::Status HealthChecks::ProbeGroup(GroupId group, Observation& seen) {
  client::MetadataClient& metadata = client_.metadata();
  const absl::Duration timeout = AdaptedTimeout(kProbeTimeout);
  const client::CallControl control = {nullptr, client::RetryLimits{.total = timeout}, timeout};
  // Only a leader lists servers, so the later calls are routed to it too.
  ASSIGN_OR_RETURN(const auto list,
                   metadata.Ask<v1::ListServersResponse>(group, v1::ListServersRequest(), control));
  ASSIGN_OR_RETURN(const auto status, metadata.Ask<v1::GetGroupStatusResponse>(
                                          group, v1::GetGroupStatusRequest(), control));
  seen.writable_servers = std::min<uint32_t>(
      seen.writable_servers,
      std::count_if(list.servers().begin(), list.servers().end(), AcceptsWrites));
  seen.chunks_unavailable |= status.chunks_without_live_replica() > 0;
  if (!status.trouble().empty()) {
    seen.metadata_full |= client::LacksRoom(status.leader_address(), kProbeTimeout);
  }
  return absl::OkStatus();
}

std::optional<uint32_t> HealthChecks::MinReplicas(absl::Duration timeout) {
  const auto known = client_.controller().Watch(v1::WatchRequest(), timeout);
  return known.ok() ? std::optional(known->registry().settings().min_replicas()) : std::nullopt;
}

}  // namespace ballast::s3
