// SPDX-License-Identifier: Apache-2.0
#include <grpcpp/grpcpp.h>
#include <grpcpp/impl/codegen/proto_utils.h>
#include <grpcpp/support/sync_stream.h>

#include <algorithm>
#include <memory>
#include <string>
#include <vector>
#include "absl/algorithm/container.h"
#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "client/admin/local_channel.h"
#include "client/credentials.h"
#include "client/public/cancellation.h"
#include "common/base/status_macros.h"
#include "common/base/steady_time.h"
#include "common/env/clock.h"
#include "common/rpc/channel_pool.h"
#include "common/rpc/own_address.h"
#include "common/rpc/process_security.h"
#include "common/rpc/retry_policy.h"
#include "common/rpc/status_bridge.h"
#include "common/types/error.h"
#include "gateway/admin/contract.h"
#include "gateway/admin/message_json.h"
#include "gateway/admin/methods/call.h"
#include "protos/admin_options.pb.h"
#include "protos/admin_service.pb.h"
#include "protos/errors.pb.h"
#include "tools/ballast/command.h"
#include "tools/ballast/connection/admin_clients.h"

namespace ballast::client {
namespace {

constexpr absl::Duration kProbeTimeout = absl::Seconds(2);
// For a server that is starting or busy.
constexpr absl::Duration kServerAllowance = absl::Seconds(3);
constexpr absl::Duration kProbePause = absl::Milliseconds(100);

class ClusterAdmin final : public AdminClient {
 public:
  ClusterAdmin(Command& command, absl::Duration patience)
      : command_(command),
        patience_(patience),
        cluster_id_(command.client->cluster().cluster_id()) {}

  absl::Status Invoke(const admin::Message& request, admin::Emit emit) override {
    const admin::Method method = admin::Method::Of(request);
    if (!method.audited()) return RunHere(request, emit);
    const SteadyTime deadline = RealClock().SteadyNow() + command_.options.timeout;
    while (true) {
      const std::shared_ptr<grpc::Channel> server = FindServer(request);
      if (server == nullptr) return RunHere(request, emit);
      RETURN_IF_ERROR(admin::CheckUtf8Fields(request, /*also_bytes=*/false));
      const Attempt attempt = Send(*server, request, command_.options.timeout, emit);
      if (!attempt.served && absl::IsUnimplemented(attempt.status)) return RunHere(request, emit);
      if (attempt.served || command_.cancel.cancelled() || !IsRetryable(attempt.status))
        return attempt.status;
      // A refusal with a reason comes before the method.
      if (ReasonOf(attempt.status) == v1::REASON_UNSPECIFIED &&
          !MayRepeat(method, attempt.responded))
        return LostCall(method, attempt.status);
      if (RealClock().SteadyNow() >= deadline || command_.cancel.WaitFor(kProbePause))
        return LostCall(method, attempt.status);
    }
  }

 private:
  struct Attempt {
    absl::Status status;
    bool served = false;  // `status` is not one of the transport
    bool responded = false;
  };

  absl::Status RunHere(const admin::Message& request, admin::Emit emit) {
    admin::Call call{*command_.client, command_.cancel, command_.options.timeout,
                     command_.options.cluster};
    call.obtain_credentials = [this] {
      return GetProcessSecurity().dials_tls
                 ? absl::OkStatus()
                 : UseLocalCredentials(command_.options.cluster, cluster_id_);
    };
    return admin::RunMethod(call, request, emit);
  }

  // In plain text, a master key must not leave this machine.
  static bool MustStayOnMachine(const admin::Message& request) {
    return request.GetDescriptor() == api::RotateEncryptionRequest::descriptor() &&
           static_cast<const api::RotateEncryptionRequest&>(request).has_key_file() &&
           !GetProcessSecurity().dials_tls;
  }

