// SPDX-License-Identifier: Apache-2.0
#include <algorithm>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_join.h"
#include "client/admin/disk_states.h"
#include "client/admin/findings.h"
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
#include "common/types/buckets.h"
#include "common/types/metadata_disks.h"
#include "common/types/reserved_keys.h"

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
    absl::StrAppendFormat(&text, "repair    %s copies (%d with one left), %s to copy, %s/s, %s\n",
                          Quantity(short_chunks, "chunk lacks", "chunks lack"),
                          repair.chunks_one_left(), FormatBytes(repair.bytes_short()),
                          FormatBytes(repair.bytes_per_second()), EtaText(repair.eta_ms()));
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
    absl::StrAppend(&text, "deleted   ", FormatBytes(state.doomed_bytes()), " become free in ",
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
  if (const v1::Capacity& capacity = redundancy.capacity; capacity.has_usable_bytes()) {
    const uint32_t parity = capacity.parity_fragments();
    absl::StrAppend(&text, "usable    ", FormatBytes(capacity.usable_bytes()),
                    " for new objects, with ",
                    capacity.data_fragments() > 1
                        ? absl::StrCat(capacity.data_fragments(), "+", parity, " erasure coding")
                        : Quantity(parity + 1, "copy", "copies"),
                    "\n");
  }
  for (const v1::Finding& finding : redundancy.findings) {
    if (finding.code() != v1::Finding::CODE_SPACE_SAVINGS) continue;
    absl::StrAppend(&text, "savings   ", FindingLine(finding), "\n");
  }
  if (!redundancy.metadata_disks.empty()) {
    absl::StrAppend(&text, "metadata  on ",
                    PrintableText(absl::StrJoin(redundancy.metadata_disks, ", ")), "\n");
  }
  return text;
}

// Buckets, users and access keys are stored as objects. Older masters cannot count them.
void DiscountOwnRecords(Command& command, ClusterStatus& status) {
  v1::GetUsageRequest request;
  request.add_buckets(std::string(BucketOfKey(kReservedPrefix)));
  std::map<uint32_t, uint64_t> records;
  for (const absl::Span<const MemberStatus> group : ByGroup(status.members)) {
    if (LeaderOf(group) == nullptr) continue;
    const auto response = command.client->metadata().Ask<v1::GetUsageResponse>(
        GroupId(group.front().group), request,
        {&command.cancel, RetryLimits{.total = absl::Seconds(2)}});
    if (response.ok() && response->usage_size() == 1) {
      records[group.front().group] = response->usage(0).objects();
    }
  }
  for (MemberStatus& member : status.members) {
    if (!member.status.ok()) continue;
    const uint64_t all = member.status->object_count();
    member.status->set_object_count(all - std::min(all, records[member.group]));
  }
}

absl::Status RunStatus(Command& command) {
  ASSIGN_OR_RETURN(ClusterStatus status, command.client->Status(&command.cancel));
  DiscountOwnRecords(command, status);
  std::vector<MaintenanceClient::OfGroup> groups =
      GetMaintenance(*command.client, status, &command.cancel);
  const Redundancy redundancy = GetRedundancy(*command.client, status, groups, &command.cancel);
  command.failed =
      command.options.check && WorstSeverity(redundancy.findings) >= v1::Finding::SEVERITY_UNKNOWN;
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
    return absl::StrCat(name, " holds the last copy of ",
                        Quantity(check.chunks_lost(), "chunk", "chunks"), " of ",
                        Quantity(check.objects_lost(), "object", "objects"), " (",
                        LostKeysText(check), "): start it, or use --force to accept their loss");
  }
  if (check.shards_unsettled() > 0) {
    return absl::StrCat("the contents of ", name,
                        " are not known yet: some disks have not reported; try again soon");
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
                : absl::StrCat("given up: ", Quantity(check.chunks_lost(), "chunk", "chunks"),
                               " of ", Quantity(check.objects_lost(), "object", "objects"), ": ",
                               LostKeysText(check), "\n"))));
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
