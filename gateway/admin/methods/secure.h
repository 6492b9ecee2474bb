// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "absl/status/status.h"
#include "gateway/admin/methods/call.h"
#include "protos/admin_machines.pb.h"

namespace ballast::admin {

// Takes the cluster through the security modes while it serves. It can be interrupted and repeated.
absl::Status SecureCluster(Call& call, const api::SecureRequest& request);

// Encrypts the secrets of access keys, OpenID providers, webhooks and destinations with the current sealing key.
absl::Status SealSecrets(Call& call);

}  // namespace ballast::admin
