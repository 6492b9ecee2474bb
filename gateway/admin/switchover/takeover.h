// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "absl/status/status.h"
#include "gateway/admin/switchover/state.h"

namespace ballast::admin::switchover {

// Makes this store accept the writes, without its source. The same request continues an interrupted one.
absl::Status TakeOver(Call& call, const api::TakeOverRequest& request, Report report);

}  // namespace ballast::admin::switchover
