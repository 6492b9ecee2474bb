// SPDX-License-Identifier: Apache-2.0
#include <iostream>
#include <memory>
#include <string>
#include <vector>

#include "absl/cleanup/cleanup.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "admin/console/console.h"
#include "admin/objects/services.h"
#include "catalog/keys/key_files.h"
#include "catalog/records/job_reports.h"
#include "client/public/client.h"
#include "common/base/ip_network.h"
#include "common/base/log.h"
#include "common/base/printable.h"
#include "common/base/status_macros.h"
#include "common/cli/command_line.h"
#include "common/cli/descriptors.h"
#include "common/cli/server_flags.h"
#include "common/cli/stop_signal.h"
#include "common/env/clock.h"
#include "common/env/memory_budget.h"
#include "common/metrics/exporter.h"
#include "common/rpc/peers/dialing.h"
#include "common/rpc/server/grpc_server.h"
#include "common/rpc/trust/process_security.h"
#include "common/rpc/trust/trust_agent.h"
#include "s3/config/config_watch.h"
#include "s3/config/endpoint_flags.h"
#include "s3/endpoint.h"
#include "s3/observe/recent_log.h"

// s3gateway: the S3 endpoint of a running cluster. It keeps nothing.

namespace ballast::s3 {
namespace {

constexpr char kNodeCredentialsText[] =
    "the cluster admits this server only with a node's certificate; run 'ballast credentials "
    "--role "
    "node --out DIR' on a shard controller's machine, and start it with --credentials DIR";

// Null if a stop signal arrives first.
absl::StatusOr<std::unique_ptr<client::Client>> ConnectWhenReady(
    const client::ClientOptions& options) {
  while (true) {
    auto connected = client::Client::Connect(options);
    if (absl::IsUnauthenticated(connected.status()) && !GetProcessSecurity().dials_tls)
      return absl::InvalidArgumentError(kNodeCredentialsText);
    if (!IsClusterSlow(connected.status(), options.cluster)) return connected;
    if (IsStopSignalPending()) return std::unique_ptr<client::Client>();
    options.on_waiting(connected.status().message());
  }
}

// A flag that differs from its default takes precedence. The gateway also starts during an outage.
absl::Status ApplyStoredConfiguration(client::Client& client, EndpointFlags& flags,
                                      EndpointOptions& options) {
  const auto process = std::make_shared<config::Process>();
  options.process = process;
  const absl::StatusOr<config::Stored> stored = config::Read(client);
  if (absl::IsPermissionDenied(stored.status()))
    return absl::InvalidArgumentError(kNodeCredentialsText);
  if (!stored.ok()) {
    LogWarning("config.not_applied", {{"error", stored.status().message()}});
    return absl::OkStatus();
  }
  process->at_start = *stored;
  const EndpointFlags defaults;
  const std::set<std::string> given = {
      flags.region != defaults.region ? "--region" : "",
      !flags.cors_origins.empty() ? "--cors-origin" : "",
      flags.admission.requests_max != defaults.admission.requests_max ? "--requests-max" : "",
      flags.admission.deadline != defaults.admission.deadline ? "--requests-deadline" : ""};
  for (const std::string& problem : config::ApplyStartSettings(stored->settings, given, options))
    LogWarning("config.not_applied", {{"error", problem}});
  flags.region = options.region;
  return absl::OkStatus();
}

absl::StatusOr<int> Run(EndpointFlags& flags, const console::ConsoleFlags& console_flags,
                        const std::vector<std::string>& cluster, const std::string& credentials,
                        const std::string& metrics_address, const std::string& grpc_address) {
  RETURN_IF_ERROR(metrics::StartExporter("s3gateway", metrics_address));
  ASSIGN_OR_RETURN(EndpointOptions options, flags.ToOptions());
  ASSIGN_OR_RETURN(options.kms_secret_key, KmsSecretKeyOfEnvironment());
  RETURN_IF_ERROR(console_flags.Validate());
  std::unique_ptr<TrustAgent> trust;
  client::ClientOptions connect;
  if (!credentials.empty()) {
    ASSIGN_OR_RETURN(trust, TrustAgent::OpenForServer(PosixFileSystem(), "", credentials));
    connect.credentials_directory = "";
  }
  connect.cluster = cluster;
  PrepareClient(connect);
  connect.on_waiting = [](absl::string_view text) {
    LogWarning("s3gateway.waiting", {{"why", text}});
  };
  ASSIGN_OR_RETURN(const std::unique_ptr<client::Client> client, ConnectWhenReady(connect));
  if (client == nullptr) return 0;
  // Without any credentials it obtains them, in memory, when the cluster is secured.
  if (trust == nullptr && !GetProcessSecurity().dials_tls) {
    ASSIGN_OR_RETURN(trust, TrustAgent::OpenForServer(PosixFileSystem(), "", ""));
  }
  if (trust != nullptr && client->cluster().accepts_anyone()) trust->StayOpen();
  const auto start_trust = [&](const std::string& name) {
    trust->Start({.id = client->cluster().cluster_id(),
                  .controllers = cluster,
                  .name = name,
                  .on_locked_out = [](const absl::Status& status) {
                    LogError("s3gateway.failed", {{"error", status.message()}});
                    RequestStop(2);
                  }});
  };
  // The endpoint cannot start before an expired certificate is renewed. Only a first one needs the port.
  if (!credentials.empty()) start_trust("s3gateway");
  RETURN_IF_ERROR(ApplyStoredConfiguration(*client, flags, options));
  admin::standby::AskWhetherReplaced(*client);
  ASSIGN_OR_RETURN(const std::unique_ptr<Endpoint> endpoint, Endpoint::Start(options, *client));
  if (credentials.empty() && trust != nullptr)
    start_trust("s3gateway " + flags.Url(endpoint->port()));
  const JobReporter job_reporter(*client,
                                 absl::StrCat(HostOfAddress(flags.listen), ":", endpoint->port()));
  gateway_rpc::Services services;
  services.Start(*client, cluster, *endpoint, console_flags.ServesAdminApi(flags),
                 options.admission.deadline);
  std::unique_ptr<GrpcServer> grpc_server;
  const absl::Cleanup stop_services = [&] {
    services.Stop(absl::ZeroDuration());
    endpoint->Stop(absl::ZeroDuration());
  };
  if (!grpc_address.empty()) {
    // It would otherwise not learn which certificates the cluster refuses.
    if (trust == nullptr && !client->cluster().accepts_anyone()) {
      return absl::InvalidArgumentError(
          "--grpc-address needs --credentials with the role node, because this cluster is secured");
    }
    ASSIGN_OR_RETURN(grpc_server, GrpcServer::Start(grpc_address, services.grpc_services()));
    LogInfo("s3gateway.grpc", {{"address", grpc_server->address()}});
  }
  const auto web = console::Console::Start(console_flags, flags, *endpoint, *client,
                                           absl::StrJoin(cluster, ","));
  if (!web.ok()) {
    LogWarning("s3gateway.no_console",
               {{"error", web.status().message()}, {"fix", "choose another --console-address"}});
  }
  LogInfo("s3gateway.serving", {{"url", flags.Url(endpoint->port())}});
  if (const std::string url = flags.WebsiteUrl(*endpoint); !url.empty())
    LogInfo("s3gateway.websites", {{"url", url}});
  const bool has_console = web.ok() && *web != nullptr;
  if (has_console) LogInfo("s3gateway.console", {{"url", (*web)->url()}});
  const int exit_code = WaitForStop();
  gateway_rpc::GracefulStop stop(flags, *endpoint, services,
                                 has_console ? &(*web)->drainable() : nullptr);
  const absl::Duration grace = stop.Await([] {}).grace;
  endpoint->StopQueueing();
  services.Stop(grace);
  if (has_console) (*web)->Stop(grace);
  endpoint->Stop(grace);
  LogInfo("s3gateway.stopped");
  return exit_code;
}

}  // namespace
}  // namespace ballast::s3

