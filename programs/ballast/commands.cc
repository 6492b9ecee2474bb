// SPDX-License-Identifier: Apache-2.0
#include "programs/ballast/command.h"

#include <algorithm>

#include <cstdlib>
#include <utility>

#include "absl/strings/str_cat.h"
#include "client/admin/health_check.h"
#include "client/credentials.h"
#include "client/master/shardctl_source.h"
#include "client/public/options.h"
#include "client/public/sink.h"
#include "common/base/printable.h"
#include "common/base/steady_time.h"
#include "common/env/clock.h"
#include "common/rpc/peers/shardctl_client.h"
#include "common/rpc/unary_call.h"
#include "common/types/error_texts.h"
#include "programs/ballast/connection/admin_clients.h"
#include "programs/ballast/objects/cluster_objects.h"
#include "programs/ballast/objects/endpoint_objects.h"
#include "programs/ballast/objects/s3_names.h"
#include "programs/ballast/output/json_output.h"
#include "programs/ballast/output/text_output.h"
#include "protos/admin_service.pb.h"
#include "protos/shardctl_service.pb.h"
#include "replication/transfer/http_client.h"

namespace ballast::client {
namespace {

constexpr int kFailed = 1;
constexpr int kInterrupted = 130;  // 128 + SIGINT, as shells say it

// A person who names no time waits for this long to learn that there is no cluster; long enough for
// one that starts.
constexpr absl::Duration kConnectTimeout = absl::Seconds(5);

ClientOptions MakeClientOptions(const CliOptions& options) {
  ClientOptions client;
  client.cluster = options.cluster;
  if (!options.credentials.empty()) client.credentials_directory = options.credentials;
  client.retry.total = options.timeout;
  client.connect_timeout = options.timeout_given ? options.timeout : kConnectTimeout;
  client.connect_is_counted = true;
  client.memory_folder = ClusterMemory::DefaultFolder();
  client.chunk_write_retry.total = std::min(client.chunk_write_retry.total, options.timeout);
  client.chunk_read_retry.total = std::min(client.chunk_read_retry.total, options.timeout);
  client.puts_in_flight = static_cast<int>(options.parallel);
  client.gets_in_flight = static_cast<int>(options.parallel);
  if (options.chunk_bytes != 0) {
    client.chunk_bytes = options.chunk_bytes;
    client.stream_chunk_bytes = options.chunk_bytes;
  }
  if (!options.quiet) {
    client.on_waiting = [](absl::string_view text) { Note(absl::StrCat("waiting: ", text)); };
  }
  return client;
}

// What the command was about, for its error line.
std::string SubjectOf(const CliOptions& options) {
  if (!options.address.empty()) {
    return absl::StrCat(options.verb, " ", options.address);
  }
  return options.key.empty() ? options.verb
                             : absl::StrCat(options.verb, " ", PrintableKey(options.key));
}

absl::Status UseEndpoint(Command& command, absl::Duration patience) {
  const auto variables = [](const char* name) {
    return std::string(absl::NullSafeStringView(std::getenv(name)));
  };
  ASSIGN_OR_RETURN(s3::importer::StoreOptions endpoint, FindEndpoint(command.options, variables));
  command.endpoint = std::make_shared<s3::importer::StoreOptions>(std::move(endpoint));
  command.admin = MakeEndpointAdmin(command, patience);
  return absl::OkStatus();
}

// The variables AWS_* may be meant for another store, so a store on this machine that admits the user
// comes first. One that is starting opens that port before the endpoint's.
bool PrefersAmbientEndpoint(Command& command, absl::Duration patience) {
  constexpr absl::Duration kPause = absl::Milliseconds(200);
  if (command.options.cluster_given || !UseEndpoint(command, absl::ZeroDuration()).ok())
    return false;
  for (const SteadyTime deadline = RealClock().SteadyNow() + patience;;) {
    const absl::Status local =
        CallServer<v1::GetClusterResponse>(*MakeLocalChannel(command.options.cluster.front()), "",
                                           v1::GetClusterRequest(), kConnectTimeout)
            .status();
    if (!absl::IsUnavailable(local) && !absl::IsUnauthenticated(local)) return false;
    const auto remote = command.Call<api::DescribeResponse>(api::DescribeRequest());
    if (IsForeignResponse(remote.status())) return false;
    if (!s3::importer::IsUnreachable(remote.status())) {
      // A store that was used here may only be restarting.
      const auto known =
          ClusterMemory(ClusterMemory::DefaultFolder()).Recall(command.options.cluster);
      if (!known.has_value() || (remote.ok() && remote->cluster_id() == known->facts.cluster_id()))
        return true;
      if (!command.options.quiet) {
        Note(absl::StrCat("a store ran on this machine before, so ", command.endpoint->url,
                          " is used only with --endpoint or --profile"));
      }
      return false;
    }
    if (RealClock().SteadyNow() < deadline && !command.cancel.WaitFor(kPause)) continue;
    if (!command.options.quiet)
      Note(absl::StrCat("the endpoint ", command.endpoint->url, " does not respond either"));
    return false;
  }
}

// Without a cluster only `health` and offline subcommands can do something.
absl::Status Run(const CliParse& parse, CliOptions& options, Command& command) {
  if (parse.options.offline || !parse.options.address.empty()) {
    return parse.run(command);
  }
  const absl::Duration patience = options.timeout_given ? options.timeout : kConnectTimeout;
  const bool chosen = !options.endpoint.empty() || !options.profile.empty();
  const SteadyTime begin = RealClock().SteadyNow();
  if (chosen || PrefersAmbientEndpoint(command, patience)) {
    RETURN_IF_ERROR(UseEndpoint(command, patience));
    if (!chosen && !options.quiet) Note("using the endpoint " + command.endpoint->url);
    if (IsObjectSubcommand(options.verb)) {
      RemoveS3Schemes(options);
      ASSIGN_OR_RETURN(command.objects, MakeEndpointObjects(command));
    }
    return parse.run(command);
  }
  command.endpoint = nullptr;
  ClientOptions client = MakeClientOptions(options);
  client.decrypts = true;  // through the object service
  if (RealClock().SteadyNow() - begin >= patience)
    client.connect_timeout = std::min(patience, absl::Seconds(1));
  ASSIGN_OR_RETURN(command.client, Client::Connect(client, &command.cancel));
  command.admin = MakeClusterAdmin(command, patience);
  command.objects = MakeClusterObjects(command);
  const Cancellation::Hook hook(&command.cancel, [&] { command.client->controller().Shutdown(); });
  if (IsObjectSubcommand(options.verb)) RETURN_IF_ERROR(ResolveViews(command, options));
  return parse.run(command);
}

}  // namespace

int RunCommand(const CliParse& parse, Cancellation& cancel) {
  CliOptions options = parse.options;
  Command command{options, cancel, nullptr, CheckHealth, LacksRoom};
  command.cache_directory = ClusterMemory::DefaultFolder();
  absl::Status status = Run(parse, options, command);
  if (!options.offline && options.address.empty() && command.client == nullptr &&
      command.endpoint == nullptr && status.code() == absl::StatusCode::kUnavailable &&
      !IsUntrustedServer(status)) {
    status = absl::UnavailableError(
        absl::StrCat(status.message(),
                     "; is the store running? Start it with ballastd, or select "
                     "another with --cluster or BALLAST_CLUSTER",
                     options.cluster_given ? "" : ", or with --endpoint and an access key"));
  }
  if (IsReaderGone(status)) {
    status = absl::OkStatus();  // it has had what it wanted: `ballast ls | head -1`
  }
  if (!status.ok()) {
    const std::string text =
        options.json ? ErrorJson(status) + "\n" : ErrorText(SubjectOf(options), status);
    Complain(text);
  }
  if (command.exit_code.has_value()) return *command.exit_code;
  if (cancel.cancelled() && (command.failed || !status.ok())) {
    return kInterrupted;
  }
  return command.failed || !status.ok() ? kFailed : 0;
}

}  // namespace ballast::client
