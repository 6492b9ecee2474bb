// SPDX-License-Identifier: Apache-2.0
#include "common/rpc/peers/health_check.h"

#include <google/protobuf/wrappers.pb.h>
#include <grpcpp/client_context.h>
#include <grpcpp/create_channel.h>
#include <grpcpp/generic/generic_stub.h>
#include <grpcpp/impl/codegen/proto_utils.h>
#include <grpcpp/security/credentials.h>

#include "absl/synchronization/notification.h"
#include "common/rpc/channel_pool.h"
#include "common/rpc/status_bridge.h"

namespace ballast {
namespace {

constexpr char kCheckMethod[] = "/grpc.health.v1.Health/Check";
constexpr int kServing = 1;  // grpc.health.v1.HealthCheckResponse.SERVING

// The proto of gRPC's health service is not packaged. Its request is a text in field 1 (empty: the
// whole server), its reply an enum in field 1: on the wire the same as these well-known messages.
using HealthCheckRequest = google::protobuf::StringValue;
using HealthCheckResponse = google::protobuf::Int32Value;

}  // namespace

absl::StatusOr<bool> AskHealth(const std::string& address, absl::string_view what,
                               absl::Duration timeout) {
  // First: credentials initialize gRPC, and the process must be prepared before that.
  const grpc::ChannelArguments arguments = ControlChannelArguments();
  // Always in plain text: every server responds to that, whatever its cluster and our credentials.
  grpc::TemplatedGenericStub<HealthCheckRequest, HealthCheckResponse> stub(
      grpc::CreateCustomChannel(address, grpc::InsecureChannelCredentials(), arguments));
  grpc::ClientContext context;
  PrepareContext(context, "", timeout);
  HealthCheckRequest request;
  request.set_value(std::string(what));
  HealthCheckResponse response;
  grpc::Status status;
  absl::Notification done;
  stub.UnaryCall(&context, kCheckMethod, grpc::StubOptions(), &request, &response,
                 [&](grpc::Status result) {
                   status = std::move(result);
                   done.Notify();
                 });
  done.WaitForNotification();
  if (!status.ok()) {
    return FromGrpc(status);
  }
  return response.value() == kServing;
}

}  // namespace ballast
