// SPDX-License-Identifier: Apache-2.0
#include <iostream>

#include "common/base/log.h"
#include "common/base/status_macros.h"
#include "common/env/clock.h"
#include "common/env/files/file_system.h"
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

absl::Status RecoverIfNeeded(FileSystem& fs, const Options& options) {
  RETURN_IF_ERROR(CheckRecoveryNeeded(fs, options.folder, kProgram, options.cluster_id));
  RETURN_IF_ERROR(Recover(fs, options));
  std::cout << "recovered; the latest changes may be lost, so check 'ballast key list' and "
               "'ballast user list' after the start\n"
               "if this is the only master group, all temporary sessions and console logins have "
               "ended, except on an s3gateway that is not upgraded yet; with several groups, run "
               "'ballast key end-sessions'\n";
  return absl::OkStatus();
}

int Main(const Options& options) {
  FileSystem& fs = PosixFileSystem();
  switch (options.verb) {
    case Options::Verb::kFormat:
      return ExitCodeOf(kProgram, Format(fs, options));
    case Options::Verb::kGrow:
      SetLogLevel(LogLevel::kError);  // what there is to say is one line
      return ExitCodeOf(kProgram, Grow(fs, options));
    case Options::Verb::kRecover:
      return ExitCodeOf(kProgram, RecoverIfNeeded(fs, options));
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
