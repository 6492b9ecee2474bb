// SPDX-License-Identifier: Apache-2.0
#include <algorithm>
#include <cstdlib>
#include <memory>
#include <string>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "client/chunk/transport_selector.h"
#include "client/client_state.h"
#include "client/credentials.h"
#include "client/master/group_leader.h"
#include "client/master/grpc_master_api.h"
#include "client/master/master_api.h"
#include "common/base/status_macros.h"
#include "common/env/clock.h"
#include "common/env/files/file_system.h"
#include "common/rpc/peers/controller_route.h"
#include "common/rpc/peers/health_check.h"
#include "common/rpc/peers/patience.h"
#include "common/rpc/retry_policy.h"
#include "common/rpc/server/direct_call.h"
#include "common/rpc/server/own_address.h"
#include "common/rpc/trust/process_security.h"
#include "common/security/security_directory.h"
#include "common/types/cluster/shard_config.h"
#include "common/types/error.h"
#include "common/types/error_texts.h"
#include "protos/cluster_service.pb.h"

// How a Client comes to be: it finds its cluster and the servers speak gRPC.

namespace ballast::client {
namespace {

// A server that does not accept a connection for this long is passed over for another replica.
constexpr absl::Duration kReadConnectTimeout = absl::Seconds(2);
// A controller without a majority says who the cluster is, but has no settings. A client for one
// operation waits for an election, and leaves the rest of its time to that operation.
constexpr absl::Duration kCountedSettingsWait = absl::Seconds(5);

// Reads and writes have different ideas of a slow server: a reader has other replicas to go to, while
// a writer waits for other machines' disks. One that is silent is given up by both.
class ChunkIoTransport final : public TransportSelector {
 public:
  ChunkIoTransport(const std::string& cluster_id, const ClientOptions& options)
      : TransportSelector({.cluster_id = cluster_id,
                           .connect_timeout = options.stall_timeout,
                           .own_servers = options.own_servers,
                           .bulk_transport = options.bulk_transport}),
        reads_({.cluster_id = cluster_id,
                .stall_timeout = options.stall_timeout,
                .connect_timeout = std::min(kReadConnectTimeout, options.stall_timeout),
                .message_bytes =
                    options.widen_pieces ? kBulkPayloadBytesMax : ChunkIoOptions().message_bytes,
                .own_servers = options.own_servers,
                .bulk_transport = options.bulk_transport}) {}

  absl::StatusOr<ReadEnd> ContinueRead(const ChunkReadRequest& request, RangeReceiver& receiver,
                                       ChunkSink sink) override {
    return reads_.ContinueRead(request, receiver, sink);
  }
  bool IsLocal(const v1::ReplicaLocation& server) override { return reads_.IsLocal(server); }

 private:
  TransportSelector reads_;  // the base class serves the writes
};

// Calls to a master in this process. They are not gathered: that costs more than such a call.
class DirectMasterApi final : public MasterApi {
 public:
  DirectMasterApi(const ClientOptions& options, std::unique_ptr<MasterApi> others)
      : start_(options.direct_call), others_(std::move(others)) {}

  absl::Status Run(const std::string& address, const CallContext& context,
                   const MethodCall& call) override {
    const std::shared_ptr<DirectCall> direct = start_(address, call);
    if (direct == nullptr) {
      return others_->Run(address, context, call);
    }
    const Cancellation::Hook hook(context.cancel, [&] { direct->Cancel(); });
    return direct->Wait(context.timeout, call.response);
  }

