// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "admin/methods/call.h"
#include "admin/reports/event_report.h"
#include "client/health/findings.h"

namespace ballast::admin {

// The EVENT_BACKLOG findings of the groups that respond.
client::Findings FindEventBacklogs(client::Client& client, const client::CallControl& control);

}  // namespace ballast::admin
