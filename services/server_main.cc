// SPDX-License-Identifier: Apache-2.0
#include "services/server_main.h"

#include <unistd.h>

#include "absl/strings/str_cat.h"
#include "common/base/log.h"
#include "common/base/printable.h"
#include "common/base/status_macros.h"
#include "common/cli/descriptors.h"
#include "common/cli/stop_signal.h"
#include "common/env/files/file_system.h"
#include "common/env/files/private_files.h"
#include "common/env/memory_budget.h"
#include "common/metrics/exporter.h"

namespace ballast {
namespace {

absl::StatusOr<int> Serve(const ServerProcess& process) {
  const auto stop_with = [&process](int exit_code) {
    return [event = process.program + ".failed", exit_code](const absl::Status& status) {
      LogError(event, {{"error", status.message()}});
      RequestStop(exit_code);
    };
  };
  RETURN_IF_ERROR(metrics::StartExporter(process.program, process.metrics_address));
  ASSIGN_OR_RETURN(const auto trust, TrustAgent::OpenForServer(PosixFileSystem(), process.directory,
                                                               process.credentials));
  ASSIGN_OR_RETURN(RunningServer running, process.start(*trust, stop_with(1)));
  MakeTreePrivate(process.directory);
  running.cluster.on_locked_out = stop_with(2);
  trust->Start(running.cluster);
  running.log_serving();
  const int exit_code = WaitForStop();
  trust->Stop();
  running = {};
  LogInfo(process.program + ".stopped");
  return exit_code;
}

}  // namespace

int ExitCodeOf(const std::string& program, const absl::Status& status) {
  if (status.ok()) return 0;
  WriteAll(STDERR_FILENO, absl::StrCat(program, ": ", PrintableText(status.message()), "\n"));
  return absl::IsInvalidArgument(status) || absl::IsNotFound(status) ? 2 : 1;
}

int ServeUntilStopped(const ServerProcess& process) {
  BlockStopSignals();
  AllowManyDescriptors();
  AdoptMemoryBudget(process.memory_bytes);
  const absl::StatusOr<int> exit_code = Serve(process);
  return exit_code.ok() ? *exit_code : ExitCodeOf(process.program, exit_code.status());
}

}  // namespace ballast
