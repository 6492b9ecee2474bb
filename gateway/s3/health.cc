// SPDX-License-Identifier: Apache-2.0
#include "gateway/s3/health.h"

#include <algorithm>
#include <limits>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "client/admin/disk_states.h"
#include "client/admin/health_check.h"
#include "client/master/metadata_client.h"
#include "common/base/status_macros.h"
#include "common/env/clock.h"
#include "common/rpc/patience.h"
#include "common/rpc/shardctl_client.h"
#include "common/types/error.h"
#include "gateway/s3/stop_checks.h"

namespace ballast::s3 {
namespace {

constexpr absl::Duration kProbeTimeout = absl::Seconds(2);
constexpr absl::Duration kControllerProbeTimeout = absl::Milliseconds(300);
constexpr absl::Duration kProbeInterval = absl::Seconds(1);

bool AcceptsWrites(const v1::ServerStatus& server) {
  return server.liveness() == v1::LIVENESS_ALIVE &&
         server.admin_state() == v1::SERVER_STATE_ACTIVE && !server.no_placement() &&
         server.health() == "ok" && !client::IsDiskFull(server);
}

}  // namespace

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

HealthChecks::HealthChecks(client::Client& client) : client_(client) {
  last_.min_replicas = MinReplicas(kProbeTimeout).value_or(0);
}

HealthChecks::HealthChecks(client::Client& client, uint32_t node_id) : HealthChecks(client) {
  if (node_id != 0) stop_checks_ = std::make_unique<StopChecks>(client, node_id);
}

HealthChecks::~HealthChecks() = default;

absl::Status HealthChecks::Respond(HealthRoute route, const Query& query, Response& response) {
  response.AddHeader("Cache-Control", "no-store");
  response.AddHeader("Content-Type", "text/plain");
  if (route == HealthRoute::kLive) {
    return response.Send(200);
  }
  if (query.Get("maintenance") == "true") {
    const absl::string_view obstacle =
        stop_checks_ != nullptr ? stop_checks_->StopProblem()
                                : "this check cannot confirm that the node may be stopped";
    if (!obstacle.empty()) return response.Send(412, absl::StrCat(obstacle, "\n"));
  }
  if (query.Get("gate") == "true" && stop_checks_ != nullptr) {
    const absl::string_view obstacle = stop_checks_->GateProblem();
    if (!obstacle.empty()) return response.Send(503, absl::StrCat(obstacle, "\n"));
    // An election or a slow leader would fail the probe on all nodes together.
    if (route == HealthRoute::kReady && !stop_checks_->LacksLeader()) return response.Send(200);
  }
  const Observation seen = Recent();
  if (route == HealthRoute::kWrite) {
    response.AddHeader("X-Minio-Write-Quorum", absl::StrCat(seen.min_replicas));
  }
  const absl::string_view problem = Problem(route, seen);
  return response.Send(problem.empty() ? 200 : 503, problem);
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
