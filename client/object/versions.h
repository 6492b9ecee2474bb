// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "client/client.h"
#include "client/master/metadata_client.h"
#include "client/public/client.h"
#include "client/public/operations.h"
#include "protos/history.pb.h"
#include "protos/replication.pb.h"

namespace ballast::client {

// One deletion. The fields are those of DeleteObjectRequest.
struct Deletion {
  std::string key;
  std::optional<uint64_t> version_id = std::nullopt;
  std::optional<uint64_t> if_generation_match = std::nullopt;
  std::optional<uint64_t> if_modified_unix_ms = std::nullopt;
  bool bypass_governance = false;
  bool mark_missing = false;
  bool no_grace = false;
  std::optional<v1::NewVersion> new_version = std::nullopt;
  std::optional<v1::ExpiryCondition> expiry = std::nullopt;
};

// The id of the delete marker that a read found instead of an object.
std::optional<uint64_t> DeleteMarkerOf(const absl::Status& status);

// Versions, locks, bucket rules and usage. A version id of 0 is the null
// version, and an absent one the current version. GetOptions and MetadataUpdate also take one.
//
// Thread-safe and cheap to construct; the client and `cancel` outlive it. Failure: as Client, and
class Versions {
 public:
  // With `own_entries`, listings are those of ListEntries.
  explicit Versions(Client& client, Cancellation* cancel = nullptr, bool own_entries = false)
      : client_(client), control_{cancel, {}}, own_entries_(own_entries) {}

  // `as_of` is as in GetOptions.
  absl::StatusOr<v1::ObjectInfo> Stat(const std::string& key, std::optional<uint64_t> version_id,
                                      const std::optional<v1::AsOf>& as_of = std::nullopt);

  // What the upload of this object recorded for a part, counted from 0. Empty if there is none, or the object is gone.
  absl::StatusOr<std::string> PartDigest(const v1::ObjectInfo& object, uint32_t part_index);

  // One page of versions, markers and common prefixes; at most 1000. To continue, pass the last entry's
  // key as start_after and its generation as `after_version_id`.
  absl::StatusOr<ListResult> List(const ListOptions& options,
                                  std::optional<uint64_t> after_version_id = std::nullopt);
  // Calls `visit` with each page below a prefix, until it fails. It may delete what it is given.
  absl::Status ForEachPage(const std::string& prefix,
                           absl::FunctionRef<absl::Status(std::vector<v1::ObjectInfo>&)> visit);

  // OBJECT_NOT_FOUND, GENERATION_MISMATCH, OBJECT_LOCKED.
  absl::StatusOr<v1::DeleteObjectResponse> Delete(const Deletion& deletion,
                                                  const WriteGuard& guard = nullptr);
  // The same for many, in few log entries. Not atomic.
  std::vector<absl::StatusOr<v1::DeleteObjectResponse>> DeleteAll(
      const std::vector<Deletion>& deletions, const WriteGuard& guard = nullptr);

  // Returns the id of the version that was changed.
  absl::StatusOr<uint64_t> SetLock(const std::string& key, std::optional<uint64_t> version_id,
                                   const v1::ObjectLock& lock, bool bypass_governance);

  // Returns when every shard has the rules. After a failure some may have them.
  absl::Status SetRules(const v1::SetBucketRulesRequest& request);

  // In the order of `buckets`.
  absl::StatusOr<std::vector<v1::BucketUsage>> Usage(const std::vector<std::string>& buckets);

 private:
  Client& client_;
  const CallControl control_;
  const bool own_entries_;
};

// Versions::List as the masters store it. `own_entries` is that of ListVersionsRequest.
absl::StatusOr<ListResult> ListEntries(MetadataClient& metadata, const ListOptions& options,
                                       std::optional<uint64_t> after_version_id, bool own_entries);

// What all groups together have yet to send to a target.
struct TargetBacklog {
  v1::GetReplicationBacklogResponse::Backlog sum;
  // Every change that was acknowledged up to this time has been delivered. Absent during the first copy, and while
  // some shards lack the target.
  std::optional<uint64_t> complete_unix_ms;
};

// Deleted entries, snapshots and the backlog of replication (protos/history.proto, protos/replication.proto).
//
// Thread-safe and cheap to construct; the client and `cancel` outlive it. Failure: as Client, and
class History {
 public:
  explicit History(Client& client, Cancellation* cancel = nullptr)
      : client_(client), control_{cancel, {}} {}

  // In the order of `buckets`.
  absl::StatusOr<std::vector<v1::GetHistoryResponse::Bucket>> Get(
      const std::vector<std::string>& buckets);

  // One page. To continue, pass the last entry's key and generation.
  absl::StatusOr<v1::ListDeletedResponse> ListDeleted(const v1::ListDeletedRequest& request);

  absl::StatusOr<v1::RestoreDeletedResponse> Restore(const v1::RestoreDeletedRequest& request,
                                                     const WriteGuard& guard = nullptr);

  // By target; of all if `targets` is empty. A target that no shard has is missing.
  absl::StatusOr<std::map<uint64_t, TargetBacklog>> Backlog(const std::vector<uint64_t>& targets);

 private:
  Client& client_;
  const CallControl control_;
};

}  // namespace ballast::client
