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
#include "common/raft/stored_members.h"
#include "common/rpc/trust_agent.h"
#include "services/shardctl/options.h"
#include "services/shardctl/server.h"

namespace ballast::shardctl {
namespace {

// One line; 2 if the caller did something wrong, 1 if the world did.
int Fail(const absl::Status& status) {
  std::cerr << "shardctl: " << PrintableText(status.message()) << "\n";
  return status.code() == absl::StatusCode::kInvalidArgument ||
                 status.code() == absl::StatusCode::kNotFound
             ? 2
             : 1;
}

int RunFormat(const Options& options) {
  const auto cluster_id = Format(PosixFileSystem(), options);
  if (!cluster_id.ok()) {
    return Fail(cluster_id.status());
  }
  std::cout << *cluster_id << std::endl;
  return 0;
}

int RunGrow(const Options& options) {
  SetLogLevel(LogLevel::kError);  // what there is to say is one line
  const absl::Status status = Grow(PosixFileSystem(), options);
  return status.ok() ? 0 : Fail(status);
}

int RunRecover(const Options& options) {
  absl::Status status =
      CheckRecoveryNeeded(PosixFileSystem(), options.folder, "shardctl", options.cluster_id);
  if (status.ok()) {
    status = Recover(PosixFileSystem(), options);
  }
  return status.ok() ? 0 : Fail(status);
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

int RunServer(Options options) {
  BlockStopSignals();
  AllowManyDescriptors();
  if (const absl::Status status = metrics::StartExporter("shardctl", options.metrics_address);
      !status.ok()) {
    return Fail(status);
  }
  const auto trust =
      TrustAgent::OpenForServer(PosixFileSystem(), options.folder, options.credentials);
  if (!trust.ok()) {
    return Fail(trust.status());
  }
  options.security = &(*trust)->store();
  auto server = Server::Start(PosixFileSystem(), options, [](const absl::Status& status) {
    LogError("shardctl.failed", {{"error", std::string(status.message())}});
    RequestStop(1);
  });
  if (!server.ok()) {
    return Fail(server.status());
  }
  MakeTreePrivate(options.folder);
  (*trust)->Start({.id = (*server)->identity().cluster_id,
                   .controllers = ControllersOf(**server),
                   .name = "shardctl " + (*server)->address(),
                   .hosts_controller = true,
                   .on_locked_out = [](const absl::Status& status) {
                     LogError("shardctl.failed", {{"error", status.message()}});
                     RequestStop(2);
                   }});
  LogInfo("shardctl.serving", {{"address", (*server)->address()},
                               {"cluster", (*server)->identity().cluster_id},
                               {"folder", options.folder}});
  const int exit_code = WaitForStop();
  (*trust)->Stop();
  server->reset();
  LogInfo("shardctl.stopped");
  return exit_code;
}

}  // namespace
}  // namespace ballast::shardctl

int main(int argc, char** argv) {
  using ballast::shardctl::Options;
  const Options options = ballast::shardctl::ParseOptionsOrExit(argc, argv);
  switch (options.verb) {
    case Options::Verb::kFormat:
      return ballast::shardctl::RunFormat(options);
    case Options::Verb::kGrow:
      return ballast::shardctl::RunGrow(options);
    case Options::Verb::kRecover:
      return ballast::shardctl::RunRecover(options);
    case Options::Verb::kRun:
      break;
  }
  return ballast::shardctl::RunServer(options);
}
