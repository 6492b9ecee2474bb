// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "gateway/admin/contract.h"

#include "absl/status/status.h"
#include "protos/admin_s3.pb.h"

namespace ballast::admin {

// INVALID_ARGUMENT if ExplainAccess would refuse the request whatever the store holds.
absl::Status CheckAccessQuestion(const api::ExplainAccessRequest& request);

}  // namespace ballast::admin
