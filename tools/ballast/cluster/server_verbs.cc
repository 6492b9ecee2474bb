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
#include "client/admin/findings.h"
#include "client/admin/machines.h"
#include "client/admin/server_names.h"
#include "client/public/cluster_status.h"
#include "common/base/byte_units.h"
#include "common/base/status_macros.h"
#include "gateway/admin/message_json.h"
#include "gateway/admin/views.h"
#include "gateway/s3/http/request.h"
#include "protos/admin_cluster.pb.h"
#include "protos/findings.pb.h"
#include "protos/maintenance.pb.h"
#include "protos/shardctl_service.pb.h"
#include "tools/ballast/cli_options.h"
#include "tools/ballast/cluster/server_arguments.h"
#include "tools/ballast/command.h"
#include "tools/ballast/output/status_details.h"
#include "tools/ballast/output/status_summary.h"
#include "tools/ballast/output/text_output.h"
#include "tools/ballast/verbs.h"

// status, free, and disk list, drain, undrain and remove.

namespace ballast::client {
namespace {

absl::Status RunStatus(Command& command, bool verbose) {
  ASSIGN_OR_RETURN(const auto response,
                   command.Call<api::GetStatusResponse>(api::GetStatusRequest()));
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
      ". Only a working disk of a running ballastd loses the store's keys; if someone else may "
      "read another one, run 'ballast secure --rotate'\n");
}

absl::Status RunServersRemove(Command& command) {
  ASSIGN_OR_RETURN(const v1::Registry registry, FetchRegistry(command));
  api::RemoveServersRequest request;
  request.set_force(command.options.force);
  bool loss_is_shown = false;  // it is that of all the servers together
  return command.Follow<api::RemoveServersResponse>(
      WithServers(command, registry, request), [&](const api::RemoveServersResponse& response) {
        if (!response.waiting().empty()) {
          if (!command.options.quiet && !command.options.json) Note(response.waiting());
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

}  // namespace

void AddServerVerbs(Verbs& verbs) {
  CliOptions& options = verbs.options;
  const auto verbose = std::make_shared<bool>(false);
  verbs
      .Add("status", "Show the store's health, what is stored, the space left, and what to do",
           [verbose](Command& command) { return RunStatus(command, *verbose); })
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
      .Add(
          "free",
          "Reclaim the space of deleted and replaced objects, which then cannot be restored",
          [reclaim](Command& command) { return RunFree(command, *reclaim); },
          [reclaim](const std::set<std::string>& given) {
            if (!given.contains("--retained")) reclaim->clear_retained();
            if (!given.contains("--bucket")) reclaim->clear_bucket();
            return absl::OkStatus();
          })
      .String(
          "--retained", reclaim->mutable_retained(),
          "At a copy: instead erase what its source deleted at least this long ago, such as 30d")
      .Environment("")
      .String("--bucket", reclaim->mutable_bucket(), "With --retained: only in this bucket")
      .Environment("");
}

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
      .Positionals("SERVER", &verbs.options.servers, "Server ids, names or addresses")
      .Bool("--wait", wait.get(), "Wait until all drains are done")
      .Environment("")
      .Footer("Examples: ballast disk drain 10.0.0.5:7600, ballast disk drain node2:/srv/disk1");
  verbs
      .Add("disk undrain", "Return drained or removed disks to service",
           [](Command& command) { return SetState<api::UndrainServersRequest>(command, "active"); })
      .Positionals("SERVER", &verbs.options.servers, "Server ids, names or addresses")
      .Footer("Example: ballast disk undrain 10.0.0.5:7600");
  verbs.Add("disk remove", "Remove drained or failed disks permanently", RunServersRemove)
      .Positionals("SERVER", &verbs.options.servers,
                   "Ids, names or addresses, as shown by 'disk list'")
      .Bool("--force", &verbs.options.force,
            "Remove them even if data is lost, and list the affected objects")
      .Environment("")
      .Footer(
          "If a replaced disk and its successor have the same name, the replaced one is "
          "removed.\nA disk is not removed while it holds the last copy of a chunk. To bring a "
          "removed disk back with its data, run 'ballast disk undrain ID'; to bring it back empty, "
          "format its directory again.\nExample: ballast disk remove node2:/srv/disk1");
}

}  // namespace ballast::client
