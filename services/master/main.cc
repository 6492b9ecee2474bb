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
#include "services/master/options.h"
#include "services/master/server.h"

namespace ballast::master {
namespace {

// One line; 2 if the caller did something wrong, 1 if the world did.
int Fail(const absl::Status& status) {
  std::cerr << "master: " << PrintableText(status.message()) << "\n";
  return status.code() == absl::StatusCode::kInvalidArgument ||
                 status.code() == absl::StatusCode::kNotFound
             ? 2
             : 1;
}

int RunFormat(const Options& options) {
  const absl::Status status = Format(PosixFileSystem(), options);
  return status.ok() ? 0 : Fail(status);
}

int RunGrow(const Options& options) {
  SetLogLevel(LogLevel::kError);  // what there is to say is one line
  const absl::Status status = Grow(PosixFileSystem(), options);
  return status.ok() ? 0 : Fail(status);
}

int RunRecover(const Options& options) {
  absl::Status status =
      CheckRecoveryNeeded(PosixFileSystem(), options.folder, "master", options.cluster_id);
  if (status.ok()) {
    status = Recover(PosixFileSystem(), options);
  }
  return status.ok() ? 0 : Fail(status);
}

int RunServer(const Options& options) {
  BlockStopSignals();
  AllowManyDescriptors();
  if (const absl::Status status = metrics::StartExporter("master", options.metrics_address);
      !status.ok()) {
    return Fail(status);
  }
  const auto trust =
      TrustAgent::OpenForServer(PosixFileSystem(), options.folder, options.credentials);
  if (!trust.ok()) {
    return Fail(trust.status());
  }
  auto server = Server::Start(PosixFileSystem(), options, [](const absl::Status& status) {
    LogError("master.failed", {{"error", std::string(status.message())}});
    RequestStop(1);
  });
  if (!server.ok()) {
    return Fail(server.status());
  }
  MakeTreePrivate(options.folder);
  (*trust)->Start({.id = (*server)->identity().cluster_id,
                   .controllers = options.shardctl,
                   .name = "master " + (*server)->address(),
                   .on_locked_out = [](const absl::Status& status) {
                     LogError("master.failed", {{"error", status.message()}});
                     RequestStop(2);
                   }});
  LogInfo("master.serving", {{"address", (*server)->address()},
                             {"cluster", (*server)->identity().cluster_id},
                             {"group", (*server)->identity().group.value()},
                             {"folder", options.folder}});
  const int exit_code = WaitForStop();
  (*trust)->Stop();
  server->reset();
  LogInfo("master.stopped");
  return exit_code;
}

}  // namespace
}  // namespace ballast::master

int main(int argc, char** argv) {
  using ballast::master::Options;
  const Options options = ballast::master::ParseOptionsOrExit(argc, argv);
  switch (options.verb) {
    case Options::Verb::kFormat:
      return ballast::master::RunFormat(options);
    case Options::Verb::kGrow:
      return ballast::master::RunGrow(options);
    case Options::Verb::kRecover:
      return ballast::master::RunRecover(options);
    case Options::Verb::kRun:
      break;
  }
  return ballast::master::RunServer(options);
}
