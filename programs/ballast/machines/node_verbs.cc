// SPDX-License-Identifier: Apache-2.0
#include <filesystem>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/time/time.h"
#include "admin/request_checks.h"
#include "client/admin/disk_states.h"
#include "client/health/findings.h"
#include "common/base/printable.h"
#include "common/base/status_macros.h"
#include "common/base/steady_time.h"
#include "common/cli/command_line.h"
#include "common/cli/disk_arguments.h"
#include "common/env/clock.h"
#include "common/rpc/retry_policy.h"
#include "common/rpc/server/own_address.h"
#include "common/rpc/trust/process_security.h"
#include "common/types/error_texts.h"
#include "programs/ballast/cluster/server_arguments.h"
#include "programs/ballast/machines/verbs.h"
#include "programs/ballast/output/text_output.h"
#include "protos/admin_cluster.pb.h"
#include "protos/admin_machines.pb.h"
#include "protos/membership_service.pb.h"
#include "protos/node_service.pb.h"
#include "protos/shardctl_service.pb.h"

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
                      ", with its own disks. It must reach ", invitation.controllers(0),
                      " and the next ports. The token admits one machine"));
    Note("also give it the TLS flags and the --encryption-key-file, if this machine has them");
  }
  return absl::OkStatus();
}

absl::Status RunNodeList(Command& command, bool with_removed) {
  api::ListNodesRequest request;
  request.set_all(with_removed);
  ASSIGN_OR_RETURN(const auto response, command.Call<api::ListNodesResponse>(request));
  auto table = Table::Of(
      {"id", "name", "address", "zone", "state", "alive", "controller", "master", "disks"});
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
          ? "no machines are registered; 'ballast machine add' makes a ballastd the first one\n"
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
      absl::StrCat(names.empty() ? "no machine has" : "several machines have",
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
  auto request = RequestFor<api::MayStopRequest>(flags.node);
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
    if (std::exchange(noted, text) != text) command.Inform("waiting: " + text);
    if (command.cancel.WaitFor(kMayStopInterval + (end - begin)))
      return absl::CancelledError("cancelled");
  }
}

void AddMayStopVerb(Verbs& verbs) {
  const auto flags = std::make_shared<MayStopFlags>();
  verbs
      .Add("machine may-stop", "Check that reads and writes would continue without a machine",
           flags, RunMayStop)
      .Positional("MACHINE", &flags->node,
                  "Name or id (default: the machine that runs this command)",
                  /*required=*/false)
      .Bool("--wait", &flags->wait, "Wait until it may stop; without --timeout, indefinitely")
      .Environment("")
      .Footer(
          "Exits with status 0 only if it may stop. Check and stop one machine at a "
          "time.\nExample: ballast machine may-stop --wait");
}

// Other machines may have a disk at the same path.
std::string NameOfOwnDisk(Command& command, const std::string& path) {
  const v1::Registry registry = FetchRegistry(command).value_or(v1::Registry());
  for (const v1::RegisteredServer& server : registry.servers()) {
    if (server.name() == path && IsOwnHost(server.address()))
      return QualifiedName(registry, server);
  }
  return path;
}

std::string AddedText(Command& command, const v1::AddDiskResponse& added) {
  const std::string path = PrintableText(added.path());
  switch (added.outcome()) {
    case v1::AddDiskResponse::OUTCOME_REPLACED:
      if (added.server_id().empty()) return path + ": replaces the previous metadata directory\n";
      return absl::StrCat(path,
                          ": replaces the previous disk; when 'ballast status --check' passes, run "
                          "'ballast disk remove ",
                          ShellWord(NameOfOwnDisk(command, added.path())),
                          "' to forget that one\n");
    case v1::AddDiskResponse::OUTCOME_RETURNED:
      return absl::StrCat(path, ": in use again, with its data\n");
    case v1::AddDiskResponse::OUTCOME_UNCHANGED:
      return absl::StrCat(path, ": already in use\n");
    default:
      return absl::StrCat(path, ": added\n");
  }
}

absl::StatusOr<v1::AddDiskResponse> CallAddDisk(Command& command, const std::string& directory) {
  if (command.endpoint != nullptr) {
    return absl::FailedPreconditionError(
        "run this on the machine that has the disk, as root or the user of ballastd");
  }
  std::error_code error;
  api::AddDiskRequest request;
  request.set_path(std::filesystem::absolute(directory, error).string());
  request.set_force(command.options.force);
  return command.Call<v1::AddDiskResponse>(request);
}

