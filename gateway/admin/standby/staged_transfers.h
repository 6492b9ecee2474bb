// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "client/public/client.h"
#include "gateway/admin/contract.h"
#include "gateway/admin/standby/lease.h"
#include "gateway/s3/model/sealed_records.h"
#include "protos/admin_standby.pb.h"

namespace ballast::admin::standby {

struct WholeTransfer {
  std::vector<api::ReceiveSettingsRequest> pages;  // at least one
  std::string caller_key;
};

// The pages that a copy has stored but not yet applied (docs/internals/formats/standby_records.md#transfers). Each source
// has at most one staged and one committed transfer. Changes are durable, and require that `state` is held. For one thread.
class StagedTransfers {
 public:
  StagedTransfers(client::Client& client, Lease& state);

  // Returns whether the transfer is whole. A first page replaces the staged transfer. ABORTED if another page does not continue it.
  absl::StatusOr<bool> Stage(const api::ReceiveSettingsRequest& page);
  // Makes the whole staged transfer the committed one, with one write.
  absl::Status Commit(const std::string& source, const std::string& caller_key);
  // Of all sources.
  absl::Status DiscardStaged();

  std::vector<std::string> CommittedSources();
  // INVALID_ARGUMENT if a page is lost.
  absl::StatusOr<WholeTransfer> ReadCommitted(const std::string& source);
  absl::Status RemoveCommitted(const std::string& source);

 private:
  nlohmann::json& BySource(const char* field);
  // Stores the state, and removes the pages that it does not name.
  absl::Status Save();

  Lease& state_;
  s3::SealedRecords pages_;
};

}  // namespace ballast::admin::standby
