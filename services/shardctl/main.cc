// SPDX-License-Identifier: Apache-2.0
#include <iostream>

#include "common/base/log.h"
#include "common/base/status_macros.h"
#include "common/env/file_system.h"
#include "common/raft/stored_members.h"
#include "services/server_main.h"
#include "services/shardctl/options.h"
#include "services/shardctl/server.h"

namespace ballast::shardctl {
namespace {

constexpr char kProgram[] = "shardctl";

absl::Status RunFormat(const Options& options) {
  ASSIGN_OR_RETURN(const std::string cluster_id, Format(PosixFileSystem(), options));
  std::cout << cluster_id << std::endl;
  return absl::OkStatus();
}

// Its own address first: it knows the leader, and is the only one that a spare has.
std::vector<std::string> ControllersOf(const Server& server) {
  std::vector<std::string> addresses = {server.identity().address()};
  const v1::GetMembersResponse group = server.members();
  for (const v1::GroupMember& member : group.members()) {
    if (member.node_id() == group.node_id()) {
      addresses.front() = member.address();
    } else {
      addresses.push_back(member.address());
    }
  }
  return addresses;
}

absl::StatusOr<RunningServer> Start(Options options, TrustAgent& trust,
                                    const ServerProcess::OnFailure& on_failure) {
  options.security = &trust.store();
  ASSIGN_OR_RETURN(const std::shared_ptr<Server> server,
                   Server::Start(PosixFileSystem(), options, on_failure));
  const auto log_serving = [server, folder = options.folder] {
    LogInfo("shardctl.serving", {{"address", server->address()},
                                 {"cluster", server->identity().cluster_id},
                                 {"folder", folder}});
  };
  return RunningServer{server,
                       {.id = server->identity().cluster_id,
                        .controllers = ControllersOf(*server),
                        .name = "shardctl " + server->address(),
                        .hosts_controller = true,
                        .log_is_behind =
                            [running = server.get()](const v1::GetTrustResponse& trust) {
                              return running->LogIsBehind(trust);
                            },
                        .controller_node_id = server->identity().node.value()},
                       log_serving};
}

int Main(const Options& options) {
  FileSystem& fs = PosixFileSystem();
  switch (options.verb) {
    case Options::Verb::kFormat:
      return ExitCodeOf(kProgram, RunFormat(options));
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
  const auto start = [&](TrustAgent& trust, const ServerProcess::OnFailure& on_failure) {
    return Start(options, trust, on_failure);
  };
  return ServeUntilStopped({kProgram, options.folder, options.credentials, options.metrics_address,
                            start, options.memory_bytes});
}

}  // namespace
}  // namespace ballast::shardctl

int main(int argc, char** argv) {
  return ballast::shardctl::Main(ballast::shardctl::ParseOptionsOrExit(argc, argv));
}