int main(int argc, char** argv) {
  ballast::s3::KeepRecentLog();
  ballast::s3::EndpointFlags flags;
  std::vector<std::string> cluster = {"127.0.0.1:7400"};
  ballast::CommandLine command_line(
      "s3gateway",
      "S3 endpoint for a running cluster. It is stateless, so you can run several. Create access "
      "keys with 'ballast key create'.",
      "BALLAST_S3GATEWAY");
  command_line.global().Addresses("--cluster", &cluster,
                                  "Comma-separated HOST:PORT of one or more shard controllers");
  std::string credentials;
  command_line.global().String("--credentials", &credentials,
                               "Directory from 'ballast credentials --role node', for a secured "
                               "cluster; the certificate in it is renewed");
  flags.AddTo(command_line.global());
  ballast::s3::console::ConsoleFlags console;
  console.AddTo(command_line.global());
  std::string grpc_address;
  command_line.global().Address(
      "--grpc-address", &grpc_address,
      "HOST:PORT on which to serve the gRPC services Objects and Admin (default: none)");
  bool ignore_clock_sync = false;
  ballast::AddClockFlag(command_line.global(), &ignore_clock_sync);
  uint64_t memory_bytes = 0;
  ballast::AddMemoryFlag(command_line.global(), &memory_bytes);
  std::string metrics_address;
  ballast::AddMetricsAddressFlag(command_line.global(), &metrics_address);
  command_line.ParseOrExit(argc, argv);
  ballast::BlockStopSignals();
  ballast::AllowManyDescriptors();
  ballast::UseClockSync(!ignore_clock_sync);
  ballast::AdoptMemoryBudget(memory_bytes);
  const absl::StatusOr<int> ended =
      ballast::s3::Run(flags, console, cluster, credentials, metrics_address, grpc_address);
  if (ended.ok()) {
    return *ended;
  }
  std::cerr << "s3gateway: " << ballast::PrintableText(ended.status().message()) << "\n";
  return absl::IsInvalidArgument(ended.status()) ? 2 : 1;
}
