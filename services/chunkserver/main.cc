// SPDX-License-Identifier: Apache-2.0
#include <iostream>
#include <memory>

#include "common/base/log.h"
#include "common/base/printable.h"
#include "common/cli/descriptors.h"
#include "common/cli/stop_signal.h"
#include "common/env/file_system.h"
#include "common/env/private_files.h"
#include "common/metrics/exporter.h"
#include "common/rpc/bulk_channel.h"
#include "common/rpc/trust_agent.h"
#include "services/chunkserver/options.h"
#include "services/chunkserver/server.h"

namespace ballast::chunkserver {
namespace {

// One line; 2 if the caller did something wrong, 1 if the world did.
int Fail(const absl::Status& status) {
  std::cerr << "chunkserver: " << PrintableText(status.message()) << "\n";
  return status.code() == absl::StatusCode::kInvalidArgument ||
                 status.code() == absl::StatusCode::kNotFound
             ? 2
             : 1;
}

int RunFormat(const Options& options) {
  const auto trust = TrustAgent::OpenForServer(PosixFileSystem(), "", options.credentials);
  if (!trust.ok()) {
    return Fail(trust.status());
  }
  const auto server_id = Format(PosixFileSystem(), options);
  if (!server_id.ok()) {
    return Fail(server_id.status());
  }
  std::cout << *server_id << std::endl;
  return 0;
}

int RunServer(const Options& options) {
  BlockStopSignals();
  AllowManyDescriptors();
  TuneBulkMemory();
  if (const absl::Status status = metrics::StartExporter("chunkserver", options.metrics_address);
      !status.ok()) {
    return Fail(status);
  }
  const auto trust =
      TrustAgent::OpenForServer(PosixFileSystem(), options.folder, options.credentials);
  if (!trust.ok()) {
    return Fail(trust.status());
  }
  auto server = Server::Start(PosixFileSystem(), options, [](const absl::Status& status) {
    LogError("chunkserver.failed", {{"error", std::string(status.message())}});
    RequestStop(1);
  });
  if (!server.ok()) {
    return Fail(server.status());
  }
  MakeTreePrivate(options.folder);
  (*trust)->Start({.id = (*server)->identity().cluster_id(),
                   .controllers = options.shardctl,
                   .name = "chunkserver " + (*server)->address(),
                   .on_locked_out = [](const absl::Status& status) {
                     LogError("chunkserver.failed", {{"error", status.message()}});
                     RequestStop(2);
                   }});
  LogInfo("chunkserver.serving", {{"address", (*server)->address()},
                                  {"server", (*server)->identity().server_id()},
                                  {"cluster", (*server)->identity().cluster_id()},
                                  {"boot_epoch", (*server)->identity().boot_epoch()},
                                  {"folder", options.folder}});
  const int exit_code = WaitForStop();
  (*trust)->Stop();
  server->reset();
  LogInfo("chunkserver.stopped");
  return exit_code;
}

}  // namespace
}  // namespace ballast::chunkserver

int main(int argc, char** argv) {
  using ballast::chunkserver::Options;
  const Options options = ballast::chunkserver::ParseOptionsOrExit(argc, argv);
  return options.verb == Options::Verb::kFormat ? ballast::chunkserver::RunFormat(options)
                                                : ballast::chunkserver::RunServer(options);
}
