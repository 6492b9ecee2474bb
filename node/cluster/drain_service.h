// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <atomic>
#include <cstdint>
#include <string>

#include "absl/status/statusor.h"
#include "absl/synchronization/mutex.h"
#include "gateway/rpc/graceful_stop.h"
#include "protos/drain_service.grpc.pb.h"

namespace ballast::standalone {

// The NodeDrain service. Thread-safe; must outlive its server.
class DrainService final : public v1::NodeDrain::CallbackService {
 public:
  struct Target {
    std::string cluster_id;
    uint32_t node_id = 0;
    gateway_rpc::GracefulStop* stop = nullptr;  // null: the node serves no clients
  };
  // When it returns, no call uses the previous target.
  void SetTarget(Target target);
  // Whether a drain was requested, which happens only after all data has left the node.
  bool requested() const { return requested_; }

  grpc::ServerUnaryReactor* DrainNode(grpc::CallbackServerContext* context,
                                      const v1::DrainNodeRequest* request,
                                      v1::DrainNodeResponse* response) override;

 private:
  absl::StatusOr<bool> Poll(grpc::CallbackServerContext& context, uint32_t node_id);

  std::atomic<bool> requested_ = false;
  absl::Mutex mu_;
  Target target_ ABSL_GUARDED_BY(mu_);
};

}  // namespace ballast::standalone
