// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "client/admin/findings.h"
#include "gateway/admin/methods/call.h"

namespace ballast::admin {

// The EVENT_BACKLOG findings of the groups that respond.
client::Findings FindEventBacklogs(client::Client& client, const client::CallControl& control);

}  // namespace ballast::admin
