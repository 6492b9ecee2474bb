// SPDX-License-Identifier: Apache-2.0
#include "gateway/rpc/services.h"

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "common/base/byte_units.h"
#include "common/base/status_macros.h"
#include "common/env/usable_memory.h"
#include "common/rpc/grpc_server.h"
#include "common/rpc/process_security.h"
#include "common/rpc/rpc_roles.h"
#include "gateway/admin/contract.h"
#include "gateway/admin/http_api.h"
#include "gateway/rpc/object_service.h"
#include "gateway/s3/http/request.h"
#include "gateway/s3/http/response.h"
#include "gateway/s3/observe/request_record.h"
#include "protos/admin_options.pb.h"

namespace ballast::gateway_rpc {
namespace {

// admin::Service has lower limits of its own.
constexpr size_t kAdminThreadsMax = 256;

// A call can hold three messages of the largest size besides what its transfer buffers.
size_t ObjectCallsMax() {
  constexpr uint64_t kBytesPerCall = MiB(32);
  return std::clamp<uint64_t>(UsableMemoryBytes() / kBytesPerCall, 16, 1024);
}

absl::Status CheckOptionalClusterId(BlockingCall& call, const client::Client& client) {
  return call.Header(kClusterIdMetadata).empty()
             ? absl::OkStatus()
             : CheckClusterId(call.context(), client.cluster().cluster_id());
}

api::Access::Role DeclaredRoleOf(Role role) {
  switch (role) {
    case Role::kClient:
      return api::Access::ROLE_CLIENT;
    case Role::kNode:
      return api::Access::ROLE_NODE;
    case Role::kAdministrator:
      return api::Access::ROLE_ADMINISTRATOR;
    case Role::kNone:
      break;
  }
  return api::Access::ROLE_UNSPECIFIED;
}

absl::Status HandleAdminCall(admin::Service& service, BlockingCall& call) {
  const admin::Method method(call.method());
  const Caller caller = CallerOf(call.context());
  admin::Requester requester;
  requester.origin = s3::RequestRecord::Origin::kAdminGrpc;
  // The port's gate admits only local users to a method that has a rule of its own for them.
  const MethodRule* const rule =
      FindMethodRule(absl::StrCat("/", call.method().service()->full_name(), "/", method.name()));
  requester.grant.role = rule->audience == Audience::kLocalUser ? api::Access::ROLE_LOCAL_USER
                                                                : DeclaredRoleOf(caller.role);
  requester.request_id = service.router().NextRequestId();
  requester.account = caller.principal_id.empty()
                          ? "no certificate"
                          : absl::StrCat(RoleName(caller.role), " ", caller.principal_id);
  const std::string peer = call.context().peer();
  requester.peer =
      absl::StrReplaceAll(peer.substr(peer.find(':') + 1), {{"%5B", "["}, {"%5D", "]"}});
  requester.user_agent = call.Header("user-agent");
  ASSIGN_OR_RETURN(requester.timeout, admin::ParseTimeout(call.Header(admin::kTimeoutHeader)));
  return service.Run(
      method, requester,
      [&call](admin::Message& request) { return call.ReadOnly(request, admin::kRequestBytesMax); },
      &call.cancel(), [&call](const admin::Message& response) { return call.Write(response); });
}

}  // namespace

Services::Services()
    : admin_rpcs_(admin::Method::Service(), kAdminThreadsMax),
      object_rpcs_(ObjectServiceDescriptor(), ObjectCallsMax()) {}

void Services::Start(client::Client& client, const std::vector<std::string>& controllers,
                     s3::Endpoint& endpoint, bool http) {
  admin::Service& service = admin_.emplace(client, controllers, endpoint.router());
  http_handler_ = [&service, http](const s3::Request& request, s3::Response& response) {
    admin::HandleHttpRequest(service, http, request, response);
  };
  endpoint.router().ServeAdmin(http_handler_);
  admin_rpcs_.Start([&client, &service](BlockingCall& call) {
    RETURN_IF_ERROR(CheckOptionalClusterId(call, client));
    return HandleAdminCall(service, call);
  });
  object_rpcs_.Start([&client](BlockingCall& call) {
    RETURN_IF_ERROR(CheckOptionalClusterId(call, client));
    return HandleObjectCall(client, call);
  });
}

void Services::Stop(absl::Duration grace) {
  admin_rpcs_.Stop(absl::ZeroDuration());
  if (admin_.has_value()) admin_->Stop();
  object_rpcs_.Stop(grace);
}

}  // namespace ballast::gateway_rpc
