// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "catalog/buckets/buckets.h"
#include "catalog/documents/replication_rules.h"
#include "client/public/client.h"

// Reads and changes the stored rules of replication. Thread-safe. Failure: as Buckets.

namespace ballast::s3 {

absl::StatusOr<std::vector<StoreRule>> LoadStoreRules(client::Client& client,
                                                      client::Cancellation* cancel = nullptr);
// Changes only their record; EnforceStoreRules changes the buckets.
absl::Status ChangeStoreRules(client::Client& client,
                              const std::function<absl::Status(std::vector<StoreRule>&)>& change);

// It need not assign ids, and may be called again.
using ReplicationChange = std::function<absl::Status(const Bucket&, Replication&)>;

// The bucket's settings after the change. InvalidBucketState if it cannot have them. Stores nothing.
absl::StatusOr<Replication> PlanReplication(const Bucket& bucket, const ReplicationChange& change);
// Returns when every shard has them.
absl::Status ChangeReplication(Buckets& buckets, const std::string& name,
                               const ReplicationChange& change);

// Makes all buckets follow the store's rules, and finishes interrupted changes of replication. It writes nothing
// if they already do. A bucket that cannot have the rules stays as it is. Any other failure of a bucket is
// returned after the others are done.
absl::Status EnforceStoreRules(client::Client& client, Buckets& buckets);
// Adds the rule, or replaces that of its destination, and enforces it.
absl::Status SetStoreRule(client::Client& client, Buckets& buckets, const StoreRule& added);
// The buckets that have or may need targets.
absl::StatusOr<std::vector<Bucket>> ListReplicable(Buckets& buckets,
                                                   const std::vector<StoreRule>& rules);

// Gives a bucket that is about to be created the targets of the store's rules, and no others.
absl::Status AddStoreTargets(client::Client& client, Bucket& fresh);

// InvalidBucketState while changes of the bucket have yet to be delivered.
absl::Status CheckDelivered(client::Client& client, const Bucket& bucket);

// Has a directory for each destination, with a record for each bucket whose deletion it has yet to get.
inline constexpr char kBucketDeletionDirectory[] = "s3/bucket_deletions/";
absl::Status RecordBucketDeletion(client::Client& client, const std::string& destination,
                                  const Bucket& bucket);
// The same for each rule for all buckets that the bucket follows. It records nothing in a full store.
absl::Status RecordBucketDeletions(client::Client& client, const Bucket& bucket);

}  // namespace ballast::s3
