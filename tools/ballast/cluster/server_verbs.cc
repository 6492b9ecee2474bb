// SPDX-License-Identifier: Apache-2.0
#include <algorithm>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_join.h"
#include "client/admin/findings.h"
#include "client/admin/machines.h"
#include "client/admin/server_names.h"
#include "client/public/cluster_status.h"
#include "common/base/byte_units.h"
#include "common/base/printable.h"
#include "common/base/status_macros.h"
#include "gateway/admin/message_json.h"
#include "gateway/admin/replication_report.h"
#include "gateway/admin/views.h"
#include "gateway/s3/http/request.h"
#include "protos/admin_cluster.pb.h"
#include "protos/findings.pb.h"
#include "protos/maintenance.pb.h"
#include "protos/shardctl_service.pb.h"
#include "tools/ballast/cli_options.h"
#include "tools/ballast/cluster/server_arguments.h"
#include "tools/ballast/command.h"
#include "tools/ballast/output/group_text.h"
#include "tools/ballast/output/protection_text.h"
#include "tools/ballast/output/repair_text.h"
#include "tools/ballast/output/text_output.h"
#include "tools/ballast/verbs.h"

// status, servers, free, drain, undrain.

namespace ballast::client {
namespace {

std::string DrainsText(const std::vector<v1::DrainState>& drains) {
  std::string text;
  for (const v1::DrainState& drain : drains) {
    const std::string name = NameOr(drain.name(), drain.server_id());
    if (drain.done()) {
      absl::StrAppend(&text, "drain     ", name, ": done, it can be taken away\n");
    } else {
      absl::StrAppendFormat(
          &text, "drain     %s: %.0f %%, %s, %s left, %s\n", name, drain.progress_pct(),
          Quantity(drain.chunks_left(), "chunk", "chunks"), FormatBytes(drain.bytes_left()),
          drain.blocked().empty() ? EtaText(drain.eta_ms())
                                  : absl::StrCat("cannot end now: ", drain.blocked()));
    }
  }
  return text;
}

std::string MaintenanceText(const v1::GetMaintenanceResponse& state) {
  const v1::RepairState& repair = state.repair();
  std::string text;
  const uint64_t short_chunks =
      repair.chunks_one_left() + repair.chunks_two_left() + repair.chunks_more_left();
  if (repair.chunks_lost() > 0) {
    absl::StrAppend(&text, "lost      ", Quantity(repair.chunks_lost(), "piece", "pieces"),
                    " of data cannot be read or rebuilt now; 'ballast fsck' names the objects\n");
  }
  if (short_chunks > 0 || repair.copies_under_way() > 0) {
    absl::StrAppendFormat(&text, "repair    %s copies (%d with one left), %s to copy, %s\n",
                          Quantity(short_chunks, "chunk lacks", "chunks lack"),
                          repair.chunks_one_left(), FormatBytes(repair.bytes_short()),
                          RepairPaceText(repair));
  } else if (repair.shards_unsettled() == 0) {
    absl::StrAppend(&text, "repair    nothing to do\n");
  } else {
    absl::StrAppend(&text, "repair    waiting for disks to report\n");
  }
  if (repair.chunks_damaged() > 0) {
    absl::StrAppend(&text, "          ",
                    Quantity(repair.chunks_damaged(), "damaged copy is", "damaged copies are"),
                    " no longer needed and will be deleted\n");
  }
  if (repair.chunks_misplaced() > 0) {
    absl::StrAppend(&text, "          ",
                    Quantity(repair.chunks_misplaced(), "chunk is", "chunks are"),
                    " being spread over more machines\n");
  }
  if (repair.only_last_copies()) {
    absl::StrAppend(
        &text,
        "          many disks stopped responding at once: only last copies are repaired "
        "('ballast repair all' ends that)\n");
  }
  for (const std::string& blocked : repair.blocked()) {
    absl::StrAppend(&text, "          ", blocked, "\n");
  }
  absl::StrAppend(&text, "balance   ", RebalanceProgressText(state.rebalance()), "\n");
  if (const std::string conversion = ConversionText(state.protection()); !conversion.empty()) {
    absl::StrAppend(&text, "erasure   ", conversion, "\n");
  }
  if (state.doomed_bytes() > 0) {
    const std::string first = WaitText(state.doomed_first_ms());
    const std::string last = WaitText(state.doomed_last_ms());
    absl::StrAppend(&text, "deleted   ", FormatBytes(state.doomed_bytes()), " become free in ",
                    first == last ? first : absl::StrCat(first, " to ", last),
                    ", or when writes need them; 'ballast free' frees them now\n");
  }
  std::vector<v1::DrainState> drains(state.drains().begin(), state.drains().end());
  if (!drains.empty()) {
    absl::StrAppend(&text, DrainsText(drains));
  }
  return text;
}

// The summary line shows the severity of all other findings that fail --check.
const char* WarningLabel(const api::GetStatusResponse& status, const std::string& warning) {
  for (const v1::Finding& finding : status.findings()) {
    if (finding.code() != v1::Finding::CODE_EVENT_BACKLOG || !warning.starts_with(finding.text())) continue;
    if (finding.severity() == v1::Finding::SEVERITY_CRITICAL) return "critical  ";
    if (finding.severity() == v1::Finding::SEVERITY_DEGRADED) return "degraded  ";
  }
  return "warning   ";
}

std::string RedundancyText(const api::GetStatusResponse& status) {
  const api::Redundancy& redundancy = status.redundancy();
  std::string text = redundancy.summary() + "\n";
  if (!redundancy.two_machines().empty()) {
    absl::StrAppend(&text, "machines  ", redundancy.two_machines(), "\n");
  }
  for (const std::string& warning : redundancy.warnings()) {
    absl::StrAppend(&text, WarningLabel(status, warning), warning, "\n");
  }
  if (!status.security().warning().empty()) {
    absl::StrAppend(&text, "security  ", status.security().warning(), "\n");
  }
  if (const v1::Capacity& capacity = status.capacity(); capacity.has_usable_bytes()) {
    const uint32_t parity = capacity.parity_fragments();
    absl::StrAppend(&text, "usable    ", FormatBytes(capacity.usable_bytes()),
                    " at most for new objects, with ",
                    capacity.data_fragments() > 1
                        ? absl::StrCat(capacity.data_fragments(), "+", parity, " erasure coding")
                        : Quantity(parity + 1, "copy", "copies"),
                    "\n");
  }
  for (const v1::Finding& finding : status.findings()) {
    if (finding.code() == v1::Finding::CODE_BACKUPS_ON_DATA_DISKS ||
        finding.code() == v1::Finding::CODE_SEALING_KEY_NOT_COPIED) {
      absl::StrAppend(&text, "advice    ", FindingLine(finding), "\n");
    }
    if (finding.code() == v1::Finding::CODE_COPY_LIMITED) {
      absl::StrAppend(&text, "notice    ", FindingLine(finding), "\n");
    }
    if (finding.code() == v1::Finding::CODE_FILES_HELD) {
      absl::StrAppend(&text, "hold      ", FindingLine(finding), "\n");
    }
    if (finding.code() != v1::Finding::CODE_SPACE_SAVINGS) continue;
    absl::StrAppend(&text, "savings   ", FindingLine(finding), "\n");
  }
  for (const api::BucketSnapshots& sum : status.snapshots()) {
    const api::Snapshot& largest = sum.largest();
    absl::StrAppend(
        &text, "snapshots ", sum.bucket(), ": ", sum.count(),
        sum.count() == 1 ? "; " : "; the largest, ", largest.name(), sum.count() == 1 ? "" : ",",
        " holds ", FormatBytes(largest.held_bytes()), " in ",
        Quantity(largest.held_versions(), "noncurrent version", "noncurrent versions"), "\n");
  }
  const std::vector<std::string> as_copy = admin::CopyLines(status.replication());
  for (const std::string& line : as_copy) absl::StrAppend(&text, "copy      ", line, "\n");
  if (status.has_replication() && (as_copy.empty() || !status.replication().targets().empty()))
    absl::StrAppend(&text, "remote    ", admin::ProgressText(status.replication()), "\n");
  if (!redundancy.metadata_disks().empty()) {
    absl::StrAppend(&text, "metadata  on ",
                    PrintableText(absl::StrJoin(redundancy.metadata_disks(), ", ")), "\n");
  }
  return text;
}

absl::Status RunStatus(Command& command) {
  ASSIGN_OR_RETURN(const auto response,
                   command.Call<api::GetStatusResponse>(api::GetStatusRequest()));
  const ClusterStatus status = admin::StatusOf(response);
  command.failed = command.options.check &&
                   WorstSeverity({response.findings().begin(), response.findings().end()}) >=
                       v1::Finding::SEVERITY_UNKNOWN;
  std::string text =
      RedundancyText(response) + StatusText(status) + MasterGroupsText(response.master_groups());
  for (api::GroupMaintenance group : response.maintenance()) {
    if (response.maintenance_size() > 1) {
      absl::StrAppend(&text, "maintenance of group ", group.group(), ":\n");
    }
    for (v1::DrainState& drain : *group.mutable_state()->mutable_drains()) {
      if (!drain.name().empty()) drain.set_name(NamesOf(status.registry)(drain.server_id()));
    }
    absl::StrAppend(&text, MaintenanceText(group.state()));
  }
  RETURN_IF_ERROR(PrintEither(command, response, text));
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

absl::Status RunServersRemove(Command& command) {
  ASSIGN_OR_RETURN(const v1::Registry registry, FetchRegistry(command));
  api::RemoveServersRequest request;
  request.set_force(command.options.force);
  return command.Follow<api::RemoveServersResponse>(
      WithServers(command, registry, request), [&](const api::RemoveServersResponse& response) {
        if (!response.waiting().empty()) {
          if (!command.options.quiet && !command.options.json) Note(response.waiting());
          return absl::OkStatus();
        }
        const v1::CheckRemovalResponse& cost = response.cost();
        std::string text =
            absl::StrCat(response.name(), ": removed; 'ballast undrain ", response.server_id(),
                         "' takes it back with what it holds\n");
        if (cost.chunks_lost() > 0) {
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
  if (request.has_retained()) return PrintEither(command, freed, "retained objects of that age are being erased\n");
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
  return absl::IsCancelled(ended) ? absl::CancelledError("stopped waiting; the drain continues")
                                  : ended;
}

template <typename Request>
absl::Status SetState(Command& command, const char* outcome) {
  ASSIGN_OR_RETURN(const v1::Registry registry, FetchRegistry(command));
  ASSIGN_OR_RETURN(const auto changed,
                   command.Call<api::ChangedServers>(WithServers(command, registry, Request())));
  std::string text;
  for (const v1::RegisteredServer& server : changed.servers())
    absl::StrAppend(&text, QualifiedName(registry, server), ": ", outcome, "\n");
  return PrintEither(command, changed, text);
}

void AddDrainPair(Verbs& verbs, const std::string& prefix, const std::string& what) {
  const auto wait = std::make_shared<bool>(false);
  const auto drain = [wait](Command& command) {
    RETURN_IF_ERROR(SetState<api::DrainServersRequest>(
        command, "draining; 'ballast status' shows how far it is"));
    return *wait ? AwaitDrains(command) : absl::OkStatus();
  };
  verbs
      .Add(prefix + "drain",
           absl::StrCat("Move all chunks off ", what, " and stop placing new ones on them"), drain)
      .Positionals("SERVER", &verbs.options.servers, "Server ids, names or addresses")
      .Bool("--wait", wait.get(), "Wait until all drains are done")
      .Environment("")
      .Footer(absl::StrCat("Examples: ballast ", prefix, "drain 10.0.0.5:7600, ballast ", prefix,
                           "drain node2:/srv/disk1"));
  verbs
      .Add(prefix + "undrain", absl::StrCat("Return drained or removed ", what, " to service"),
           [](Command& command) { return SetState<api::UndrainServersRequest>(command, "active"); })
      .Positionals("SERVER", &verbs.options.servers, "Server ids, names or addresses")
      .Footer(absl::StrCat("Example: ballast ", prefix, "undrain 10.0.0.5:7600"));
}

absl::Status CheckServers(const std::string& action, CliOptions* options) {
  if (action.empty()) {
    return options->force ? Misuse("--force requires 'servers remove'") : absl::OkStatus();
  }
  if (action != "remove") {
    return Misuse(absl::StrCat("servers: '", action, "' is not a valid action; expected 'remove'"));
  }
  options->verb = "servers remove";
  return options->servers.empty() ? Misuse("servers remove: specify at least one server")
                                  : absl::OkStatus();
}

}  // namespace

void AddServerVerbs(Verbs& verbs) {
  CliOptions& options = verbs.options;
  verbs.Add("status", "Show the store's redundancy, groups, servers and chunks", RunStatus)
      .Bool("--check", &options.check,
            "Exit with status 1 if redundancy is degraded or unknown, or notifications are at risk")
      .Environment("")
      .Footer(
          "Without --check, the exit status is 1 only if a group or the controllers have no "
          "leader.\nExample: ballast status --check || echo 'the store needs attention'");
  const auto action = std::make_shared<std::string>();
  verbs
      .Add(
          "servers", "List the chunk servers, or remove servers permanently",
          [](Command& command) {
            return command.options.verb == "servers" ? RunServers(command)
                                                     : RunServersRemove(command);
          },
          [&options, action](const std::set<std::string>&) {
            return CheckServers(*action, &options);
          })
      .Positional("ACTION", action.get(), "remove (optional)", false)
      .Positionals("SERVER", &options.servers, "Ids, names or addresses of the servers to remove",
                   false)
      .Bool("--removed", &options.with_removed, "Include removed servers")
      .Bool("--force", &options.force,
            "Remove the servers even if data is lost, and list the affected objects")
      .Environment("")
      .Footer(
          "If a replaced disk and its successor have the same name, the replaced one is removed.\n"
          "A server is not removed while it holds the last copy of a chunk. To bring a removed "
          "server back with its data, run 'ballast undrain ID'; to bring it back empty, format its "
          "directory again.");
  const auto reclaim = std::make_shared<api::ReclaimSpaceRequest>();
  verbs.Add("free",
            "Reclaim the space of deleted and replaced objects, which then cannot be restored",
            [reclaim](Command& command) { return RunFree(command, *reclaim); },
            [reclaim](const std::set<std::string>& given) {
              if (!given.contains("--retained")) reclaim->clear_retained();
              if (!given.contains("--bucket")) reclaim->clear_bucket();
              return absl::OkStatus();
            })
      .String("--retained", reclaim->mutable_retained(),
              "At a copy: instead erase what its source deleted at least this long ago, such as 30d")
      .Environment("")
      .String("--bucket", reclaim->mutable_bucket(), "With --retained: only in this bucket")
      .Environment("");
}

void AddDrainVerbs(Verbs& verbs) { AddDrainPair(verbs, "", "chunk servers"); }

void AddDiskStateVerbs(Verbs& verbs) {
  verbs.Add("disk list", "List the disks of all machines", RunServers)
      .Bool("--removed", &verbs.options.with_removed, "Include removed disks")
      .Footer("Example: ballast disk list");
  AddDrainPair(verbs, "disk ", "disks");
  verbs.Add("disk remove", "Remove drained or failed disks permanently", RunServersRemove)
      .Positionals("SERVER", &verbs.options.servers,
                   "Ids, names or addresses, as shown by 'disk list'")
      .Bool("--force", &verbs.options.force,
            "Remove them even if data is lost, and list the affected objects")
      .Environment("")
      .Footer(
          "If a replaced disk and its successor have the same name, the replaced one is "
          "removed.\nExample: ballast disk remove node2:/srv/disk1");
}

}  // namespace ballast::client
