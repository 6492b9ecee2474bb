// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "absl/status/statusor.h"
#include "admin/methods/call.h"
#include "client/admin/server_names.h"
#include "protos/shardctl_service.pb.h"

namespace ballast::admin {

// The current chunk server that `what` names. NOT_FOUND for no match or an ambiguous one.
absl::StatusOr<v1::RegisteredServer> LookUpServer(Call& call, const v1::Registry& registry,
                                                  const std::string& what);

}  // namespace ballast::admin
