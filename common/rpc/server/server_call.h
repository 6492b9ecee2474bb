// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "common/base/status_macros.h"
#include "common/rpc/channel_pool.h"
#include "common/rpc/unary_call.h"
#include "common/types/rpc_method.h"

namespace ballast {

// One blocking attempt at one server. The method is the one that takes `request`.
template <typename Response, typename Request>
absl::StatusOr<Response> CallServer(grpc::Channel& channel, const std::string& cluster_id,
                                    const Request& request, absl::Duration timeout) {
  grpc::ClientContext context;
  PrepareContext(context, cluster_id, timeout);
  Response response;
  RETURN_IF_ERROR(CallMethod(channel, context, MakeCall<Request>(request, &response)));
  return response;
}

}  // namespace ballast
