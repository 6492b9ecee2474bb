// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "common/rpc/trust/trust_agent.h"

// The process around shardctl, master and chunkserver.

namespace ballast {

// 0 for OK. Otherwise it prints one line, and returns 2 for a mistake of the caller and else 1.
int ExitCodeOf(const std::string& program, const absl::Status& status);

struct RunningServer {
  std::shared_ptr<void> server;  // stops when it is destroyed
  TrustAgent::Cluster cluster;   // `on_locked_out` is set by ServeUntilStopped
  std::function<void()> log_serving;
};

struct ServerProcess {
  using OnFailure = std::function<void(const absl::Status&)>;

  std::string program;
  std::string directory;
  std::string credentials;
  std::string metrics_address;
  std::function<absl::StatusOr<RunningServer>(TrustAgent&, const OnFailure&)> start;
  uint64_t memory_bytes = 0;  // for AdoptMemoryBudget
};

// Runs the server until a signal or a failure stops it, and returns the exit code.
int ServeUntilStopped(const ServerProcess& process);

}  // namespace ballast
