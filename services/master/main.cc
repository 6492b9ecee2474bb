// SPDX-License-Identifier: Apache-2.0
#include <iostream>

#include "common/base/log.h"
#include "common/base/status_macros.h"
#include "common/cli/command_line.h"
#include "common/cli/server_flags.h"
#include "common/env/clock.h"
#include "common/env/files/file_system.h"
#include "common/raft/stored_members.h"
#include "services/master/server.h"
#include "services/server_main.h"

namespace ballast::master {
namespace {

constexpr char kProgram[] = "master";

// Prints and exits where the command line asks for it or is wrong (exit code 2).
Options ParseOptionsOrExit(int argc, char** argv) {
  Options options;
  CommandLine command_line("master",
                           "Run a member of a master group, which stores the metadata of its "
                           "shards and tracks chunk servers.",
                           "BALLAST_MASTER");
  FlagSet& format = command_line.Verb("format", "Initialize a master directory");
  format.String("--folder", &options.folder, "Directory to create; its parent must exist")
      .Required();
  format
      .String("--cluster-id", &options.cluster_id, "Cluster UUID, as printed by 'shardctl format'")
      .Required();
  format.Uint("--shards", &options.shards,
              "Number of shards, 1 to 65536; must match 'shardctl format'");
  format.Uint("--group", &options.group, "Group number, starting at 1");
  format.Uint("--node-id", &options.node_id, "Id of this node in --voters");
  format.Addresses("--voters", &options.voters,
                   "All 1, 3 or 5 masters of the group as NODE=HOST:PORT, separated by commas");
  format.Bool("--join", &options.join,
              "Format a spare for 'ballast member add'; --voters lists only this node");
  FlagSet& run = AddMemberVerbs(command_line, options, "masters of the group");
  run.Addresses("--shardctl", &options.shardctl,
                "Shard controller addresses (HOST:PORT), separated by commas");
  run.Bytes("--cache-bytes", &options.cache_bytes, kCacheBytesHelp);
  AddClockFlag(run, &options.ignore_clock_sync);
  AddMemoryFlag(run, &options.memory_bytes);
  AddMetricsAddressFlag(run, &options.metrics_address);
  const std::string verb = command_line.ParseOrExit(argc, argv);
  options.verb = verb == "format"    ? Options::Verb::kFormat
                 : verb == "grow"    ? Options::Verb::kGrow
                 : verb == "recover" ? Options::Verb::kRecover
                                     : Options::Verb::kRun;
  return options;
}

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
