// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <set>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "client/public/cancellation.h"
#include "client/public/client.h"
#include "gateway/s3/model/destinations.h"
#include "gateway/transfer/remote_store.h"

namespace ballast::admin::standby {

struct TransferResult {
  bool unsupported = false;  // the destination is not a Ballast, and got nothing
  std::vector<std::string> warnings = {};
  std::set<std::string> identities = {};  // the paths of the records that were read
};

// Whether secret keys may be sent there.
bool KeepsSecrets(const s3::Destination& destination);

// Sends all identities, and the settings of the buckets that follow the rule for all, to a destination. One attempt,
// which can be repeated. An error of `go_on` stops it between two requests.
absl::StatusOr<TransferResult> TransferSettings(client::Client& client,
                                                const std::string& destination_name,
                                                const client::Cancellation& cancel,
                                                absl::FunctionRef<absl::Status()> go_on);

// Fails if the destination is a Ballast that has been promoted, or that cannot say now. Changes nothing there.
absl::Status CheckNotPromoted(s3::importer::RemoteStore& store, const std::string& cluster_id);

}  // namespace ballast::admin::standby
