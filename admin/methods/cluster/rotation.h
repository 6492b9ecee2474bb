// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "absl/status/status.h"
#include "admin/methods/call.h"
#include "protos/admin_cluster.pb.h"
#include "protos/admin_machines.pb.h"

namespace ballast::admin {

// Adds a finding while the cluster's keys are being rotated, if the caller may know.
void AddRotationStatus(Call& call, api::GetStatusResponse& status);
// Adds one while stored secrets need a sealing key that the cluster lacks, if the caller may know.
void AddSealingKeyStatus(Call& call, api::GetStatusResponse& status);

// Keeps the findings ordered by severity.
void AddStatusWarning(const v1::Finding& finding, api::GetStatusResponse& status);

// Takes the cluster through the security modes while it serves. It can be interrupted and repeated.
absl::Status SecureCluster(Call& call, const api::SecureRequest& request);

}  // namespace ballast::admin
