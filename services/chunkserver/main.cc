// SPDX-License-Identifier: Apache-2.0
#include <iostream>

#include "common/base/log.h"
#include "common/base/status_macros.h"
#include "common/env/files/file_system.h"
#include "common/rpc/bulk/bulk_channel.h"
#include "services/chunkserver/options.h"
#include "services/chunkserver/server.h"
#include "services/server_main.h"

namespace ballast::chunkserver {
namespace {

constexpr char kProgram[] = "chunkserver";

absl::Status RunFormat(const Options& options) {
  ASSIGN_OR_RETURN(const auto trust,
                   TrustAgent::OpenForServer(PosixFileSystem(), "", options.credentials));
  ASSIGN_OR_RETURN(const std::string server_id, Format(PosixFileSystem(), options));
  std::cout << server_id << std::endl;
  return absl::OkStatus();
}

absl::StatusOr<RunningServer> Start(const Options& options,
                                    const ServerProcess::OnFailure& on_failure) {
  ASSIGN_OR_RETURN(const std::shared_ptr<Server> server,
                   Server::Start(PosixFileSystem(), options, on_failure));
  const auto log_serving = [server, folder = options.folder] {
    LogInfo("chunkserver.serving", {{"address", server->address()},
                                    {"server", server->identity().server_id()},
                                    {"cluster", server->identity().cluster_id()},
                                    {"boot_epoch", server->identity().boot_epoch()},
                                    {"folder", folder}});
  };
  return RunningServer{server,
                       {.id = server->identity().cluster_id(),
                        .controllers = options.shardctl,
                        .name = "chunkserver " + server->address()},
                       log_serving};
}

int Main(const Options& options) {
  if (options.verb == Options::Verb::kFormat) return ExitCodeOf(kProgram, RunFormat(options));
  TuneBulkMemory();
  const auto start = [&](TrustAgent&, const ServerProcess::OnFailure& on_failure) {
    return Start(options, on_failure);
  };
  return ServeUntilStopped({kProgram, options.folder, options.credentials, options.metrics_address,
                            start, options.memory_bytes});
}

}  // namespace
}  // namespace ballast::chunkserver

int main(int argc, char** argv) {
  return ballast::chunkserver::Main(ballast::chunkserver::ParseOptionsOrExit(argc, argv));
}
