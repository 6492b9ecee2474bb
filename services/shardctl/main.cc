// SPDX-License-Identifier: Apache-2.0
#include <iostream>

#include "common/base/log.h"
#include "common/base/printable.h"
#include "common/base/status_macros.h"
#include "common/env/files/file_system.h"
#include "common/env/files/private_files.h"
#include "common/raft/stored_members.h"
#include "common/types/cluster/nodes.h"
#include "services/server_main.h"
#include "services/shardctl/founding.h"
#include "services/shardctl/options.h"
#include "services/shardctl/server.h"

namespace ballast::shardctl {
namespace {

constexpr char kProgram[] = "shardctl";

absl::Status RunFormat(const Options& options) {
  FoundedCluster cluster;
  if (FoundsSecuredCluster(options)) {
    SetLogLevel(LogLevel::kError);
    ASSIGN_OR_RETURN(cluster, FoundSecuredCluster(PosixFileSystem(), options));
  } else {
    ASSIGN_OR_RETURN(cluster.id, Format(PosixFileSystem(), options));
  }
  for (const std::string& directory : cluster.voter_credentials) {
    std::cerr << "after formatting that voter, move " << PrintableText(directory)
              << " to its FOLDER/security\n";
  }
  std::cout << cluster.id << std::endl;
  return absl::OkStatus();
}

// A spare knows no other controller, so no refusal would tell it.
absl::Status CheckSpareIsReachable(const Options& options, TrustAgent& trust) {
  const auto identity = ReadMemberIdentity(PosixFileSystem(), options.folder);
  if (!identity.ok() || !identity->joined || IsLoopbackAddress(identity->address()) ||
      trust.store().Get().has_certificate() || !IsMarkedClosed(PosixFileSystem(), options.folder)) {
    return absl::OkStatus();
  }
  return absl::InvalidArgumentError(
      "a spare needs a certificate; run 'ballast credentials --role node --out DIR' on another "
      "shard controller's machine, and start it with --credentials DIR");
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
  RETURN_IF_ERROR(CheckSpareIsReachable(options, trust));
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
