// SPDX-License-Identifier: Apache-2.0
#include <algorithm>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_join.h"
#include "client/admin/disk_states.h"
#include "client/admin/machines.h"
#include "client/admin/redundancy.h"
#include "client/cli/command.h"
#include "client/cli/json_output.h"
#include "client/cli/protection_text.h"
#include "client/cli/server_lookup.h"
#include "client/cli/server_names.h"
#include "client/cli/text_output.h"
#include "client/cli/verbs.h"
#include "common/base/byte_units.h"
#include "common/base/printable.h"
#include "common/base/status_macros.h"
#include "common/types/metadata_disks.h"

// status, servers, free, drain, undrain.

namespace ballast::client {
namespace {

std::string DrainsText(const std::vector<v1::DrainState>& drains) {
  std::string text;
  for (const v1::DrainState& drain : drains) {
    const std::string name = NameOr(drain.name(), drain.server_id());
    if (drain.done()) {
      absl::StrAppend(&text, "drain      ", name, ": done, it can be taken away\n");
    } else {
      absl::StrAppendFormat(
          &text, "drain      %s: %.0f %%, %d chunks, %s left, %s\n", name, drain.progress_pct(),
          drain.chunks_left(), FormatBytes(drain.bytes_left()),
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
    absl::StrAppend(&text, "lost       ", repair.chunks_lost(),
                    state.has_protection()
                        ? " fragments or replicated chunks cannot be rebuilt; 'ballast fsck' names "
                          "their chunks\n"
                        : " chunks have no live replica; 'ballast fsck' names them\n");
  }
  if (short_chunks > 0 || repair.copies_under_way() > 0) {
    absl::StrAppendFormat(
        &text, "repair     %d chunks lack replicas (%d have one left), %s to copy, %s/s, %s\n",
        short_chunks, repair.chunks_one_left(), FormatBytes(repair.bytes_short()),
        FormatBytes(repair.bytes_per_second()), EtaText(repair.eta_ms()));
  } else if (repair.shards_unsettled() == 0) {
    absl::StrAppend(&text, "repair     nothing to do\n");
  } else {
    absl::StrAppend(&text, "repair     not known yet\n");
  }
  if (repair.chunks_damaged() > 0) {
    absl::StrAppend(&text, "           ", repair.chunks_damaged(),
                    " chunks have enough replicas and a damaged one that is to go\n");
  }
  if (repair.chunks_misplaced() > 0) {
    absl::StrAppend(&text, "           ", repair.chunks_misplaced(),
                    " chunks have two replicas in one zone and move to another\n");
  }
  if (repair.only_last_copies()) {
    absl::StrAppend(&text,
                    "           many servers fell silent together: only last copies are repaired "
                    "('ballast repair all' ends that)\n");
  }
  for (const std::string& blocked : repair.blocked()) {
    absl::StrAppend(&text, "           ", blocked, "\n");
  }
  if (!repair.quarantined().empty()) {
    absl::StrAppend(&text, "           ", repair.quarantined(), "\n");
  }
  if (repair.shards_unsettled() > 0) {
    absl::StrAppend(&text, "           ", repair.shards_unsettled(),
                    " shards are not judged yet: servers have not reported them\n");
  }
  absl::StrAppend(&text, "balance    ", RebalanceProgressText(state.rebalance()), "\n");
  if (const std::string conversion = ConversionText(state.protection()); !conversion.empty()) {
    absl::StrAppend(&text, "protection ", conversion, "\n");
  }
  if (state.doomed_bytes() > 0) {
    absl::StrAppend(&text, "deleted    ", FormatBytes(state.doomed_bytes()), " become free in ",
                    WaitText(state.doomed_first_ms()), " to ", WaitText(state.doomed_last_ms()),
                    "; 'ballast free' frees them now\n");
  }
  std::vector<v1::DrainState> drains(state.drains().begin(), state.drains().end());
  if (!drains.empty()) {
    absl::StrAppend(&text, DrainsText(drains));
  }
  return text;
}

std::string RedundancyText(const Redundancy& redundancy) {
  std::string text = redundancy.text + "\n";
  if (!redundancy.two_machines.empty()) {
    absl::StrAppend(&text, "machines  ", redundancy.two_machines, "\n");
  }
  for (const std::string& warning : redundancy.warnings) {
    absl::StrAppend(&text, "warning   ", warning, "\n");
  }
  if (!redundancy.security_warning.empty()) {
    absl::StrAppend(&text, "security  ", redundancy.security_warning, "\n");
  }
  if (!redundancy.metadata_disks.empty()) {
    absl::StrAppend(&text, "metadata  on ",
                    PrintableText(absl::StrJoin(redundancy.metadata_disks, ", ")), "\n");
  }
  return text;
}

absl::Status RunStatus(Command& command) {
  ASSIGN_OR_RETURN(const ClusterStatus status, command.client->Status(&command.cancel));
  // A master that cannot be asked is told of by the cluster's state already.
  const auto asked = command.client->maintenance().State(
      0, {&command.cancel, RetryLimits{.total = absl::Seconds(2)}});
  std::vector<MaintenanceClient::OfGroup> groups =
      asked.ok() ? *asked : std::vector<MaintenanceClient::OfGroup>();
  // A leader knows only the disks of its own process.
  for (MaintenanceClient::OfGroup& group : groups) {
    for (const MemberStatus& member : status.members) {
      if (member.status.ok())
        HoldDrainsForMetadata(member.status->node_storage(), group.maintenance);
    }
  }
  const Redundancy redundancy = GetRedundancy(*command.client, status, &command.cancel);
  command.failed = command.options.check && (redundancy.degraded || !redundancy.known);
  if (command.options.json) {
    RETURN_IF_ERROR(Print(StatusJson(status, groups, redundancy) + "\n"));
    return CheckServing(status);
  }
  std::string text = RedundancyText(redundancy) + StatusText(status);
  for (MaintenanceClient::OfGroup& group : groups) {
    if (groups.size() > 1) absl::StrAppend(&text, "group ", group.group, "\n");
    for (v1::DrainState& drain : *group.maintenance.mutable_drains()) {
      if (!drain.name().empty()) drain.set_name(NamesOf(status.registry)(drain.server_id()));
    }
    absl::StrAppend(&text, MaintenanceText(group.maintenance));
  }
  RETURN_IF_ERROR(Print(text));
  return CheckServing(status);
}

absl::Status RunServers(Command& command) {
  ASSIGN_OR_RETURN(const ClusterStatus status, command.client->Status(&command.cancel));
  if (!status.servers.ok() && !command.options.quiet) {
    Note(absl::StrCat("could not get the server status from any master: ",
                      status.servers.status().message()));
  }
  const bool with_removed = command.options.with_removed;
  return PrintEither(command, ServersJson(status, with_removed), ServersText(status, with_removed));
}

std::string LostKeysText(const v1::CheckRemovalResponse& check) {
  std::string text = absl::StrJoin(check.keys_lost(), ", ", [](std::string* out, const auto& key) {
    out->append(PrintableKey(key));
  });
  const uint64_t named = static_cast<uint64_t>(check.keys_lost_size());
  if (check.objects_lost() > named) {
    absl::StrAppend(&text, " and ", check.objects_lost() - named, " more");
  }
  return text;
}

// Why the server should not be removed; empty: nothing speaks against it.
std::string WhyNotRemove(const std::string& name, const v1::CheckRemovalResponse& check,
                         bool lives) {
  if (check.chunks_lost() > 0) {
    return absl::StrCat(name, " holds the last copy of ", check.chunks_lost(), " chunks of ",
                        check.objects_lost(), " objects (", LostKeysText(check),
                        "): start it, or use --force to accept their loss");
  }
  if (check.shards_unsettled() > 0) {
    return absl::StrCat("the contents of ", name, " are not known yet: servers have not reported ",
                        check.shards_unsettled(), " shards; try again soon");
  }
  if (lives && check.chunks_short() > 0) {
    return absl::StrCat(name, " is alive, and ", check.chunks_short(),
                        " chunks would have fewer copies than configured: run 'ballast drain ",
                        name, "' first");
  }
  return "";
}

// Fails if removing `servers` leaves a ballastd without a disk that holds its metadata.
absl::Status CheckMetadataStays(const ClusterStatus& status,
                                const std::vector<v1::RegisteredServer>& servers) {
  std::set<std::string> removing;
  for (const v1::RegisteredServer& server : servers) removing.insert(server.server_id());
  std::set<std::string> removed;
  for (const v1::RegisteredServer& server : status.registry.servers()) {
    if (server.state() == v1::SERVER_STATE_REMOVED) removed.insert(server.server_id());
  }
  for (const MemberStatus& member : status.members) {
    if (!member.status.ok()) continue;
    std::string leaving;
    bool stays = false;
    for (const v1::NodeStorageStatus::Disk& disk : member.status->node_storage().disks()) {
      if (!HoldsCurrentMetadata(disk) || removed.contains(disk.server_id())) continue;
      if (removing.contains(disk.server_id())) {
        leaving = Machines(status).NameOfDisk(member.address, disk);
      } else {
        stays = true;
      }
    }
    if (!leaving.empty() && !stays) {
      return absl::FailedPreconditionError(absl::StrCat(
          leaving,
          " holds the last copy of the metadata; first move it to another disk: ballast drain ",
          ShellWord(leaving)));
    }
  }
  return absl::OkStatus();
}

// A master that has just started waits three heartbeat intervals for a missing server, and cannot
// judge a removal before. Updates `status` until that is over for `server`.
absl::Status AwaitLiveness(Command& command, const v1::RegisteredServer& server,
                           ClusterStatus& status) {
  const auto is_unheard = [&](const v1::ServerStatus& other) {
    return other.server_id() == server.server_id() && other.liveness() == v1::LIVENESS_UNKNOWN;
  };
  Pacer& pacer = RealPacer();
  const absl::Duration interval =
      absl::Milliseconds(status.registry.settings().heartbeat_interval_ms());
  const SteadyTime deadline = pacer.Now() + std::min(command.options.timeout, interval * 10);
  bool noted = command.options.quiet || command.options.json;
  while (std::any_of(status.servers->begin(), status.servers->end(), is_unheard) &&
         pacer.Now() < deadline && !command.cancel.cancelled()) {
    if (!std::exchange(noted, true)) Note("waiting for the master to declare the server dead");
    pacer.Wait(interval / 10, &command.cancel);
    ASSIGN_OR_RETURN(status, command.client->Status(&command.cancel));
    RETURN_IF_ERROR(status.servers.status());
  }
  return absl::OkStatus();
}

absl::Status RunServersRemove(Command& command) {
  ASSIGN_OR_RETURN(ClusterStatus status, command.client->Status(&command.cancel));
  RETURN_IF_ERROR(status.servers.status());
  std::vector<v1::RegisteredServer> servers;  // all are known before any is removed
  for (const std::string& what : command.options.servers) {
    ASSIGN_OR_RETURN(const NamedServers named, LookUpServers(command, status.registry, what));
    if (named.replaced.empty()) servers.push_back(named.current);
    servers.insert(servers.end(), named.replaced.begin(), named.replaced.end());
  }
  RETURN_IF_ERROR(CheckMetadataStays(status, servers));
  for (const v1::RegisteredServer& server : servers) {
    if (!command.options.force) {
      RETURN_IF_ERROR(AwaitLiveness(command, server, status));
    }
    const std::string name = QualifiedName(status.registry, server);
    ASSIGN_OR_RETURN(
        const v1::CheckRemovalResponse check,
        command.client->maintenance().CheckRemoval(server.server_id(), command.control()));
    const bool lives =
        std::any_of(status.servers->begin(), status.servers->end(), [&](const auto& other) {
          return other.server_id() == server.server_id() && other.liveness() != v1::LIVENESS_DEAD;
        });
    const std::vector<DiskState> disks = DiskStates(status);
    const bool failed = std::any_of(disks.begin(), disks.end(), [&](const DiskState& disk) {
      return disk.server_id == server.server_id() && disk.lost();
    });
    const std::string against = WhyNotRemove(name, check, lives && !failed);
    if (!against.empty() && !command.options.force) {
      return absl::FailedPreconditionError(against);
    }
    v1::SetServerStateRequest request;
    request.set_server_id(server.server_id());
    request.set_state(v1::SERVER_STATE_REMOVED);
    RETURN_IF_ERROR(command.client->controller().SetServerState(request).status());
    RETURN_IF_ERROR(PrintEither(
        command, check,
        absl::StrCat(
            name, ": removed; 'ballast undrain ", server.server_id(),
            "' takes it back with what it holds\n",
            check.chunks_lost() == 0
                ? std::string()
                : absl::StrCat("given up: ", check.chunks_lost(), " chunks of ",
                               check.objects_lost(), " objects: ", LostKeysText(check), "\n"))));
  }
  return absl::OkStatus();
}

absl::Status RunFree(Command& command) {
  ASSIGN_OR_RETURN(const v1::FreeDoomedResponse freed,
                   command.client->maintenance().FreeDoomed(command.control()));
  return PrintEither(
      command, freed,
      freed.chunks() == 0
          ? std::string("no deleted objects wait for their room to be freed\n")
          : absl::StrCat(FormatBytes(freed.bytes()), " in ", freed.chunks(),
                         freed.chunks() == 1 ? " chunk is" : " chunks are", " being freed\n"));
}

absl::Status SetState(Command& command, v1::ServerState state) {
  ASSIGN_OR_RETURN(const v1::Registry registry, command.client->Registry(&command.cancel));
  std::vector<v1::RegisteredServer> servers;  // all are known before any is changed
  for (const std::string& what : command.options.servers) {
    ASSIGN_OR_RETURN(servers.emplace_back(), LookUpServer(command, registry, what));
  }
  for (const v1::RegisteredServer& server : servers) {
    v1::SetServerStateRequest request;
    request.set_server_id(server.server_id());
    request.set_state(state);
    ASSIGN_OR_RETURN(const auto response, command.client->controller().SetServerState(request));
    RETURN_IF_ERROR(
        PrintEither(command, response.server(),
                    absl::StrCat(QualifiedName(registry, server),
                                 state == v1::SERVER_STATE_DRAINING
                                     ? ": draining; 'ballast status' shows how far it is\n"
                                     : ": active\n")));
  }
  return absl::OkStatus();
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
      .Bool("--check", &options.check, "Exit with status 1 if redundancy is degraded or unknown")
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
  verbs.Add(
      "free",
      "Reclaim the space of deleted and replaced objects without waiting for the grace period",
      RunFree);
}

void AddDrainVerbs(Verbs& verbs) {
  CliOptions& options = verbs.options;
  verbs
      .Add("drain", "Move all chunks off chunk servers and stop placing new ones on them",
           [](Command& command) { return SetState(command, v1::SERVER_STATE_DRAINING); })
      .Positionals("SERVER", &options.servers, "Server ids, names or addresses")
      .Footer("Examples: ballast drain 10.0.0.5:7600, ballast drain node2:/srv/disk1");
  verbs
      .Add("undrain", "Return drained or removed chunk servers to service",
           [](Command& command) { return SetState(command, v1::SERVER_STATE_ACTIVE); })
      .Positionals("SERVER", &options.servers, "Server ids, names or addresses")
      .Footer("Example: ballast undrain 10.0.0.5:7600");
}

}  // namespace ballast::client
