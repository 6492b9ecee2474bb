// SPDX-License-Identifier: Apache-2.0
#include "common/rpc/unary_call.h"

#include <grpcpp/impl/client_unary_call.h>
#include <grpcpp/impl/codegen/proto_utils.h>
#include <grpcpp/impl/rpc_method.h>

#include "absl/strings/str_cat.h"
#include "common/rpc/peers/peer_watch.h"
#include "common/rpc/status_bridge.h"

namespace ballast {

absl::Status CallMethod(grpc::Channel& channel, grpc::ClientContext& context,
                        const MethodCall& call) {
  const std::string path =
      absl::StrCat("/", call.method.service()->full_name(), "/", call.method.name());
  const grpc::internal::RpcMethod method(path.c_str(), grpc::internal::RpcMethod::NORMAL_RPC);
  // What the code that protoc writes for a method calls, with the same base classes.
  return FromGrpc(grpc::internal::BlockingUnaryCall<google::protobuf::MessageLite,
                                                    google::protobuf::MessageLite>(
      &channel, method, &context, call.request, call.response));
}

absl::Status CallMethodUnlessSilent(grpc::Channel& channel, grpc::ClientContext& context,
                                    const MethodCall& call, const std::string& address) {
  bool silent = false;
  absl::Status status;
  {
    const PeerWatch watch({&address, 1}, [&](size_t) {
      silent = true;
      context.TryCancel();
    });
    status = CallMethod(channel, context, call);
  }
  return silent && absl::IsCancelled(status) ? absl::DeadlineExceededError("no response") : status;
}

}  // namespace ballast
