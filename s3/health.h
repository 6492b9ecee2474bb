// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "absl/base/thread_annotations.h"
#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "absl/synchronization/mutex.h"
#include "catalog/protocol/request.h"
#include "catalog/protocol/response.h"
#include "catalog/protocol/target.h"
#include "client/client.h"
#include "common/base/steady_time.h"

namespace ballast::s3 {

class StopChecks;

// The health checks below /minio/health/; docs/start/install.md says what each one means.
enum class HealthRoute { kLive, kReady, kWrite, kRead };

// The check that a path-style request asks for. A signed request is never a health check, so a
// bucket named "minio" can hold any key.
std::optional<HealthRoute> FindHealthRoute(const Request& request, const ObjectName& name,
                                           const Query& query);

// Whether a path-style request is for MinIO's metrics. A signed request is not, for the same reason.
bool IsMetricsRequest(const Request& request);

// Responds to health checks. They need no key, so responses name no server, and all callers share
// one probe of the cluster per second. Thread-safe. `client` outlives it.
class HealthChecks {
 public:
  // `node_id`: as in EndpointOptions.
  HealthChecks(client::Client& client, uint32_t node_id);
  ~HealthChecks();

  absl::Status Respond(HealthRoute route, const Query& query, Response& response);
  // Of any route but kLive.
  bool Passes(HealthRoute route) { return Problem(route, Recent()).empty(); }

 private:
  struct Observation {
    bool metadata_available = false;
    bool metadata_full = false;
    bool chunks_unavailable = false;
    uint32_t writable_servers = 0;
    uint32_t min_replicas = 0;  // 0: no shard controller has responded yet
  };

  // The HTTP status and the body.
  std::pair<int, std::string> Check(HealthRoute route, const Query& query);
  // Why the check fails; empty if it passes.
  static absl::string_view Problem(HealthRoute route, const Observation& seen);
  Observation Recent();
  Observation Probe(uint32_t last_min_replicas);
  absl::Status ProbeGroup(GroupId group, Observation& seen);
  std::optional<uint32_t> MinReplicas(absl::Duration timeout);

  client::Client& client_;
  std::unique_ptr<StopChecks> stop_checks_;  // null outside ballastd
  absl::Mutex mu_;
  bool probing_ ABSL_GUARDED_BY(mu_) = false;
  Observation last_ ABSL_GUARDED_BY(mu_);
  std::optional<SteadyTime> expires_ ABSL_GUARDED_BY(mu_);
};

}  // namespace ballast::s3
