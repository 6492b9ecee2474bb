// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "client/public/cancellation.h"
#include "client/public/client.h"
#include "common/env/periodic_job.h"
#include "common/metrics/samples.h"
#include "common/metrics/source.h"
#include "protos/admin_replication.pb.h"

namespace ballast::s3 {

// Adds the progress of replication to the metrics of this process. A scrape must not block, so a thread measures it
// every few seconds. While that fails, the last figures stay, and so grow old. `client` outlives it.
class ProgressMetrics {
 public:
  explicit ProgressMetrics(client::Client& client);
  ~ProgressMetrics();

 private:
  absl::Status Measure();
  void Collect(metrics::Samples& samples);

  client::Client& client_;
  client::Cancellation stop_;
  absl::Mutex mu_;
  v1::admin::ReplicationStatus status_ ABSL_GUARDED_BY(mu_);
  metrics::Source source_;
  PeriodicJob job_;
};

}  // namespace ballast::s3
