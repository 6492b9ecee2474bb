// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "gateway/admin/standby/receive_plan.h"

// Some callers have rights at a copy before its promotion: its own users may have a source's policies and groups, and a demoted
// store still has its keys. So that none sees a part of a transfer, all that it changes is first made to deny everything. Pure.

namespace ballast::admin::standby {

// Denies everything. It exists only while a group is closed.
inline constexpr char kClosedGroupPolicy[] = "ballast-transfer-in-progress";

// Whether the plan changes several records that one request may depend on.
bool NeedsClosures(const ReceivePlan& plan, const StoredIdentities& stored);

// The changes that close them. Planning the same transfer again yields those that open them.
api::Identities PlanClosures(const ReceivePlan& plan, const StoredIdentities& stored);

}  // namespace ballast::admin::standby
