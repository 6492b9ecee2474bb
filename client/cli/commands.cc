// SPDX-License-Identifier: Apache-2.0
#include "client/cli/commands.h"

#include <algorithm>
#include <string>

#include "absl/strings/str_cat.h"
#include "client/admin/health_check.h"
#include "client/cli/command.h"
#include "client/cli/json_output.h"
#include "client/cli/s3_names.h"
#include "client/cli/text_output.h"
#include "client/master/cluster_memory.h"
#include "common/base/printable.h"
#include "common/base/status_macros.h"
#include "common/cli/descriptors.h"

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
std::string Subject(const CliOptions& options) {
  if (!options.address.empty()) {
    return absl::StrCat(options.verb, " ", options.address);
  }
  return options.key.empty() ? options.verb
                             : absl::StrCat(options.verb, " ", PrintableKey(options.key));
}

// Without a cluster only `health` and offline subcommands can do something.
absl::Status Run(const CliParse& parse, CliOptions& options, Command& command) {
  if (parse.options.offline || !parse.options.address.empty()) {
    return parse.run(command);
  }
  ASSIGN_OR_RETURN(command.client,
                   Client::Connect(MakeClientOptions(command.options), &command.cancel));
  const Cancellation::Hook hook(&command.cancel, [&] { command.client->controller().Shutdown(); });
  RETURN_IF_ERROR(ResolveS3Urls(command, options));
  return parse.run(command);
}

}  // namespace

int RunCommand(const CliParse& parse, Cancellation& cancel) {
  CliOptions options = parse.options;
  Command command{options, cancel, nullptr, CheckHealth, LacksRoom};
  absl::Status status = Run(parse, options, command);
  if (!options.offline && options.address.empty() && command.client == nullptr &&
      status.code() == absl::StatusCode::kUnavailable) {
    status = absl::UnavailableError(
        absl::StrCat(status.message(),
                     "; is the store running? Start it with ballastd, or select "
                     "another with --cluster or BALLAST_CLUSTER"));
  }
  if (IsReaderGone(status)) {
    status = absl::OkStatus();  // it has had what it wanted: `ballast ls | head -1`
  }
  if (!status.ok()) {
    const std::string text =
        options.json ? ErrorJson(status) + "\n" : ErrorText(Subject(options), status);
    Complain(text);
  }
  if (cancel.cancelled() && (command.failed || !status.ok())) {
    return kInterrupted;
  }
  return command.failed || !status.ok() ? kFailed : 0;
}

}  // namespace ballast::client
