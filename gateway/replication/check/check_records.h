// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "client/admin/records.h"
#include "client/public/cancellation.h"
#include "client/public/client.h"
#include "gateway/replication/core/check_state.h"
#include "protos/admin_replication.pb.h"

namespace ballast::replication {

struct StoredCheck {
  CheckState state;
  uint64_t generation = 0;  // 0: there is no record
};

// The state of each target's check, by the target's uuid (docs/internals/formats/check_records.md). A missing or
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

}  // namespace ballast::replication
