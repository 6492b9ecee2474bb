// SPDX-License-Identifier: Apache-2.0
#include <map>
#include <memory>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/time/time.h"
#include "common/base/status_macros.h"
#include "common/env/clock.h"
#include "common/rpc/own_address.h"
#include "common/rpc/retry_policy.h"
#include "protos/admin_machines.pb.h"
#include "tools/ballast/command.h"
#include "tools/ballast/machines/verbs.h"
#include "tools/ballast/verbs.h"

namespace ballast::client {
namespace {

constexpr absl::Duration kMayStopInterval = absl::Seconds(1);

struct MayStopFlags {
  std::string node;
  bool wait = false;
};

// Empty if the store has no registered machines.
absl::StatusOr<std::string> FindOwnMachine(Command& command) {
  ASSIGN_OR_RETURN(const auto listed,
                   command.Call<api::ListNodesResponse>(api::ListNodesRequest()));
  if (listed.nodes().empty()) return std::string();
  std::map<std::string, std::string>
      names;  // by address, where a successor follows the node that it replaces
  for (const api::Machine& machine : listed.nodes()) {
    if (IsOwnHost(machine.address())) names[machine.address()] = machine.name();
  }
  if (names.size() == 1) return names.begin()->second;
  return absl::FailedPreconditionError(
      absl::StrCat(names.empty() ? "no node has" : "several nodes have",
                   " an address of this host; name one from 'ballast machine list'"));
}

absl::StatusOr<api::MayStopResponse> AskMayStop(Command& command, api::MayStopRequest& request) {
  if (request.node().empty()) {
    ASSIGN_OR_RETURN(*request.mutable_node(), FindOwnMachine(command));
  }
  return command.Call<api::MayStopResponse>(request);
}

std::string MayStopText(const api::MayStopResponse& response) {
  return absl::StrCat(response.name().empty() ? "this machine" : response.name(),
                      response.may_stop() ? " may stop" : " must not stop: ",
                      absl::StrJoin(response.reasons(), "; "));
}

absl::Status RunMayStop(Command& command, const MayStopFlags& flags) {
  const SteadyTime deadline = RealClock().SteadyNow() + command.options.timeout;
  api::MayStopRequest request;
  request.set_node(flags.node);
  std::string noted;
  while (true) {
    const SteadyTime begin = RealClock().SteadyNow();
    const absl::StatusOr<api::MayStopResponse> response = AskMayStop(command, request);
    const SteadyTime end = RealClock().SteadyNow();
    const bool may_change = response.ok() ? !response->may_stop() && !response->permanent()
                                          : IsRetryable(response.status());
    if (!flags.wait || !may_change || (command.options.timeout_given && end >= deadline)) {
      RETURN_IF_ERROR(response.status());
      command.failed = !response->may_stop();
      return PrintEither(command, *response, MayStopText(*response) + "\n");
    }
    const std::string text =
        response.ok() ? MayStopText(*response) : std::string(response.status().message());
    if (std::exchange(noted, text) != text && !command.options.quiet && !command.options.json)
      Note("waiting: " + text);
    if (command.cancel.WaitFor(kMayStopInterval + (end - begin)))
      return absl::CancelledError("cancelled");
  }
}

}  // namespace

void AddMayStopVerb(Verbs& verbs) {
  const auto flags = std::make_shared<MayStopFlags>();
  verbs
      .Add("machine may-stop", "Check that reads and writes would continue without a machine",
           [flags](Command& command) { return RunMayStop(command, *flags); })
      .Positional("NODE", &flags->node, "Name or id (default: the machine that runs this command)",
                  /*required=*/false)
      .Bool("--wait", &flags->wait, "Wait until it may stop; without --timeout, indefinitely")
      .Environment("")
      .Footer(
          "Exits with status 0 only if it may stop. Check and stop one machine at a "
          "time.\nExample: ballast machine may-stop --wait");
}

}  // namespace ballast::client
