// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <grpcpp/channel.h>
#include <grpcpp/client_context.h>

#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "common/base/status_macros.h"
#include "common/rpc/channel_pool.h"
#include "common/types/rpc_method.h"

namespace ballast {

// One blocking call of any method that takes one message and answers one, at the cost of a
// generated stub's: messages are neither copied nor looked into. The error is as FromGrpc says.
absl::Status CallMethod(grpc::Channel& channel, grpc::ClientContext& context,
                        const MethodCall& call);

// The same, but fails with DEADLINE_EXCEEDED as soon as the server at `address` is found silent
// (peer_watch.h).
absl::Status CallMethodUnlessSilent(grpc::Channel& channel, grpc::ClientContext& context,
                                    const MethodCall& call, const std::string& address);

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
