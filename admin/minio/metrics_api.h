// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <atomic>
#include <map>
#include <optional>
#include <string>

#include "absl/base/thread_annotations.h"
#include "absl/status/status.h"
#include "absl/synchronization/mutex.h"
#include "admin/service.h"
#include "common/base/steady_time.h"
#include "common/metrics/samples.h"

namespace ballast::admin::minio {

class MetricsToken;

// Serves MinIO's metrics paths (docs/operations/monitoring.md#minios-metrics), and adds the metrics of buckets to
// those of the process. Thread-safe. `service` and `client` outlive Stop and the last request.
class MetricsApi {
 public:
  // `port` is that of S3. Unless `accepts_tokens`, it serves only if the metrics are public.
  MetricsApi(Service& service, client::Client& client, int port, bool accepts_tokens);

  void Handle(const s3::Request& request, s3::Response& response);
  // Idempotent. Calls must not overlap.
  void Stop();

 private:
  absl::Status Respond(const s3::Request& request, Requester& requester, s3::Response& response);
  absl::Status AdmitScraper(const s3::Request& request, bool outage, Requester& requester);
  absl::Status CheckKey(const MetricsToken& token, const s3::Request& request,
                        Requester& requester);
  metrics::Samples Collect(bool outage);

  Service& service_;
  const bool accepts_tokens_;
  const std::string server_;
  const SteadyTime started_;
  absl::Mutex mu_;
  // When a token was last accepted from an address, by the hash of both. Keys cannot be read during
  // an outage, which is when alerts need the health of the store.
  std::map<std::string, SteadyTime> scrapers_ ABSL_GUARDED_BY(mu_);
  std::atomic<bool> was_scraped_ = false;
  client::Cancellation stop_;
  metrics::Sampler buckets_;
  metrics::Sampler store_;
  std::optional<metrics::Source> source_;
};

}  // namespace ballast::admin::minio
