// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "client/public/cancellation.h"
#include "gateway/admin/switchover/state.h"
#include "gateway/s3/model/destinations.h"
#include "gateway/transfer/remote_store.h"
#include "protos/admin_standby.pb.h"

namespace ballast::admin::switchover {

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