  // Null if no server that may have the request offers the service.
  std::shared_ptr<grpc::Channel> FindServer(const admin::Message& request) {
    const bool local = admin::Method::Of(request).access().role() == api::Access::ROLE_LOCAL_USER;
    std::vector<std::string> addresses = command_.options.cluster;
    if (local) {
      addresses.erase(addresses.begin(), absl::c_find_if(addresses, [](const std::string& address) {
                        return IsOwnHost(address);
                      }));
      addresses.resize(std::min<size_t>(addresses.size(), 1));
    } else {
      absl::c_copy(command_.client->cluster().controllers(), std::back_inserter(addresses));
    }
    const SteadyTime deadline = RealClock().SteadyNow() + kServerAllowance;
    bool offered = false;  // a server has the service, or is connected and too busy to say
    do {
      for (const std::string& address : addresses) {
        std::shared_ptr<grpc::Channel> channel =
            local ? MakeLocalChannel(address) : MakeChannel(address);
        const absl::Status probe =
            Send(*channel, api::DescribeRequest(), absl::ZeroDuration(), [](const admin::Message&) {
              return absl::OkStatus();
            }).status;
        if (probe.ok() && (!MustStayOnMachine(request) || IsOwnHost(address))) return channel;
        if (!probe.ok() && !IsRetryable(probe) && !absl::IsResourceExhausted(probe)) return nullptr;
        offered |= channel->GetState(/*try_to_connect=*/false) == GRPC_CHANNEL_READY;
      }
    } while (offered && RealClock().SteadyNow() < deadline &&
             !command_.cancel.WaitFor(kProbePause));
    if (offered) {
      Note(
          "warning: no server can take this change now, so it is made from here, and no audit log "
          "has it");
    }
    return nullptr;
  }

  // `timeout` is for how long the server may retry.
  Attempt Send(grpc::Channel& channel, const admin::Message& request, absl::Duration timeout,
               admin::Emit emit) {
    using google::protobuf::MessageLite;
    const admin::Method method = admin::Method::Of(request);
    grpc::ClientContext context;
    // Like the subcommand, a method may work for longer than it retries; the channel notices a dead server.
    PrepareContext(context, cluster_id_,
                   method.audited() ? absl::InfiniteDuration() : kProbeTimeout);
    context.AddMetadata(admin::kTimeoutHeader, absl::StrCat(absl::ToInt64Milliseconds(timeout)));
    context.AddMetadata(admin::kControllerTimeoutHeader,
                        absl::StrCat(absl::ToInt64Milliseconds(patience_)));
    const Cancellation::Hook hook(&command_.cancel, [&context] { context.TryCancel(); });
    const std::string path =
        absl::StrCat("/", admin::Method::Service().full_name(), "/", method.name());
    const std::unique_ptr<grpc::ClientReader<MessageLite>> reader(
        grpc::internal::ClientReaderFactory<MessageLite>::Create(
            &channel,
            grpc::internal::RpcMethod(path.c_str(), grpc::internal::RpcMethod::SERVER_STREAMING),
            &context, static_cast<const MessageLite&>(request)));
    Attempt attempt;
    const std::unique_ptr<admin::Message> response = method.NewResponse();
    while (attempt.status.ok() && reader->Read(response.get())) {
      attempt.responded = true;
      attempt.status = emit(*response);
    }
    attempt.served = !attempt.status.ok();
    if (attempt.served) context.TryCancel();
    const absl::Status finished = FromGrpc(reader->Finish());
    // The one response of a method is sent only after its success.
    if (!attempt.served && (method.streams() || !attempt.responded)) attempt.status = finished;
    attempt.served |=
        attempt.status.ok() || context.GetServerTrailingMetadata().count(admin::kServedTrailer) > 0;
    return attempt;
  }

  Command& command_;
  const absl::Duration patience_;
  const std::string cluster_id_;
};

}  // namespace

std::shared_ptr<AdminClient> MakeClusterAdmin(Command& command, absl::Duration patience) {
  return std::make_shared<ClusterAdmin>(command, patience);
}

}  // namespace ballast::client
