// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <grpcpp/channel.h>
#include <grpcpp/client_context.h>

#include <string>

#include "absl/status/status.h"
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

}  // namespace ballast
