// SPDX-License-Identifier: Apache-2.0
#include <unistd.h>

#include <algorithm>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_join.h"
#include "client/cli/command.h"
#include "client/cli/json_output.h"
#include "client/cli/server_names.h"
#include "client/cli/text_output.h"
#include "client/cli/verbs.h"
#include "common/base/byte_units.h"
#include "common/base/printable.h"
#include "common/base/status_macros.h"
#include "common/cli/descriptors.h"
#include "common/types/ids.h"

// rebalance check, plan, run and stop; copies; repair all.

namespace ballast::client {
namespace {

constexpr absl::Duration kLookEvery = absl::Seconds(1);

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

absl::Status PrintRebalance(Command& command, const std::vector<v1::RebalanceState>& states) {
  ASSIGN_OR_RETURN(v1::Registry registry, command.client->Registry(&command.cancel));
  const ServerNames names = NamesOf(std::move(registry));
  for (const v1::RebalanceState& state : states) {
    RETURN_IF_ERROR(PrintEither(command, state, RebalanceText(state, names)));
  }
  return absl::OkStatus();
}

absl::StatusOr<std::vector<v1::RebalanceState>> States(Command& command, uint32_t moves_shown) {
  ASSIGN_OR_RETURN(const auto groups,
                   command.client->maintenance().State(moves_shown, command.control()));
  std::vector<v1::RebalanceState> states;
  for (const MaintenanceClient::OfGroup& group : groups) {
    states.push_back(group.maintenance.rebalance());
  }
  return states;
}

// Shows progress until all groups are idle. An interrupt leaves the work to the masters.
absl::Status Follow(Command& command) {
  for (;;) {
    ASSIGN_OR_RETURN(const std::vector<v1::RebalanceState> states, States(command, 0));
    const bool idle = std::all_of(states.begin(), states.end(), [](const auto& state) {
      return state.phase() == v1::RebalanceState::PHASE_IDLE;
    });
    if (idle) {
      return absl::OkStatus();
    }
    if (command.notes_wanted()) {
      std::vector<std::string> lines;
      for (const v1::RebalanceState& state : states) {
        lines.push_back(RebalanceProgressText(state));
      }
      WriteAll(STDERR_FILENO, absl::StrCat("\r\033[K", PrintableText(absl::StrJoin(lines, "; "))));
    }
    if (command.cancel.WaitFor(kLookEvery)) {
      return absl::CancelledError(
          "rebalancing continues in the background; 'ballast rebalance stop' stops it");
    }
  }
}

absl::Status RunRebalanceCheck(Command& command) {
  ASSIGN_OR_RETURN(const auto check, command.client->CheckBalance(&command.cancel));
  if (command.options.json) {
    return Print(MessageJson(check) + "\n");
  }
  RETURN_IF_ERROR(Print(BalanceText(check)));
  ASSIGN_OR_RETURN(const std::vector<v1::RebalanceState> states, States(command, 0));
  for (const v1::RebalanceState& state : states) {
    RETURN_IF_ERROR(Print(RebalanceProgressText(state) + "\n"));
  }
  return absl::OkStatus();
}

absl::Status RunRebalancePlan(Command& command) {
  ASSIGN_OR_RETURN(const auto plans, command.client->maintenance().Plan(command.options.moves_shown,
                                                                        command.control()));
  return PrintRebalance(command, plans);
}

absl::Status RunRebalanceRun(Command& command) {
  ASSIGN_OR_RETURN(auto states, command.client->maintenance().Start(command.control()));
  if (!command.options.no_wait) {
    RETURN_IF_ERROR(Follow(command));
    if (command.notes_wanted()) {
      WriteAll(STDERR_FILENO, "\r\033[K");
    }
    ASSIGN_OR_RETURN(states, States(command, 0));
  }
  return PrintRebalance(command, states);
}

absl::Status RunRebalanceStop(Command& command) {
  ASSIGN_OR_RETURN(const auto states, command.client->maintenance().Stop(command.control()));
  return PrintRebalance(command, states);
}

absl::Status RunRepairAll(Command& command) {
  RETURN_IF_ERROR(command.client->maintenance().RepairAll(command.control()));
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
  ASSIGN_OR_RETURN(
      const v1::ListCopiesResponse response,
      command.client->maintenance().Copies(command.options.ended_shown, command.control()));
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
      .Add("copies", "Show which chunks are being copied or moved, and why", RunCopies,
           [&options](const std::set<std::string>&) {
             return options.ended_shown > 1000 ? Misuse("--ended: 0 to 1000") : absl::OkStatus();
           })
      .Uint("--ended", &options.ended_shown,
            "Number of finished copies to show per group, 0 to 1000")
      .Footer("Example: ballast copies --ended 20");
  verbs.Add("repair", "Control automatic repair");
  verbs
      .Add("repair all", "Resume full repair after many servers became unresponsive at once",
           RunRepairAll)
      .Footer("Example: ballast repair all");
}

}  // namespace ballast::client
