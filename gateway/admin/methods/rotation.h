// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "gateway/admin/methods/call.h"
#include "protos/admin_cluster.pb.h"

namespace ballast::admin {

// Adds a finding while the cluster's keys are being rotated, if the caller may know.
void AddRotationStatus(Call& call, api::GetStatusResponse& status);
// Adds one while stored secrets need a sealing key that the cluster lacks, if the caller may know.
void AddSealingKeyStatus(Call& call, api::GetStatusResponse& status);

void AddRotationMethods(Handlers& handlers);

// Keeps the findings ordered by severity.
void AddStatusWarning(const v1::Finding& finding, api::GetStatusResponse& status);

}  // namespace ballast::admin
