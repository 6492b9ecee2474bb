// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "catalog/config/destinations.h"
#include "catalog/records/records.h"
#include "client/public/cancellation.h"
#include "client/public/client.h"
#include "protos/admin_replication.pb.h"
#include "replication/core/check_state.h"
#include "replication/progress.h"

namespace ballast::replication {

struct StoredCheck {
  CheckState state;
  uint64_t generation = 0;  // 0: there is no record
};

// The state of each target's check, by the target's uuid (replication/FORMATS.md). A missing or
// damaged record is the initial state. Thread-safe. Failure: as client::Records.
class CheckRecords {
 public:
  CheckRecords(client::Client& client, client::Cancellation* cancel);

  absl::StatusOr<StoredCheck> Read(const std::string& uuid) const;
  absl::StatusOr<std::map<std::string, StoredCheck>> ReadAll() const;
  // Both fail with GENERATION_MISMATCH if the record has changed since it was read.
  absl::Status Write(const std::string& uuid, const StoredCheck& check) const;
  absl::Status Remove(const std::string& uuid, const StoredCheck& check) const;

 private:
  const client::Records records_;
  client::Cancellation* const cancel_;
};

// These three are pure.
CheckState DecodeCheckState(const std::string& text);
std::string EncodeCheckState(const CheckState& state);
// Adds the check of the target with this id, and withdraws the time of a copy that is known to differ.
void AddCheck(const CheckState& state, uint64_t target, v1::admin::ReplicationProgress& progress);

// Asks a destination whether it still has the remote buckets of its `targets`, usually with one request
// (docs/design/replication.md#checking-the-copy). The result goes into their check records, where
// MeasureProgress finds it. A failure of the destination is such a result. Failure: as the client's.
absl::Status WatchRemoteBuckets(client::Client& client, const s3::Destination& destination,
                                const std::vector<const s3::BoundTarget*>& targets,
                                client::Cancellation& cancel);

}  // namespace ballast::replication
