// SPDX-License-Identifier: Apache-2.0
#include "node/cluster/drain_service.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "common/base/status_macros.h"
#include "common/rpc/grpc_server.h"
#include "common/rpc/status_bridge.h"

namespace ballast::standalone {

void DrainService::SetTarget(Target target) {
  const absl::MutexLock lock(&mu_);
  target_ = std::move(target);
}

grpc::ServerUnaryReactor* DrainService::DrainNode(grpc::CallbackServerContext* context,
                                                  const v1::DrainNodeRequest* request,
                                                  v1::DrainNodeResponse* response) {
  const absl::StatusOr<bool> drained = Poll(*context, request->node_id());
  response->set_drained(drained.value_or(false));
  grpc::ServerUnaryReactor* const reactor = context->DefaultReactor();
  reactor->Finish(ToGrpc(drained.status()));
  return reactor;
}

absl::StatusOr<bool> DrainService::Poll(grpc::CallbackServerContext& context, uint32_t node_id) {
  const absl::MutexLock lock(&mu_);
  if (target_.stop == nullptr) return absl::UnavailableError("the node is starting or stopping");
  RETURN_IF_ERROR(CheckClusterId(context, target_.cluster_id));
  if (node_id != target_.node_id) {
    return absl::NotFoundError(absl::StrCat("this is node ", target_.node_id, ", not ", node_id));
  }
  requested_ = true;
  return target_.stop->Poll();
}

}  // namespace ballast::standalone
