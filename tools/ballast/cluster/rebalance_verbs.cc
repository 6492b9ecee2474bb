// SPDX-License-Identifier: Apache-2.0
#include <unistd.h>

#include <algorithm>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_join.h"
#include "client/admin/server_names.h"
#include "common/base/byte_units.h"
#include "common/base/printable.h"
#include "common/base/status_macros.h"
#include "common/cli/descriptors.h"
#include "common/types/ids.h"
#include "protos/admin_cluster.pb.h"
#include "protos/maintenance.pb.h"
#include "protos/shardctl_service.pb.h"
#include "tools/ballast/cli_options.h"
#include "tools/ballast/cluster/server_arguments.h"
#include "tools/ballast/command.h"
#include "tools/ballast/output/text_output.h"
#include "tools/ballast/verbs.h"

// rebalance check, plan, run and stop; copies; repair all.

namespace ballast::client {
namespace {

std::string RebalanceText(const v1::RebalanceState& state, const ServerNames& names) {
  std::string text =
      absl::StrFormat("mean %.1f %%, target %.1f %%, spread %.1f points%s\n", state.mean_pct(),
                      state.target_pct(), state.spread_points(),
                      state.triggered() ? "" : "; no server is more than 20 points from the mean");
  if (state.moves_planned() > 0) {
    absl::StrAppendFormat(&text, "%d moves, %s, %s, spread afterwards %.1f points\n",
                          state.moves_planned(), FormatBytes(state.bytes_planned()),
                          EtaText(state.eta_ms()), state.planned_spread_points());
  }
  for (const v1::RebalanceServer& server : state.servers()) {
    absl::StrAppendFormat(&text, "  %-40s %5.1f %% -> %5.1f %%  %s %s\n",
                          NameOr(server.name(), server.server_id()), server.utilization_pct(),
                          server.planned_pct(), server.shed_bytes() > 0 ? "sheds" : "gains",
                          FormatBytes(server.shed_bytes() + server.gain_bytes()));
  }
  for (const auto& blocked : state.blocked()) {
    absl::StrAppend(&text, "  blocked: ", NameOr(blocked.name(), blocked.server_id()), " keeps ",
                    FormatBytes(blocked.bytes()), ": ", blocked.why(), "\n");
  }
  for (const auto& move : state.moves()) {
    absl::StrAppendFormat(&text, "  %s  %s  heat %.0f  %s -> %s\n",
                          ChunkHandle(move.handle()).ToString(), FormatBytes(move.length_bytes()),
                          move.heat(), names(move.from_server_id()), names(move.to_server_id()));
  }
  if (!state.note().empty()) {
    absl::StrAppend(&text, state.note(), "\n");
  }
  return text;
}

std::string BalanceText(const v1::CheckBalanceResponse& check) {
  std::string text = absl::StrFormat("average %.1f %%, threshold %.0f points\n",
                                     check.average_utilization_pct(), check.threshold_points());
  const auto list = [&text](const char* what, const auto& servers) {
    for (const v1::ServerUtilization& server : servers) {
      absl::StrAppendFormat(&text, "  %-12s %-40s %5.1f %%\n", what,
                            NameOr(server.name(), server.server_id()), server.utilization_pct());
    }
  };
  list("overloaded", check.overloaded());
  list("underloaded", check.underloaded());
  if (check.overloaded().empty() && check.underloaded().empty()) {
    absl::StrAppend(&text, "balanced\n");
  }
  return text;
}

absl::Status PrintRebalance(Command& command, const absl::StatusOr<api::RebalanceReport>& report) {
  RETURN_IF_ERROR(report.status());
  ASSIGN_OR_RETURN(v1::Registry registry, FetchRegistry(command));
  const ServerNames names = NamesOf(std::move(registry));
  std::string text;
  for (const v1::RebalanceState& state : report->groups()) text += RebalanceText(state, names);
  return PrintEither(command, *report, text);
}

// The state of all groups now or, with `to_end`, when all are idle. An interrupt leaves the work to
// the masters.
absl::StatusOr<api::RebalanceReport> WatchRebalance(Command& command, bool to_end) {
  api::WatchMaintenanceRequest request;
  if (to_end) request.set_task(api::WatchMaintenanceRequest::TASK_REBALANCE);
  api::RebalanceReport report;
  const absl::Status ended = command.Follow<api::WatchMaintenanceResponse>(
      request, [&](const api::WatchMaintenanceResponse& response) {
        report.Clear();
        std::vector<std::string> lines;
        for (const api::GroupMaintenance& group : response.groups()) {
          *report.add_groups() = group.state().rebalance();
          if (!response.done()) lines.push_back(RebalanceProgressText(group.state().rebalance()));
        }
        if (to_end && command.notes_wanted())
          WriteAll(STDERR_FILENO,
                   absl::StrCat("\r\033[K", PrintableText(absl::StrJoin(lines, "; "))));
        return absl::OkStatus();
      });
  if (absl::IsCancelled(ended) && to_end)
    return absl::CancelledError(
        "rebalancing continues in the background; 'ballast rebalance stop' stops it");
  RETURN_IF_ERROR(ended);
  return report;
}

absl::Status RunRebalanceCheck(Command& command) {
  ASSIGN_OR_RETURN(const auto check,
                   command.Call<v1::CheckBalanceResponse>(api::CheckBalanceRequest()));
  RETURN_IF_ERROR(PrintEither(command, check, BalanceText(check)));
  if (command.options.json) return absl::OkStatus();
  ASSIGN_OR_RETURN(const api::RebalanceReport report, WatchRebalance(command, /*to_end=*/false));
  for (const v1::RebalanceState& state : report.groups()) {
    RETURN_IF_ERROR(Print(RebalanceProgressText(state) + "\n"));
  }
  return absl::OkStatus();
}

absl::Status RunRebalancePlan(Command& command) {
  api::PlanRebalanceRequest request;
  request.set_moves(command.options.moves_shown);
  return PrintRebalance(command, command.Call<api::RebalanceReport>(request));
}

absl::Status RunRebalanceRun(Command& command) {
  const auto started = command.Call<api::RebalanceReport>(api::StartRebalanceRequest());
  return PrintRebalance(command, !started.ok() || command.options.no_wait
                                     ? started
                                     : WatchRebalance(command, /*to_end=*/true));
}

absl::Status RunRebalanceStop(Command& command) {
  return PrintRebalance(command, command.Call<api::RebalanceReport>(api::StopRebalanceRequest()));
}

absl::Status RunRepairAll(Command& command) {
  RETURN_IF_ERROR(command.Call<api::RepairAllResponse>(api::RepairAllRequest()).status());
  return PrintEither(command, "{}", "everything that lacks replicas is repaired from now on\n");
}

std::string CopiesText(const v1::ListCopiesResponse& response) {
  const auto state = [](const v1::CopyInfo& copy) -> std::string {
    switch (copy.state()) {
      case v1::CopyInfo::STATE_WAITING:
        return "waiting";
      case v1::CopyInfo::STATE_COPYING:
        return "copying";
      case v1::CopyInfo::STATE_CHECKING:
        return "checking";
      case v1::CopyInfo::STATE_LOGGING:
        return "logging";
      case v1::CopyInfo::STATE_DONE:
        return "done";
      case v1::CopyInfo::STATE_FAILED:
        return absl::StrCat("failed: ", copy.error());
      default:
        return "unknown";
    }
  };
  const auto name = [](const v1::CopyInfo::Server& server) {
    return NameOr(server.name(), server.server_id());
  };
  if (response.copies().empty()) {
    return "no copies\n";
  }
  using Align = Table::Align;
  Table table({Align::kLeft, Align::kLeft, Align::kLeft, Align::kLeft, Align::kLeft, Align::kRight,
               Align::kLeft});
  table.Row({"CHUNK", "PURPOSE", "FROM", "TO", "TRIMMED", "FOR", "STATE"});
  for (const v1::CopyInfo& copy : response.copies()) {
    table.Row({ChunkHandle(copy.handle()).ToString(), copy.purpose(), name(copy.source()),
               name(copy.target()), name(copy.trimmed()),
               WaitText(static_cast<int64_t>(copy.age_ms())), state(copy)});
  }
  return table.ToString();
}

absl::Status RunCopies(Command& command) {
  api::ListCopiesRequest request;
  request.set_ended(command.options.ended_shown);
  ASSIGN_OR_RETURN(const auto response, command.Call<v1::ListCopiesResponse>(request));
  return PrintEither(command, response, CopiesText(response));
}

}  // namespace

void AddRebalanceVerbs(Verbs& verbs) {
  CliOptions& options = verbs.options;
  verbs.Add("rebalance", "Check and rebalance disk usage across servers");
  verbs
      .Add("rebalance check", "Show overloaded and underloaded servers and the rebalancing status",
           RunRebalanceCheck)
      .Footer("Example: ballast rebalance check");
  verbs
      .Add("rebalance plan", "Show a rebalancing plan without moving data", RunRebalancePlan,
           [&options](const std::set<std::string>&) {
             return options.moves_shown > 1000 ? Misuse("--moves: 0 to 1000") : absl::OkStatus();
           })
      .Uint("--moves", &options.moves_shown, "Number of moves to show, 0 to 1000")
      .Footer("Example: ballast rebalance plan --moves 20");
  verbs.Add("rebalance run", "Rebalance the servers now and show progress", RunRebalanceRun)
      .Bool("--no-wait", &options.no_wait, "Start rebalancing and return immediately")
      .Footer("Example: ballast rebalance run --no-wait");
  verbs.Add("rebalance stop", "Stop scheduling new moves", RunRebalanceStop)
      .Footer("Example: ballast rebalance stop");
  verbs
      .Add("copies", "Show what repair and rebalancing are moving between disks", RunCopies,
           [&options](const std::set<std::string>&) {
             return options.ended_shown > 1000 ? Misuse("--ended: 0 to 1000") : absl::OkStatus();
           })
      .Uint("--ended", &options.ended_shown,
            "Number of finished copies to show per group, 0 to 1000")
      .Footer(
          "'ballast protection' and 'ballast replicas' set the number of copies. For a copy in "
          "another store, see 'ballast replicate'.\nExample: ballast copies --ended 20");
  verbs.Add("repair", "Control automatic repair");
  verbs
      .Add("repair all", "Resume full repair after many servers became unresponsive at once",
           RunRepairAll)
      .Footer("Example: ballast repair all");
}

}  // namespace ballast::client