 private:
  const decltype(ClientOptions::direct_call) start_;
  const std::unique_ptr<MasterApi> others_;
};

bool IsChunkLength(uint64_t bytes) {
  return bytes >= kBlockBytes && bytes <= kChunkBytesMax && bytes % kBlockBytes == 0;
}

absl::Status ValidateOptions(const ClientOptions& options) {
  if (options.cluster.empty()) {
    return InvalidArgument("no shard controller address given");
  }
  for (const std::string& address : options.cluster) {
    RETURN_IF_ERROR(ValidateAddress(address));
  }
  if (!IsChunkLength(options.chunk_bytes) || !IsChunkLength(options.stream_chunk_bytes)) {
    return InvalidArgument("the chunk size must be a multiple of 64 KiB, from 64 KiB to 64 MiB");
  }
  if (options.ordered_piece_bytes == 0 || options.ordered_piece_bytes % kBlockBytes != 0 ||
      options.puts_in_flight < 1 || options.gets_in_flight < 1) {
    return InvalidArgument("the piece size and concurrency limits must be positive");
  }
  return absl::OkStatus();
}

// Asks the controllers that the cluster named in an earlier run.
absl::StatusOr<v1::GetClusterResponse> AskRemembered(const v1::GetClusterResponse& remembered,
                                                     const ClientOptions& options) {
  std::vector<std::string> others;
  for (const std::string& address : remembered.controllers()) {
    if (ValidateAddress(address).ok() && !absl::c_linear_search(options.cluster, address)) {
      others.push_back(address);
    }
  }
  if (others.empty()) {
    return absl::NotFoundError("no other controller is known");
  }
  AddKnownControllers(remembered.cluster_id(), others);
  return ShardctlClient({.addresses = std::move(others), .cluster_id = remembered.cluster_id()})
      .GetCluster(kControllerWait);
}

// Whether anything accepts a call at the address of a master. A slow one counts.
bool AnyMasterListens(const v1::Configuration& configuration) {
  for (const auto& group : configuration.groups()) {
    for (const auto& master : group.masters()) {
      if (!absl::IsUnavailable(AskHealth(master.address(), "", kControllerWait).status()))
        return true;
    }
  }
  return false;
}

// The cluster's facts from its shard controller or, if that does not answer and they are
// remembered, from there: then with a configuration.
absl::StatusOr<KnownCluster> FindCluster(ShardctlClient& controller, const ClientOptions& options) {
  auto cluster = controller.GetCluster(kControllerWait);
  if (!cluster.ok() && IsRetryable(cluster.status()) && !absl::IsCancelled(cluster.status())) {
    const std::string who =
        absl::StrCat("no shard controller responds at ", absl::StrJoin(options.cluster, ", "));
    const auto say = [&](absl::string_view text) {
      if (options.on_waiting) {
        options.on_waiting(absl::StrCat(who, text));
      }
    };
    const auto known = ClusterMemory(options.memory_folder).Recall(options.cluster);
    if (known.has_value() &&
        (options.cluster_id.empty() || options.cluster_id == known->facts.cluster_id())) {
      if (auto facts = AskRemembered(known->facts, options); facts.ok()) {
        return KnownCluster{.facts = *std::move(facts), .configuration = {}};
      }
      // The masters would be no more acceptable, and would look like an outage.
      const bool untrusted = IsUntrustedServer(cluster.status());
      // Only the controller of this machine hands out the certificate that the masters require.
      const bool lacks_certificate = known->facts.security_mode() >= v1::SECURITY_MODE_ENFORCED &&
                                     !GetProcessSecurity().dials_tls;
      if (!untrusted && !lacks_certificate && AnyMasterListens(known->configuration)) {
        say("; continuing with the last known masters");
        return *known;
      }
    }
    if (options.connect_timeout > kControllerWait) {
      say(" (trying again)");
      cluster = controller.GetCluster(options.connect_timeout - kControllerWait);
    }
    if (!cluster.ok() && ReasonOf(cluster.status()) == v1::REASON_UNSPECIFIED) {
      return absl::UnavailableError(absl::StrCat(who, " (", cluster.status().message(), ")"));
    }
  }
  // A controller on this machine may know the user, although one elsewhere does not.
  if (absl::IsUnauthenticated(cluster.status()) && !GetProcessSecurity().dials_tls) {
    std::vector<std::string> own;
    absl::c_copy_if(options.cluster, std::back_inserter(own), IsOwnHost);
    if (!own.empty() && own.size() < options.cluster.size()) {
      cluster = ShardctlClient({.addresses = std::move(own), .cluster_id = options.cluster_id})
                    .GetCluster(options.connect_timeout);
    }
  }
  RETURN_IF_ERROR(cluster.status());
  return KnownCluster{.facts = *std::move(cluster), .configuration = {}};
}

}  // namespace

absl::StatusOr<std::unique_ptr<Client>> Client::Connect(ClientOptions options,
                                                        Cancellation* cancel) {
  RETURN_IF_ERROR(ValidateOptions(options));
  const char* const variable = std::getenv("BALLAST_CREDENTIALS");
  const std::string credentials =
      options.credentials_directory.value_or(variable == nullptr ? "" : variable);
  std::shared_ptr<CredentialsFollower> credentials_follower;
  if (!credentials.empty()) {
    RETURN_IF_ERROR(UseCredentialsDirectory(credentials));
    credentials_follower = std::make_shared<CredentialsFollower>(
        [credentials] { return security::ReadCredentials(PosixFileSystem(), credentials); });
  }
  const SteadyTime begin = RealClock().SteadyNow();
  ShardctlClientOptions controller_options;
  controller_options.addresses = options.cluster;
  controller_options.cluster_id = options.cluster_id;
  controller_options.dial = options.dial;
  controller_options.total_timeout = options.connect_timeout;
  auto controller = std::make_unique<ShardctlClient>(controller_options);
  KnownCluster known;
  {
    const Cancellation::Hook hook(cancel, [&] { controller->Shutdown(); });
    auto found = FindCluster(*controller, options);
    if (cancel != nullptr && cancel->cancelled()) {
      return absl::CancelledError("cancelled");
    }
    ASSIGN_OR_RETURN(known, std::move(found));
  }
  if (controller->cluster_id().empty()) {
    // It did not answer. When it does, it must be this cluster's.
    controller_options.cluster_id = known.facts.cluster_id();
    controller_options.given_last = known.configuration.version() == 0;
    controller = std::make_unique<ShardctlClient>(std::move(controller_options));
  }
  if (known.facts.security_mode() >= v1::SECURITY_MODE_ENCRYPTING &&
      !options.credentials_directory.has_value() && !GetProcessSecurity().dials_tls) {
    const absl::Status local = UseLocalCredentials(options.cluster, known.facts.cluster_id());
    if (known.facts.security_mode() >= v1::SECURITY_MODE_ENFORCED) RETURN_IF_ERROR(local);
    if (local.ok()) {
      credentials_follower = std::make_shared<CredentialsFollower>(
          [controllers = options.cluster, id = known.facts.cluster_id()] {
            return FetchLocalCredentials(controllers, id);
          });
    }
  }
  absl::Duration settings_wait = absl::InfiniteDuration();
  if (options.connect_is_counted) {
    settings_wait = AdaptedTimeout(kCountedSettingsWait);
    const absl::Duration took = RealClock().SteadyNow() - begin;
    for (RetryLimits* limits :
         {&options.retry, &options.chunk_write_retry, &options.chunk_read_retry}) {
      limits->total = std::max(limits->total - took, absl::ZeroDuration());
    }
  }
  const bool answers = known.configuration.version() == 0;
  const std::string cluster_id = known.facts.cluster_id();
  auto chunks = std::make_unique<ChunkIoTransport>(cluster_id, options);
  auto masters = MakeGatheringMasterApi(MakeGrpcMasterApi(cluster_id, options.dial));
  if (options.direct_call) {
    masters = std::make_unique<DirectMasterApi>(options, std::move(masters));
  }
  auto client = std::unique_ptr<Client>(new Client(
      std::make_unique<State>(std::move(options), std::move(known), std::move(controller),
                              std::move(masters), std::move(chunks))));
  if (answers) {
    const auto registry = client->state_->source.CurrentRegistry(settings_wait);
    if (registry.ok()) {
      client->state_->inline_bytes = registry->settings().inline_bytes();
    } else if (!IsRetryable(registry.status()) || absl::IsCancelled(registry.status())) {
      return registry.status();
    }  // else it fell silent: masters can be found without it, and the usual limit will do
  }
  State& state = *client->state_;
  state.credentials_follower = std::move(credentials_follower);
  state.follower =
      std::make_shared<ClusterFollower>(state.options.cluster, cluster_id, state.routing);
  return client;
}

}  // namespace ballast::client