absl::Status RunDiskAdd(Command& command, const std::vector<std::string>& arguments) {
  ASSIGN_OR_RETURN(const std::vector<std::string> directories,
                   ExpandDisks(arguments, [](const std::string&) { return false; }));
  for (const std::string& directory : directories) {
    const size_t slash = directory.find('/');
    if (slash == 0 || slash == std::string::npos || directory[slash - 1] != ':') continue;
    return absl::InvalidArgumentError(
        absl::StrCat("run this on ", directory.substr(0, slash - 1), ", with the path alone"));
  }
  const auto before = command.Call<v1::Settings>(api::GetSettingsRequest());
  bool unnamed = false;
  bool grown = false;
  for (const std::string& directory : directories) {
    ASSIGN_OR_RETURN(const v1::AddDiskResponse added, CallAddDisk(command, directory));
    RETURN_IF_ERROR(PrintEither(command, added, AddedText(command, added)));
    unnamed |= !added.named();
    grown |= added.outcome() == v1::AddDiskResponse::OUTCOME_ADDED;
  }
  if (command.options.quiet || command.options.json) return absl::OkStatus();
  if (unnamed) {
    Note(
        "ballastd remembers added disks; also add them to its command line or config file, so that "
        "they are found if the other disks are lost");
  }
  const auto settings = command.Call<v1::Settings>(api::GetSettingsRequest());
  if (!grown || !settings.ok() || !before.ok()) return absl::OkStatus();
  if (const uint32_t copies = settings->default_replicas(); copies > before->default_replicas()) {
    Note(absl::StrCat("the store is now set to survive the loss of ",
                      Quantity(copies - 1, "disk", "disks"),
                      "; 'ballast protection --survive N' changes that"));
  } else if (copies == 1) {
    Note(
        "objects still have one copy; to survive the loss of a disk, run 'ballast protection "
        "--survive 1'");
  }
  return absl::OkStatus();
}

void AddDiskVerbs(Verbs& verbs) {
  verbs.Add("disk", "List, add, replace, drain and remove disks");
  const auto directories = std::make_shared<std::vector<std::string>>();
  verbs
      .Add("disk add", "Add disks, or replace failed ones, without a restart", directories,
           RunDiskAdd)
      .Positionals("DISK", directories.get(), "One directory per disk, created if it is missing")
      .Bool("--force", &verbs.options.force,
            "Add a directory that shares a device with another disk, or is on the root file system")
      .Environment("")
      .Footer(
          "Run it on the machine that has the disks, as root or as the user of ballastd. To "
          "replace a disk, mount an empty one at the same path first.\nExample: ballast disk add "
          "/srv/disk3");
  AddDiskStateVerbs(verbs);
}

// member list, add, promote, demote, remove and move.

using MemberChange = v1::ChangeMembersRequest;

struct MemberFlags {
  uint32_t group = 0;
  bool learner = false;
  std::string member;  // as typed
  uint32_t node = 0;
  std::string address;
};

absl::Status CallAndPrintMembers(Command& command, const admin::Message& request) {
  ASSIGN_OR_RETURN(const auto group, command.Call<v1::GetMembersResponse>(request));
  auto table = Table::Of({"id", "address", "role", "state"});
  for (const v1::GroupMember& member : group.members()) {
    const char* const role = member.voter() ? "voter" : "learner";
    const char* const state = member.caught_up() ? "ok" : "catching up";
    table.Row({absl::StrCat(member.node_id()), member.address(),
               member.node_id() == group.node_id() ? "leader" : role,
               member.responds() ? state : "unreachable"});
  }
  return PrintEither(command, group, table.ToString());
}

absl::Status RunMemberList(Command& command, const MemberFlags& flags) {
  api::ListMembersRequest request;
  request.set_group(flags.group);
  return CallAndPrintMembers(command, request);
}

absl::Status RunMemberChange(Command& command, MemberChange::Change change,
                             const MemberFlags& flags) {
  api::ChangeMemberRequest request;
  request.set_group(flags.group);
  request.set_change(change);
  request.set_node_id(flags.node);
  request.set_address(flags.address);
  request.set_learner(flags.learner);
  return CallAndPrintMembers(command, request);
}

