// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "catalog/buckets/buckets.h"
#include "catalog/config/standby_role.h"
#include "catalog/records/records.h"
#include "client/public/cancellation.h"
#include "client/public/client.h"
#include "common/base/steady_time.h"
#include "common/env/periodic_job.h"
#include "replication/progress.h"
#include "replication/transfer/store.h"

namespace ballast::s3 {

// Tells each Ballast among the destinations how far its copy is (docs/design/replication.md#delivery).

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

// One brief attempt for each destination. A failure is ignored: the copy notices the silence.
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

// Which bucket has each remote bucket under a rule for all buckets (replication/FORMATS.md). Users choose
// the names of buckets, so a name alone must not give access to what a destination stores under it. A claim passes to a
// later bucket of the same name only if that has the same owner, and the remote bucket is empty. Thread-safe.
class BucketClaims {
 public:
  BucketClaims(client::Client& client, const std::string& destination);

  // FAILED_PRECONDITION unless the bucket has the claim or the remote bucket does not exist; the errors of `remote`.
  absl::Status Check(const Bucket& bucket, importer::Store& remote) const {
    return Decide(bucket, remote, false);
  }
  // The same, and records the claim. It must precede the creation of the remote bucket.
  absl::Status Claim(const Bucket& bucket, importer::Store& remote) const {
    return Decide(bucket, remote, true);
  }

  // Whether the bucket has the claim. The destination is not asked.
  absl::StatusOr<bool> IsHeldBy(const Bucket& bucket) const;

  // For an administrator. Without `replaces`, the claim of another bucket stays. Returns whether the claim is new.
  absl::StatusOr<bool> Grant(const Bucket& bucket, bool replaces) const;

 private:
  absl::Status Decide(const Bucket& bucket, importer::Store& remote, bool records) const;

  const client::Records records_;
  const std::string destination_;
};

}  // namespace ballast::s3
