// SPDX-License-Identifier: Apache-2.0
#include "client/master/grpc_master_api.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "client/master/retry_loop.h"
#include "common/rpc/channel_pool.h"
#include "common/rpc/unary_call.h"
#include "common/types/error.h"

namespace ballast::client {
namespace {

class GrpcMasterApi final : public MasterApi {
 public:
  GrpcMasterApi(std::string cluster_id, Dialer dial)
      : cluster_id_(std::move(cluster_id)), channels_(std::move(dial)) {}

  absl::Status Run(const std::string& address, const CallContext& context,
                   const MethodCall& call) override {
    grpc::ClientContext grpc_context;
    PrepareContext(grpc_context, cluster_id_, context.timeout);
    const Cancellation::Hook hook(context.cancel, [&] { grpc_context.TryCancel(); });
    const std::shared_ptr<grpc::Channel> channel = channels_.Get(address);
    const absl::Status status = context.leave_if_silent
                                    ? CallMethodUnlessSilent(*channel, grpc_context, call, address)
                                    : CallMethod(*channel, grpc_context, call);
    if (!status.ok() && ReasonOf(status) == v1::REASON_UNSPECIFIED) {
      if (call.method.service()->name() == "Backup") {  // served by both kinds
        return Annotate(status, absl::StrCat("server at ", address, ": "));
      }
      const bool master = call.method.service()->name() == "Master";
      return Annotate(status, absl::StrCat(master ? "master at " : "shardctl at ", address, ": "));
    }
    return status;
  }

 private:
  const std::string cluster_id_;
  ChannelPool channels_;
};

}  // namespace

std::unique_ptr<MasterApi> MakeGrpcMasterApi(const std::string& cluster_id, Dialer dial) {
  return std::make_unique<GrpcMasterApi>(cluster_id, std::move(dial));
}

}  // namespace ballast::client
