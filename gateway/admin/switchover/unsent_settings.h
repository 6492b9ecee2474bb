// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "gateway/admin/standby/progress.h"
#include "gateway/admin/switchover/peer.h"
#include "gateway/admin/switchover/state.h"

// Identities and bucket settings that a lost source never sent. Nothing here changes a store.

namespace ballast::admin::switchover {

// Also after the destination's rule was removed.
absl::StatusOr<standby::Transfer> ReadLastTransfer(Call& call, const std::string& destination);

// At the copy: the dry run of STEP_REVERSE (docs/internals/protocols/switch.md).
absl::Status ReportSettings(Call& call, Report report);

// At the source: warns of each change that a return undoes. FAILED_PRECONDITION if one needs consent, unless this store has been demoted since its last transfer.
absl::Status CheckUnsentSettings(Call& call, Peer& peer, const std::string& destination,
                                 const api::SwitchRule& rule, Report report);

}  // namespace ballast::admin::switchover
