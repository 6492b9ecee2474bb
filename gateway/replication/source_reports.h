// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "client/public/cancellation.h"
#include "client/public/client.h"
#include "common/base/steady_time.h"
#include "common/env/periodic_job.h"
#include "gateway/replication/progress.h"
#include "gateway/s3/model/copy_sources.h"

// Tells each Ballast among the destinations how far its copy is (docs/internals/protocols/delivery.md#reports).

namespace ballast::s3 {

using SourceReports = std::map<std::string, std::vector<SourceReport>>;  // by destination

// One for each rule for all buckets, and for each other target with rules. `status` is MeasureProgress of `found`.
// `common` names the source, and has a time from before `found` was read. Pure.
SourceReports PlanSourceReports(const BoundTargets& found,
                                const v1::admin::ReplicationStatus& status,
                                const SourceReport& common);

// A selection with a bucket has no report of a rule for all buckets.
absl::StatusOr<SourceReports> MeasureSourceReports(client::Client& client,
                                                   const TargetSelection& selection,
                                                   client::Cancellation& cancel);

// One brief attempt. Returns false if the destination takes no reports.
absl::StatusOr<bool> SendSourceReports(client::Client& client, const std::string& destination,
                                       const std::vector<SourceReport>& reports,
                                       const client::Cancellation& cancel);
// The same for all. A failure is ignored: the copy notices the silence.
void OfferSourceReports(client::Client& client, const SourceReports& reports,
                        const client::Cancellation& cancel);

// Sends them regularly. Every endpoint has one. `client` outlives it.
class SourceReporter {
 public:
  explicit SourceReporter(client::Client& client);
  ~SourceReporter();

 private:
  absl::Status Report();

  client::Client& client_;
  client::Cancellation stop_;
  // By destination and its generation: until when it is assumed to take no reports. Used by the job.
  std::map<std::pair<std::string, uint64_t>, SteadyTime> unsupported_;
  PeriodicJob job_;
};

}  // namespace ballast::s3
