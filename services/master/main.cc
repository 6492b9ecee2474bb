// SPDX-License-Identifier: Apache-2.0
#include "common/base/log.h"
#include "common/base/status_macros.h"
#include "common/env/clock_sync.h"
#include "common/env/file_system.h"
#include "common/raft/stored_members.h"
#include "services/master/options.h"
#include "services/master/server.h"
#include "services/server_main.h"

namespace ballast::master {
namespace {

constexpr char kProgram[] = "master";

absl::StatusOr<RunningServer> Start(const Options& options,
                                    const ServerProcess::OnFailure& on_failure) {
  ASSIGN_OR_RETURN(const std::shared_ptr<Server> server,
                   Server::Start(PosixFileSystem(), options, on_failure));
  const auto log_serving = [server, folder = options.folder] {
    LogInfo("master.serving", {{"address", server->address()},
                               {"cluster", server->identity().cluster_id},
                               {"group", server->identity().group.value()},
                               {"folder", folder}});
  };
  return RunningServer{server,
                       {.id = server->identity().cluster_id,
                        .controllers = options.shardctl,
                        .name = "master " + server->address()},
                       log_serving};
}

int Main(const Options& options) {
  FileSystem& fs = PosixFileSystem();
  switch (options.verb) {
    case Options::Verb::kFormat:
      return ExitCodeOf(kProgram, Format(fs, options));
    case Options::Verb::kGrow:
      SetLogLevel(LogLevel::kError);  // what there is to say is one line
      return ExitCodeOf(kProgram, Grow(fs, options));
    case Options::Verb::kRecover: {
      const absl::Status needed =
          CheckRecoveryNeeded(fs, options.folder, kProgram, options.cluster_id);
      return ExitCodeOf(kProgram, needed.ok() ? Recover(fs, options) : needed);
    }
    case Options::Verb::kRun:
      break;
  }
  UseClockSync(!options.ignore_clock_sync);
  const auto start = [&](TrustAgent&, const ServerProcess::OnFailure& on_failure) {
    return Start(options, on_failure);
  };
  return ServeUntilStopped({kProgram, options.folder, options.credentials, options.metrics_address,
                            start, options.memory_bytes});
}

}  // namespace
}  // namespace ballast::master

int main(int argc, char** argv) {
  return ballast::master::Main(ballast::master::ParseOptionsOrExit(argc, argv));
}
