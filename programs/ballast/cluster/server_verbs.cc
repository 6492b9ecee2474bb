// SPDX-License-Identifier: Apache-2.0
#include <unistd.h>

#include <algorithm>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_join.h"
#include "admin/message_json.h"
#include "admin/views.h"
#include "catalog/protocol/request.h"
#include "client/admin/disk_states.h"
#include "client/admin/server_names.h"
#include "client/health/findings.h"
#include "common/base/byte_units.h"
#include "common/base/printable.h"
#include "common/base/status_macros.h"
#include "common/cli/descriptors.h"
#include "common/types/ids.h"
#include "programs/ballast/cluster/server_arguments.h"
#include "programs/ballast/command.h"
#include "programs/ballast/output/status_summary.h"
#include "programs/ballast/output/text_output.h"
#include "programs/ballast/verbs.h"
#include "protos/admin_classes.pb.h"
#include "protos/admin_cluster.pb.h"
#include "protos/findings.pb.h"
#include "protos/maintenance.pb.h"
#include "protos/shardctl_service.pb.h"

namespace ballast::client {
namespace {

// status, free, and disk list, drain, undrain and remove.

constexpr char kDisksHelp[] = "Ids, names or addresses, as shown by 'disk list'";

absl::Status RunStatus(Command& command, bool verbose) {
  api::GetStatusRequest request;
  request.set_with_releases(true);
  ASSIGN_OR_RETURN(const auto response, command.Call<api::GetStatusResponse>(request));
  command.failed = command.options.check &&
                   WorstSeverity({response.findings().begin(), response.findings().end()}) >=
                       v1::Finding::SEVERITY_UNKNOWN;
  RETURN_IF_ERROR(PrintEither(command, response,
                              verbose ? StatusDetailsText(response) : StatusSummaryText(response)));
  return response.has_outage() ? admin::FromError(response.outage()) : absl::OkStatus();
}

absl::Status RunServers(Command& command) {
  api::ListServersRequest request;
  request.set_removed(command.options.with_removed);
  ASSIGN_OR_RETURN(const auto response, command.Call<api::ListServersResponse>(request));
  if (response.has_servers_error() && !command.options.quiet) {
    Note(absl::StrCat("could not get the server status from any master: ",
                      response.servers_error().text()));
  }
  return PrintEither(command, response, ServersText(admin::StatusOf(response), request.removed()));
}

// What to do with a removed disk. Its replacement may be mounted at the same path.
std::string DisposalAdvice(const v1::Registry& registry,
                           const api::RemoveServersResponse& removed) {
  const bool shares_path =
      std::ranges::any_of(MatchServers(registry, removed.name()), [&](const auto& server) {
        return server.server_id() != removed.server_id() &&
               server.state() != v1::SERVER_STATE_REMOVED;
      });
  const char* const disk = shares_path ? "the removed disk" : "it";
  return absl::StrCat(
      shares_path ? "do not erase this path: another disk of the store has it\n" : "",
      removed.cost().chunks_lost() > 0
          ? absl::StrCat("keep ", disk, " for the chunks that were given up")
          : absl::StrCat("erase ", disk, " before you give it away"),
      ". If it was not working just now, it still has the store's keys; if someone else may read "
      "it, run 'ballast secure --rotate'\n");
}

absl::Status RunServersRemove(Command& command) {
  ASSIGN_OR_RETURN(const v1::Registry registry, FetchRegistry(command));
  api::RemoveServersRequest request;
  request.set_force(command.options.force);
  bool loss_is_shown = false;  // it is that of all the servers together
  return command.Follow<api::RemoveServersResponse>(
      WithServers(command, registry, request), [&](const api::RemoveServersResponse& response) {
        if (!response.waiting().empty()) {
          command.Inform(response.waiting());
          return absl::OkStatus();
        }
        const v1::CheckRemovalResponse& cost = response.cost();
        std::string text = absl::StrCat(
            response.name(), ": removed; 'ballast disk undrain ", response.server_id(),
            "' takes it back with what it holds\n", DisposalAdvice(registry, response));
        if (cost.chunks_lost() > 0 && !std::exchange(loss_is_shown, true)) {
          absl::StrAppend(&text, "given up: ", Quantity(cost.chunks_lost(), "chunk", "chunks"),
                          " of ", Quantity(cost.objects_lost(), "object", "objects"), ": ",
                          LostKeysText(cost), "\n");
        }
        return PrintEither(command, response, text);
      });
}

absl::Status RunFree(Command& command, const api::ReclaimSpaceRequest& request) {
  ASSIGN_OR_RETURN(const v1::FreeDoomedResponse freed,
                   command.Call<v1::FreeDoomedResponse>(request));
  if (request.has_retained())
    return PrintEither(command, freed, "retained objects of that age are being erased\n");
  return PrintEither(
      command, freed,
      freed.chunks() == 0
          ? std::string("no deleted objects wait for their room to be freed\n")
          : absl::StrCat(FormatBytes(freed.bytes()), " in ", freed.chunks(),
                         freed.chunks() == 1 ? " chunk is" : " chunks are", " being freed\n"));
}

absl::Status AwaitDrains(Command& command) {
  api::WatchMaintenanceRequest request;
  request.set_task(api::WatchMaintenanceRequest::TASK_DRAIN);
  std::string shown;
  const absl::Status ended = command.Follow<api::WatchMaintenanceResponse>(
      request, [&](const api::WatchMaintenanceResponse& response) {
        std::string text;
        for (const api::GroupMaintenance& group : response.groups())
          text += DrainsText({group.state().drains().begin(), group.state().drains().end()});
        if (response.done()) return Print(command.options.json ? "" : text);
        if (command.notes_wanted() && std::exchange(shown, text) != text) Complain(text);
        return absl::OkStatus();
      });
  return IfInterrupted(ended, "stopped waiting; the drain continues");
}

template <typename Request>
absl::Status SetState(Command& command, absl::string_view outcome, const Request& request = {}) {
  ASSIGN_OR_RETURN(const v1::Registry registry, FetchRegistry(command));
  ASSIGN_OR_RETURN(const auto changed,
                   command.Call<api::ChangedServers>(WithServers(command, registry, request)));
  std::string text;
  for (const v1::RegisteredServer& server : changed.servers())
    absl::StrAppend(&text, QualifiedName(registry, server), ": ", outcome, "\n");
  return PrintEither(command, changed, text);
}

// rebalance check, plan, run and stop; copies; repair all.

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
    if (copy.state() == v1::CopyInfo::STATE_FAILED) return "failed: " + copy.error();
    return EnumText(v1::CopyInfo::State_Name(copy.state()));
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

void AddRebalanceVerbs(Verbs& verbs) {
  CliOptions& options = verbs.options;
  verbs.Add("rebalance", "Check and even out the usage of the disks");
  verbs.AddPlain("rebalance check",
                 "Show overloaded and underloaded disks and the rebalancing status",
                 RunRebalanceCheck);
  verbs
      .Add("rebalance plan", "Show a rebalancing plan without moving data", RunRebalancePlan,
           [&options](const Given&) {
             return options.moves_shown > 1000 ? Misuse("--moves: 0 to 1000") : absl::OkStatus();
           })
      .Uint("--moves", &options.moves_shown, "Number of moves to show, 0 to 1000")
      .Footer("Example: ballast rebalance plan --moves 20");
  verbs.Add("rebalance run", "Rebalance the disks now and show progress", RunRebalanceRun)
      .Bool("--no-wait", &options.no_wait, "Start rebalancing and return immediately")
      .Footer("Example: ballast rebalance run --no-wait");
  verbs.AddPlain("rebalance stop", "Stop scheduling new moves", RunRebalanceStop);
  verbs
      .Add("copies", "Show what repair and rebalancing are moving between disks", RunCopies,
           [&options](const Given&) {
             return options.ended_shown > 1000 ? Misuse("--ended: 0 to 1000") : absl::OkStatus();
           })
      .Uint("--ended", &options.ended_shown,
            "Number of finished copies to show per group, 0 to 1000")
      .Footer(
          "'ballast protection' and 'ballast replicas' set the number of copies. For a copy in "
          "another store, see 'ballast replicate'.\nExample: ballast copies --ended 20");
  verbs.Add("repair", "Control automatic repair");
  verbs.AddPlain("repair all", "Repair everything now, without waiting for unresponsive disks",
                 RunRepairAll);
}

}  // namespace

void AddDiskStateVerbs(Verbs& verbs) {
  verbs.Add("disk list", "List the disks of all machines", RunServers)
      .Bool("--removed", &verbs.options.with_removed, "Include removed disks")
      .Footer("Example: ballast disk list");
  const auto wait = std::make_shared<bool>(false);
  const auto drain = [wait](Command& command) {
    RETURN_IF_ERROR(SetState<api::DrainServersRequest>(
        command, "draining; 'ballast status' shows how far it is"));
    return *wait ? AwaitDrains(command) : absl::OkStatus();
  };
  verbs.Add("disk drain", "Move all chunks off disks and stop placing new ones on them", drain)
      .Positionals("DISK", &verbs.options.servers, kDisksHelp)
      .Bool("--wait", wait.get(), "Wait until all drains are done")
      .Environment("")
      .Footer("Examples: ballast disk drain 10.0.0.5:7600, ballast disk drain node2:/srv/disk1");
  verbs
      .Add("disk undrain", "Return drained or removed disks to service",
           [](Command& command) { return SetState<api::UndrainServersRequest>(command, "active"); })
      .Positionals("DISK", &verbs.options.servers, kDisksHelp)
      .Footer("Example: ballast disk undrain 10.0.0.5:7600");
  const auto label = std::make_shared<std::string>();
  const auto set_label = [label](Command& command) {
    if (label->empty()) return Misuse("LABEL is empty; to remove a label, give auto");
    api::LabelServersRequest request;
    request.set_label(*label == "auto" ? "" : *label);
    return SetState(command, "label " + *label, request);
  };
  verbs.Add("disk label", "Set the label by which storage classes select disks", set_label)
      .Positional("LABEL", label.get(), "Such as ssd or nvme; auto: as the kernel reports the disk")
      .Positionals("DISK", &verbs.options.servers, kDisksHelp)
      .Footer("Example: ballast disk label ssd /srv/disk1 /srv/disk2");
  verbs.Add("disk remove", "Remove drained or failed disks permanently", RunServersRemove)
      .Positionals("DISK", &verbs.options.servers, kDisksHelp)
      .Bool("--force", &verbs.options.force,
            "Remove them even if data is lost, and list the affected objects")
      .Environment("")
      .Footer(
          "If a replaced disk and its successor have the same name, the replaced one is "
          "removed.\nA disk is not removed while it holds the last copy of a chunk. To bring a "
          "removed disk back with its data, run 'ballast disk undrain ID'; to bring it back empty, "
          "format its directory again.\nExample: ballast disk remove node2:/srv/disk1");
}

void AddServerVerbs(Verbs& verbs) {
  CliOptions& options = verbs.options;
  const auto verbose = std::make_shared<bool>(false);
  verbs
      .Add("status", "Show the store's health, what is stored, the space left, and what to do",
           verbose, RunStatus)
      .Bool("-v,--verbose", verbose.get(),
            "Show every finding, and the groups, servers, chunks and background work")
      .Bool("--check", &options.check,
            "Exit with status 1 if redundancy is degraded or unknown, or if data, keys or "
            "notifications are at risk")
      .Environment("")
      .Footer(
          "Without --check, the exit status is 1 only if a group or the controllers have no "
          "leader.\nExample: ballast status --check || echo 'the store needs attention'");
  const auto reclaim = std::make_shared<api::ReclaimSpaceRequest>();
  verbs
      .Add("free",
           "Reclaim the space of deleted and replaced objects, which then cannot be restored",
           reclaim, RunFree,
           [reclaim](const Given& given) {
             if (!given.contains("--retained")) reclaim->clear_retained();
             if (!given.contains("--bucket")) reclaim->clear_bucket();
             return absl::OkStatus();
           })
      .String("--retained", reclaim->mutable_retained(),
              "At a replication destination: erase only what the source deleted at least this long "
              "ago, such as 30d")
      .Environment("")
      .String("--bucket", reclaim->mutable_bucket(), "With --retained: only in this bucket")
      .Environment("");
  AddRebalanceVerbs(verbs);
}

}  // namespace ballast::client
