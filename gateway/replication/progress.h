// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "client/public/cancellation.h"
#include "client/public/client.h"
#include "gateway/s3/model/buckets.h"
#include "gateway/s3/model/replication_rules.h"
#include "protos/admin_replication.pb.h"

// How far replication has come. Every figure comes from the masters, so all endpoints report the same.

namespace ballast::s3 {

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

}  // namespace ballast::s3
