// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "client/master/metadata_client.h"
#include "client/public/client.h"
#include "client/public/operations.h"
#include "protos/history.pb.h"
#include "protos/replication.pb.h"

namespace ballast::client {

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
