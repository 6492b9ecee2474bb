// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "gateway/admin/integrations/config_change.h"
#include "protos/admin_integrations.pb.h"
#include "protos/admin_s3.pb.h"

// What callers see of integrations. None of it has a secret.

namespace ballast::admin {

// False for the defaults of an unused subsystem that a conversion has left.
bool HasIntegration(const Call& call, const config::Stored& stored, const std::string& entry);
// Its health is set only if the settings decide it.
api::Integration DescribeIntegration(const Call& call, const config::Stored& stored,
                                     const std::string& entry);
// The buckets and the backlog of an event target; empty for another entry.
absl::StatusOr<api::Webhook> ReadTargetUse(Call& call, const std::string& entry);

absl::StatusOr<api::ListIntegrationsResponse> ListIntegrations(
    Call& call, const api::ListIntegrationsRequest& request);

}  // namespace ballast::admin
