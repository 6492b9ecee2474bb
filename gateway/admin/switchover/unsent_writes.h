// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "absl/status/status.h"
#include "gateway/admin/switchover/state.h"

namespace ballast::admin::switchover {

// Turns the newest entries of each key that `peer` has not acknowledged into retained deletions, and reports
// the versions among them. It also calls `report` after every page of keys. Unless it is a dry run, the store
// is fenced and receives nothing from the peer yet.
absl::Status SetAsideUnsentWrites(Call& call, const std::string& peer, const api::SwitchRule& rule,
                                  bool dry_run, Report report);

}  // namespace ballast::admin::switchover
