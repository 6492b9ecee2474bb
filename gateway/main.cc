// SPDX-License-Identifier: Apache-2.0
#include <iostream>
#include <thread>

#include "common/base/log.h"
#include "common/base/printable.h"
#include "common/cli/descriptors.h"
#include "common/cli/stop_signal.h"
#include "common/env/clock.h"
#include "common/env/memory_budget.h"
#include "common/metrics/exporter.h"
#include "gateway/cluster_backend.h"
#include "gateway/gateway.h"
#include "gateway/options.h"
#include "gateway/protocol/standard_streams.h"

int main(int argc, char** argv) {
  namespace gateway = ballast::gateway;
  const gateway::Options options = gateway::ParseOptionsOrExit(argc, argv);
  if (const absl::Status status = gateway::Validate(options); !status.ok()) {
    std::cerr << "gateway: " << ballast::PrintableText(status.message())
              << " (see gateway --help)\n";
    return 2;
  }
  ballast::BlockStopSignals();
  ballast::AllowManyDescriptors();
  ballast::AdoptMemoryBudget(options.memory_bytes);
  // Before the log level is set, so that its address is always logged.
  if (const absl::Status status =
          ballast::metrics::StartExporter("gateway", options.metrics_address);
      !status.ok()) {
    std::cerr << "gateway: " << ballast::PrintableText(status.message()) << "\n";
    return absl::IsInvalidArgument(status) ? 2 : 1;
  }
  ballast::SetLogLevel(options.verbose ? ballast::LogLevel::kInfo : ballast::LogLevel::kWarning);
  // Lives as long as the process: the thread that waits for signals is never joined.
  static auto* const stop = new gateway::StopEvent;
  std::thread([] {
    ballast::WaitForStop();
    stop->Set();
  }).detach();
  gateway::BackendStarter backend([&options] {
    return options.IsRemote() ? gateway::MakeRemoteBackend(options.remote)
                              : gateway::MakeEmbeddedBackend(options.embedded);
  });
  return gateway::RunGateway({}, backend, ballast::RealClock(), *stop);
}
