// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "client/health/findings.h"
#include "client/public/cancellation.h"
#include "client/public/client.h"
#include "common/base/steady_time.h"
#include "common/env/periodic_job.h"

namespace ballast::s3 {

// For a job that reads system records: an unreadable one has a finding of its own.
JobResult ResultOfRecordJob(const absl::Status& status,
                            std::optional<absl::Duration> pause = std::nullopt);

// A cluster does not know its separate endpoints, so each keeps a record while jobs of its process are failing
// (catalog/FORMATS.md). `client` outlives it.
class JobReporter {
 public:
  // `address` is the endpoint's host:port.
  JobReporter(client::Client& client, const std::string& address);
  // Removes the record if the store responds promptly; otherwise it expires.
  ~JobReporter();

 private:
  absl::Status Update();
  absl::Status RemoveLeftovers();
  absl::Status Remove(const std::string& name);

  client::Client& client_;
  const std::string name_;
  client::Cancellation stop_;
  // Used by the job.
  bool is_clean_ = false;  // no record is left from an earlier process or a failed write
  std::vector<JobProblem> stored_;
  SteadyTime next_refresh_;
  PeriodicJob job_;
};

// The findings in the records that have not expired; none if they cannot be read.
client::Findings FindFailingEndpointJobs(client::Client& client, client::Cancellation* cancel);

}  // namespace ballast::s3
