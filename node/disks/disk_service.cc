// SPDX-License-Identifier: Apache-2.0
#include "node/disks/disk_service.h"

#include <utility>

#include "common/rpc/grpc_server.h"
#include "common/rpc/unary_answer.h"

namespace ballast::standalone {

grpc::ServerUnaryReactor* DiskService::AddDisk(grpc::CallbackServerContext* context,
                                               const v1::AddDiskRequest* request,
                                               v1::AddDiskResponse* response) {
  const std::string cluster_id = keeper_.cluster_id();
  const absl::Status admitted = cluster_id.empty() ? absl::UnavailableError("the node is starting")
                                                   : CheckClusterId(*context, cluster_id);
  grpc::ServerUnaryReactor* const reactor = context->DefaultReactor();
  UnaryAnswer answer(reactor, absl::UnavailableError("the node is stopping"));
  if (!admitted.ok()) {
    answer.Finish(admitted);
    return reactor;
  }
  keeper_.AddDisk(*request, /*named=*/false,
                  [answer = std::move(answer),
                   response](const absl::StatusOr<v1::AddDiskResponse>& added) mutable {
                    if (added.ok()) *response = *added;
                    answer.Finish(added.status());
                  });
  return reactor;
}

}  // namespace ballast::standalone
