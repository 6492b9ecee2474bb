// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/status/statusor.h"
#include "absl/synchronization/mutex.h"
#include "catalog/buckets/buckets.h"
#include "catalog/documents/replication_rules.h"
#include "client/public/cancellation.h"
#include "client/public/client.h"
#include "common/env/periodic_job.h"
#include "common/metrics/samples.h"
#include "protos/admin_replication.pb.h"

namespace ballast::s3 {

// How far replication has come. Every figure comes from the masters, so all endpoints report the same.

// Empty fields select everything.
struct TargetSelection {
  std::string bucket = "";
  std::string destination = "";
  std::string remote_bucket = "";

  bool Selects(const ReplicationTarget& target) const {
    return (destination.empty() || destination == target.destination) &&
           (remote_bucket.empty() || remote_bucket == target.remote_bucket);
  }
};

struct BoundTarget {
  Bucket bucket;
  ReplicationTarget target;

  // "photos -> offsite/photos-copy".
  std::string Name() const;
};

struct BoundTargets {
  // By bucket. Those that a store rule wants and the bucket lacks have rules, but no id.
  std::vector<BoundTarget> targets;
  std::vector<StoreRule> store_rules;
  std::vector<std::string> warnings;  // about settings that cannot be read or have no effect
  bool complete = true;               // all could be read
};

// NoSuchBucket if the selection names a missing one.
absl::StatusOr<BoundTargets> FindTargets(client::Client& client, const TargetSelection& selection,
                                         client::Cancellation* cancel = nullptr);

// Of the targets of `found` that have rules, in their order. Without failures and destination_error.
absl::StatusOr<v1::admin::ReplicationStatus> MeasureProgress(client::Client& client,
                                                             const BoundTargets& found,
                                                             client::Cancellation* cancel);

// Sets the fields that describe this store as a copy.
absl::Status AddCopySources(client::Client& client, v1::admin::ReplicationStatus& status,
                            client::Cancellation* cancel);

// Of all targets and sources; absent if nothing is replicated, which is found out without reading every bucket.
absl::StatusOr<std::optional<v1::admin::ReplicationStatus>> MeasureAllProgress(
    client::Client& client, client::Cancellation* cancel);

// No copy counts as complete until it has been checked again.
absl::Status SuspectAllCopies(client::Client& client, client::Cancellation* cancel);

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