absl::Status ParseMember(MemberFlags& flags, bool with_address) {
  const size_t equals = with_address ? flags.member.find('=') : flags.member.size();
  if (equals == std::string::npos) return Misuse("specify the member as NODE=HOST:PORT");
  ASSIGN_OR_RETURN(const uint64_t node, ParseCount("NODE", flags.member.substr(0, equals)));
  if (node == 0 || node > UINT32_MAX) return Misuse("NODE: node ids start at 1");
  flags.node = static_cast<uint32_t>(node);
  if (!with_address) return absl::OkStatus();
  flags.address = flags.member.substr(equals + 1);
  return CheckAddress("HOST:PORT", flags.address);
}

void AddMemberVerbs(Verbs& verbs) {
  const auto flags = std::make_shared<MemberFlags>();
  const auto with_group = [flags](FlagSet& verb) -> FlagSet& {
    return verb.Uint("--group", &flags->group, "Group of masters; 0 is the shard controllers")
        .Environment("");
  };
  const auto add_change = [&](const std::string& name, const std::string& help,
                              MemberChange::Change change) -> FlagSet& {
    const bool with_address =
        change == MemberChange::CHANGE_ADD_LEARNER || change == MemberChange::CHANGE_SET_ADDRESS;
    FlagSet& verb = verbs.Add(
        name, help,
        [flags, change](Command& command) { return RunMemberChange(command, change, *flags); },
        [flags, with_address](const Given&) { return ParseMember(*flags, with_address); });
    verb.Positional(with_address ? "NODE=HOST:PORT" : "NODE", &flags->member,
                    with_address ? "Node id and address" : "Node id");
    return with_group(verb).Footer(absl::StrCat(
        "Example: ballast ", name, with_address ? " 4=d.example:7500" : " 4", " --group 1"));
  };
  verbs.Add("member", "List and change the members of a group of the separate programs");
  with_group(verbs.Add("member list", "List the members with their roles and states", flags,
                       RunMemberList))
      .Footer("Example: ballast member list --group 1");
  add_change("member add", "Add a running spare, and make it a voter once it has caught up",
             MemberChange::CHANGE_ADD_LEARNER)
      .Bool("--learner", &flags->learner,
            "Leave it a learner, which receives the log and does not vote")
      .Environment("");
  add_change("member promote", "Make a learner a voter once it has caught up",
             MemberChange::CHANGE_PROMOTE);
  add_change("member demote", "Make a voter a learner", MemberChange::CHANGE_DEMOTE);
  add_change("member remove", "Remove a member, running or not", MemberChange::CHANGE_REMOVE);
  add_change("member move", "Change a member's address", MemberChange::CHANGE_SET_ADDRESS);
}

}  // namespace

void AddNodeVerbs(Verbs& verbs) {
  verbs.Add("machine", "List, add and remove the machines of a cluster of ballastd");
  const auto flags = std::make_shared<InviteFlags>();
  verbs
      .Add("machine add", "Print the command that adds a machine to the cluster", flags, RunInvite,
           [flags](const Given&) {
             return admin::InvitationLifetime(InviteRequestOf(*flags)).status();
           })
      .NoEnvironment()
      .String("--address", &flags->host,
              "Host name or IP address at which other machines reach this one; only for the first "
              "token (default: the address of the default route)")
      .Duration("--valid", &flags->valid, "Time until the token expires, at most 168h")
      .Footer(
          "On a store of one machine, this enables mutual TLS and opens the "
          "cluster ports to the network, without downtime.\nExample: ballast machine add");
  const auto all = std::make_shared<bool>(false);
  verbs.Add("machine list", "List the machines, their state and their votes", all, RunNodeList)
      .Bool("--all", all.get(), "Include removed machines")
      .Environment("")
      .Footer("Example: ballast machine list");
  const auto what = std::make_shared<std::string>();
  verbs
      .Add("machine remove", "Move a machine's data and votes to the others, and lock it out", what,
           RunNodeRemove)
      .Positional("MACHINE", what.get(), "Name or id, as shown by 'machine list'")
      .NoEnvironment()
      .Bool("--force", &verbs.options.force,
            "Do not wait for its data to move, even if some is lost")
      .Bool("--no-wait", &verbs.options.no_wait, "Return at once; the removal continues")
      .Footer(
          "The machine may be running or dead. This cannot be undone.\nExample: ballast machine "
          "remove storage2");
  AddMayStopVerb(verbs);
  AddDiskVerbs(verbs);
  AddMemberVerbs(verbs);
}

}  // namespace ballast::client
