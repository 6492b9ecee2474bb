// SPDX-License-Identifier: Apache-2.0
#include "common/rpc/server/grpc_server.h"

#include <grpcpp/ext/proto_server_reflection_plugin.h>
#include <grpcpp/health_check_service_interface.h>
#include <grpcpp/resource_quota.h>

#include <mutex>

#include "absl/strings/str_cat.h"
#include "common/base/ip_network.h"
#include "common/base/uuid.h"
#include "common/env/clock.h"
#include "common/env/memory_budget.h"
#include "common/rpc/bulk/bulk_listener.h"
#include "common/rpc/channel_pool.h"
#include "common/rpc/grpc_process.h"
#include "common/rpc/rpc_limits.h"
#include "common/rpc/server/port_listener.h"
#include "common/rpc/trust/call_gate.h"
#include "common/types/cluster/shard_config.h"
#include "common/types/error.h"
#include "common/types/limits.h"

namespace ballast {
namespace {

// Beyond it, gRPC closes idle connections and then cancels calls. A flood overshoots the quota
// severalfold before that frees memory, so the quota is a small share.
// The ports for chunks have their own, so that data cancels no stream of consensus or heartbeats.
const grpc::ResourceQuota& ReceiveBuffersOfProcess(bool for_chunks) {
  static auto* const chunks = new grpc::ResourceQuota("chunks");
  static auto* const others = new grpc::ResourceQuota("servers");
  static std::mutex mu;
  static bool has_chunks = false;
  static bool has_others = false;
  const std::lock_guard<std::mutex> lock(mu);
  if (bool& has_kind = for_chunks ? has_chunks : has_others; !has_kind) {
    has_kind = true;
    const uint64_t share = ProcessMemoryBudget().rpc_buffer_bytes;
    chunks->Resize(ReceiveQuotaBytes(share, /*for_chunks=*/true, has_chunks && has_others));
    others->Resize(ReceiveQuotaBytes(share, /*for_chunks=*/false, has_chunks && has_others));
  }
  return for_chunks ? *chunks : *others;
}

}  // namespace

absl::Status CheckClusterId(const grpc::ServerContextBase& context, absl::string_view cluster_id) {
  const auto& metadata = context.client_metadata();
  const auto it = metadata.find(kClusterIdMetadata);
  if (it == metadata.end()) {
    return MakeError(v1::REASON_WRONG_CLUSTER,
                     absl::StrCat("the call has no cluster id; metadata ", kClusterIdMetadata,
                                  " must hold the cluster id"));
  }
  const absl::string_view named(it->second.data(), it->second.size());
  if (named != cluster_id) {
    return MakeError(
        v1::REASON_WRONG_CLUSTER,
        absl::StrCat("this server belongs to cluster ", cluster_id, ", not ", named.substr(0, 64)));
  }
  return absl::OkStatus();
}

absl::StatusOr<std::unique_ptr<GrpcServer>> GrpcServer::Start(
    const std::string& address, const std::vector<grpc::Service*>& services,
    void (*tune)(grpc::ServerBuilder&), BulkHandler bulk) {
  PrepareGrpcProcess();
  static std::once_flag once;
  std::call_once(once, [] {
    CaptureGrpcLog();
    grpc::EnableDefaultHealthCheckService(true);
    grpc::reflection::InitProtoReflectionServerBuilderPlugin();
  });
  grpc::ServerBuilder builder;
  auto server = std::unique_ptr<GrpcServer>(new GrpcServer());
  server->listener_ = PortListener::Bind(address);
  if (server->listener_ == nullptr) {
    return MakeError(v1::REASON_NOT_READY,
                     absl::StrCat("cannot listen on ", address,
                                  ": the port is in use or the address is not local"));
  }
  server->port_ = server->listener_->port();
  PortListener::Handler serve_connection = InstallCallGate(builder, *server->listener_);
  builder.AddChannelArgument(GRPC_ARG_SERVER_HANDSHAKE_TIMEOUT_MS,
                             static_cast<int>(absl::ToInt64Milliseconds(kHandshakeTimeout)));
  builder.SetResourceQuota(ReceiveBuffersOfProcess(/*for_chunks=*/tune != nullptr));
  builder.AddChannelArgument(GRPC_ARG_MAX_METADATA_SIZE, kMetadataBytesMax);
  builder.AddChannelArgument(GRPC_ARG_MAX_CONCURRENT_STREAMS, kStreamsPerConnectionMax);
  // Well below what clients keep to (bulk_channel.cc), who may be late with one ping and not the next.
  builder.AddChannelArgument(GRPC_ARG_HTTP2_MIN_RECV_PING_INTERVAL_WITHOUT_DATA_MS, 300);
  builder.AddChannelArgument(GRPC_ARG_KEEPALIVE_PERMIT_WITHOUT_CALLS, 1);
  // It would answer every message that comes with a ping of its own, to learn how large a window
  // pays: for heartbeats, twice the work. Large messages get the window that they need anyway.
  builder.AddChannelArgument(GRPC_ARG_HTTP2_BDP_PROBE, 0);
  builder.SetMaxReceiveMessageSize(static_cast<int>(kMessageBytesMax));
  builder.SetMaxSendMessageSize(static_cast<int>(kMessageBytesMax));
  // The library inflates a message whole before it compares that with the limit. It refuses a call
  // with a disabled algorithm, but still inflates a message that arrived with the call's headers.
  builder.SetCompressionAlgorithmSupportStatus(GRPC_COMPRESS_DEFLATE, false);
  builder.SetCompressionAlgorithmSupportStatus(GRPC_COMPRESS_GZIP, false);
  builder.AddChannelArgument(GRPC_ARG_ENABLE_PER_MESSAGE_DECOMPRESSION, 0);
  if (tune != nullptr) {
    tune(builder);
  }
  for (grpc::Service* service : services) {
    builder.RegisterService(service);
  }
  server->server_ = builder.BuildAndStart();
  if (server->server_ == nullptr) {
    return MakeError(v1::REASON_NOT_READY, absl::StrCat("cannot start serving on ", address));
  }
  server->address_ = absl::StrCat(HostOfAddress(address), ":", server->port_);
  server->token_ = MakeUuid();
  server->SetHealth(server->token_, true);
  if (bulk) server->bulk_ = std::make_unique<BulkListener>(*server->listener_, std::move(bulk));
  server->listener_->Start(
      [listener = server->bulk_.get(), serve_grpc = std::move(serve_connection)](
          Transport transport, int socket) {
        if (listener == nullptr || !listener->TryAdopt(transport, socket))
          serve_grpc(transport, socket);
      });
  return server;
}

GrpcServer::GrpcServer() = default;

GrpcServer::~GrpcServer() { Shutdown(absl::ZeroDuration()); }

void GrpcServer::SetServing(bool serving) {
  if (auto* health = server_->GetHealthCheckService()) {
    health->SetServingStatus(serving);
  }
}

void GrpcServer::SetHealth(const std::string& name, bool well) {
  if (auto* health = server_->GetHealthCheckService()) {
    health->SetServingStatus(name, well);
  }
}

void GrpcServer::Shutdown(absl::Duration grace) {
  if (server_ == nullptr) {
    return;
  }
  SetServing(false);
  listener_->Stop();
  const SteadyTime end = RealClock().SteadyNow() + grace;
  server_->Shutdown(GrpcDeadline(grace));
  if (bulk_ != nullptr) bulk_->Stop(end - RealClock().SteadyNow());
  bulk_.reset();
  server_->Wait();
  server_.reset();
  listener_.reset();
}

}  // namespace ballast
