// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <set>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "admin/contract.h"
#include "admin/methods/identity/identity_plan.h"
#include "admin/standby/entries.h"
#include "catalog/config/destinations.h"
#include "client/public/cancellation.h"
#include "client/public/client.h"
#include "protos/admin_standby.pb.h"
#include "replication/transfer/remote_store.h"

namespace ballast::admin::standby {

struct TransferResult {
  bool unsupported = false;  // the destination is not a Ballast, and got nothing
  std::vector<std::string> warnings = {};
  std::set<std::string> identities = {};  // the paths of the records that were read
};

// The HTTP request that calls a method of another store's admin API.
s3::importer::StoreRequest AdminRequest(const Message& request);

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

// Divides all that a source sends into requests that cover every name. Pure. `buckets` are ordered by name and pass
// CheckSettings. The users of OpenID providers and their keys are not sent. No request covers the names in `skipped`,
// so the destination keeps what it has of them.
std::vector<api::ReceiveSettingsRequest> PlanPages(const std::string& source,
                                                   const StoredIdentities& stored,
                                                   const std::vector<api::BucketSettings>& buckets,
                                                   std::set<EntryName> skipped = {});

}  // namespace ballast::admin::standby
