// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "gateway/admin/methods/call.h"
#include "gateway/admin/standby/lease.h"
#include "gateway/admin/standby/receive_plan.h"
#include "gateway/admin/standby/staged_transfers.h"

namespace ballast::admin::standby {

// Holds the lease whose record says whether the store is promoted, so transfers, promotions and demotions exclude each other.
absl::Status WithState(Call& call, absl::FunctionRef<absl::Status(Lease&)> work);
// Renews the lease, unless the call was cancelled.
absl::Status GoOn(Call& call, Lease& state);
absl::Status WriteEntries(Call& call, Lease& state, const Entries& entries);
// Of those that version 1.1 applied page by page during its upgrade. Unless `dry_run`, `state` forgets them.
void WarnOfPartialTransfers(Lease& state, bool dry_run, api::PromoteCopyResponse& response);

// Applies each transfer of settings entirely or not at all (docs/internals/decisions/0062-atomic-transfers.md). After
// any failure, every caller has its old rights, its new ones, or none. `state` is held. For one thread.
class Receiver {
 public:
  Receiver(Call& call, Lease& state) : call_(call), state_(state), staged_(call.client, state) {}

  absl::StatusOr<api::ReceiveSettingsResponse> Receive(const api::ReceiveSettingsRequest& page);

  // Before a change of role: completes the committed transfers. Unless `dry_run`, it discards the staged ones, and disables
  // the identities of a source whose transfer can never be completed or, with `allow_incomplete`, keeps failing. Returns
  // warnings of those.
  absl::StatusOr<std::vector<std::string>> Settle(bool dry_run, bool allow_incomplete = false);

 private:
  struct Planned {
    StoredIdentities stored;
    Entries entries;
    ReceivePlan plan;
  };

  // Returns the errors, by source.
  std::map<std::string, absl::Status> CompleteInterrupted();
  absl::StatusOr<ReceivePlan> Complete(const std::string& source, bool resumes);
  absl::StatusOr<ReceivePlan> Apply(const WholeTransfer& transfer, bool resumes);
  absl::StatusOr<Planned> Plan(const WholeTransfer& transfer);
  // Returns whether that was needed.
  absl::StatusOr<bool> Close(const Planned& planned, bool resumes);
  absl::StatusOr<api::ReceiveSettingsResponse> ApplyHarmlessSettings(ReceivePlan plan);

  Call& call_;
  Lease& state_;
  StagedTransfers staged_;
};

}  // namespace ballast::admin::standby
