// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <vector>

#include "gateway/json/cluster_backend.h"
#include "protos/master_service.pb.h"

// Translates answers of masters for messages. A server is called by its name, or by its id if it has
// none. Pure.

namespace ballast::gateway {

// Ordered by name, without servers that were removed. A server is dead only if the masters say so:
// one that has not reported to a new leader yet is alive.
std::vector<ServerRow> RowsOf(const v1::ListServersResponse& response);

BalanceReport BalanceOf(const v1::CheckBalanceResponse& response);

}  // namespace ballast::gateway
