// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "admin/switchover/state.h"
#include "catalog/config/destinations.h"
#include "client/public/cancellation.h"
#include "protos/admin_standby.pb.h"
#include "replication/transfer/remote_store.h"

namespace ballast::admin::switchover {

// The key, destination and rule of the reverse direction. Each function can be repeated.

// A key named LinkName(peer) that can only replicate, and is never sent to a copy. Returns its secret.
absl::StatusOr<std::string> IssueLinkKey(Call& call, const std::string& peer,
                                         bool permanent_deletes);
absl::Status RemoveLinkKey(Call& call, const std::string& peer);

// Checks that this store can take part and reaches the peer, and unless it is a dry run stores the destination.
absl::Status Connect(Call& call, const StepRequest& request, Record& record);
// Removes a destination that Connect has added, unless a rule uses it.
absl::Status Disconnect(Call& call, Record& record);

// Neither sends a request to the peer. StopRule first saves the rule in the record.
absl::Status StartRule(Session& session, const api::SwitchRule& rule);
absl::Status StopRule(Session& session);

// The admin API of the other store. `cancel` outlives it.
// Failure: the method's own, RemoteStore's, and UNIMPLEMENTED if the store does not have the method.
class Peer {
 public:
  Peer(const s3::Destination& destination, const client::Cancellation& cancel);

  absl::StatusOr<api::SwitchState> State(bool brief);
  absl::Status Run(const StepRequest& request, Report report);
  absl::Status Send(const api::ReceiveSettingsRequest& request);

 private:
  absl::Status Invoke(const Message& request, Emit emit);

  s3::importer::RemoteStore store_;
};

}  // namespace ballast::admin::switchover
