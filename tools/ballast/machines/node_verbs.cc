// SPDX-License-Identifier: Apache-2.0
#include "tools/ballast/machines/verbs.h"

#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>
#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "common/base/status_macros.h"
#include "common/base/steady_time.h"
#include "common/env/clock.h"
#include "common/rpc/process_security.h"
#include "gateway/admin/request_checks.h"
#include "protos/admin_machines.pb.h"
#include "tools/ballast/command.h"
#include "tools/ballast/output/group_text.h"
#include "tools/ballast/output/text_output.h"
#include "tools/ballast/verbs.h"

namespace ballast::client {
namespace {

struct InviteFlags {
  std::string host;
  absl::Duration valid = absl::Hours(1);
};

api::InviteRequest InviteRequestOf(const InviteFlags& flags) {
  api::InviteRequest request;
  request.set_address(flags.host);
  request.set_valid_ms(absl::ToInt64Milliseconds(flags.valid));
  return request;
}

absl::Status RunInvite(Command& command, const InviteFlags& flags) {
  ASSIGN_OR_RETURN(const auto invitation,
                   command.Call<api::InviteResponse>(InviteRequestOf(flags)));
  if (command.notes_wanted() && invitation.address_ignored())
    Note("--address is ignored: it applies only to a store on one machine");
  RETURN_IF_ERROR(PrintEither(
      command, invitation, absl::StrCat("ballastd --join ", invitation.token(), " /srv/disk1\n")));
  if (command.notes_wanted() && !invitation.controllers().empty()) {
    Note(absl::StrCat("run this on the new machine within ", absl::FormatDuration(flags.valid),
                      ", with its own directories and any --encryption-key-file of the others; it "
                      "admits one machine, which must reach ",
                      invitation.controllers(0), " and the next ports"));
  }
  return absl::OkStatus();
}

absl::Status RunNodeList(Command& command, bool with_removed) {
  api::ListNodesRequest request;
  request.set_all(with_removed);
  ASSIGN_OR_RETURN(const auto response, command.Call<api::ListNodesResponse>(request));
  Table table(std::vector(9, Table::Align::kLeft));
  table.Row({"id", "name", "address", "zone", "state", "alive", "controller", "master", "disks"});
  const bool several = response.master_groups().groups_size() > 1;
  const auto master = [several](const api::Machine& node) {
    if (!several || node.master_group() == 0) return node.master();
    return absl::StrCat(node.master() == "none" ? "joining" : node.master(), " (group ",
                        node.master_group(), ")");
  };
  for (const api::Machine& node : response.nodes()) {
    table.Row({absl::StrCat(node.id()), node.name(), node.address(), node.zone(), node.state(),
               node.alive() ? "yes" : "NO", node.controller(), master(node),
               absl::StrCat(node.disks())});
  }
  return PrintEither(
      command, response,
      response.nodes().empty()
          ? "no nodes are registered; 'ballast machine add' makes a ballastd the first one\n"
          : table.ToString() + MasterGroupsText(response.master_groups()));
}

absl::Status AwaitRemoval(Command& command, const api::NodeRemoval& removal) {
  if (command.notes_wanted()) Note("moving its data and votes; this continues if you interrupt");
  constexpr absl::Duration kLastingWait = absl::Seconds(10);
  std::string waits_for;
  std::optional<SteadyTime> note_at;
  absl::Status unfinished = absl::UnavailableError(
      absl::StrCat(removal.name(), " is still leaving; 'ballast status' shows what remains"));
  const SteadyTime deadline = RealClock().SteadyNow() + command.options.timeout;
  api::WatchNodeRemovalRequest request;
  request.set_id(removal.id());
  const absl::Status ended =
      command.Follow<api::NodeRemoval>(request, [&](const api::NodeRemoval& now) {
        if (now.has_waits_for() && now.waits_for() != waits_for) {
          waits_for = now.waits_for();
          // A script's log gets only what lasts.
          note_at = RealClock().SteadyNow() +
                    (command.notes_wanted() ? absl::ZeroDuration() : kLastingWait);
          unfinished = absl::UnavailableError(
              absl::StrCat(removal.name(), " is still leaving, and waits for ", waits_for));
        }
        if (note_at.has_value() && RealClock().SteadyNow() >= *note_at && !command.options.quiet) {
          Note("waiting for " + waits_for);
          note_at.reset();
        }
        return now.state() == "removed" || RealClock().SteadyNow() < deadline ? absl::OkStatus()
                                                                              : unfinished;
      });
  if (IsRevokedError(ended)) return absl::OkStatus();  // it was this machine
  if (ended.ok() || ended == unfinished || absl::IsCancelled(ended))
    return ended.ok() ? ended : unfinished;
  return Annotate(ended,
                  "the removal has begun, but cannot be followed from here; see 'ballast machine "
                  "list' at another machine: ");
}

absl::Status RunNodeRemove(Command& command, const std::string& what) {
  api::RemoveNodeRequest request;
  request.set_node(what);
  request.set_force(command.options.force);
  ASSIGN_OR_RETURN(auto removal, command.Call<api::NodeRemoval>(request));
  if (!command.options.no_wait) {
    RETURN_IF_ERROR(AwaitRemoval(command, removal));
    removal.set_state("removed");
  }
  return PrintEither(
      command, removal,
      absl::StrCat(
          removal.name(), ": ", removal.state(),
          command.options.no_wait
              ? "; 'ballast machine list' shows when it is gone\n"
              : " and locked out; erase its disks. If it was not running, they still hold the "
                "keys; if someone else may read them, run 'ballast secure --rotate'\n"));
}

}  // namespace

void AddNodeVerbs(Verbs& verbs) {
  verbs.Add("machine", "List, add and remove the machines of a cluster of ballastd");
  const auto flags = std::make_shared<InviteFlags>();
  verbs
      .Add(
          "machine add", "Print the command that adds a machine to the cluster",
          [flags](Command& command) { return RunInvite(command, *flags); },
          [flags](const std::set<std::string>&) {
            return admin::InvitationLifetime(InviteRequestOf(*flags)).status();
          })
      .String("--address", &flags->host,
              "At the first invitation, the host name or IP address at which other machines reach "
              "this one (default: that of the default route)")
      .Environment("")
      .Duration("--valid", &flags->valid, "Time until the token expires, at most 168h")
      .Environment("")
      .Footer(
          "On a single-machine store, the first invitation enables mutual TLS and opens the "
          "cluster ports to the network, without downtime.\nExample: ballast machine add");
  const auto all = std::make_shared<bool>(false);
  verbs
      .Add("machine list", "List the machines, their state and their votes",
           [all](Command& command) { return RunNodeList(command, *all); })
      .Bool("--all", all.get(), "Include removed nodes")
      .Environment("")
      .Footer("Example: ballast machine list");
  const auto what = std::make_shared<std::string>();
  verbs
      .Add("machine remove", "Move a machine's data and votes to the others, and lock it out",
           [what](Command& command) { return RunNodeRemove(command, *what); })
      .Positional("NODE", what.get(), "Name or id, as shown by 'machine list'")
      .Bool("--force", &verbs.options.force,
            "Do not wait for its data to move, even if some is lost")
      .Environment("")
      .Bool("--no-wait", &verbs.options.no_wait, "Return at once; the removal continues")
      .Environment("")
      .Footer(
          "The node may be running or dead. This cannot be undone.\nExample: ballast machine "
          "remove storage2");
  AddMayStopVerb(verbs);
}

}  // namespace ballast::client
