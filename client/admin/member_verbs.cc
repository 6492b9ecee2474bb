// SPDX-License-Identifier: Apache-2.0
// member list, add, promote, demote, remove and move.
#include <memory>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "client/admin/cluster_nodes.h"
#include "client/admin/verbs.h"
#include "client/cli/text_output.h"
#include "client/master/group_leader.h"
#include "common/base/status_macros.h"
#include "common/rpc/server_call.h"
#include "common/types/error.h"

namespace ballast::client {
namespace {

using MemberChange = v1::ChangeMembersRequest;

// A group without a leader, or a process that is starting, responds within seconds.
constexpr absl::Duration kMemberWait = absl::Seconds(10);
constexpr absl::Duration kSpareCallTimeout = absl::Seconds(2);

struct MemberFlags {
  uint32_t group = 0;
  bool learner = false;
  std::string member;  // as typed
  uint32_t node = 0;
  std::string address;
};

// Calls to the leader of one group, repeated while the errors are transient.
class MemberCalls {
 public:
  MemberCalls(Command& command, uint32_t group)
      : command_(command), group_(group), leader_(channels_, cluster_id()) {}

  absl::Status Change(MemberChange::Change change, const MemberFlags& flags) {
    MemberChange request;
    request.set_change(change);
    request.set_node_id(flags.node);
    request.set_address(flags.address);
    return AwaitOk(command_, command_.options.timeout, [&] {
      const absl::Status found = Members().status();
      return found.ok() ? leader_.Change(request) : found;
    });
  }

  // Whether the process at the address is the node that is to be added.
  absl::Status CheckSpare(const MemberFlags& flags) {
    return AwaitOk(
        command_, std::min(command_.options.timeout, kMemberWait), [&]() -> absl::Status {
          const auto spare = Ask<v1::GetMembersResponse>(flags.address, v1::GetMembersRequest());
          if (!spare.ok()) {
            return absl::Status(
                spare.status().code(),
                absl::StrCat("cannot add ", flags.address, ": ", spare.status().message()));
          }
          if (spare->node_id() != flags.node || spare->group_id() != group_) {
            return InvalidArgument(
                absl::StrCat(flags.address, " is node ", spare->node_id(), " of ",
                             spare->group_id() == 0 ? std::string("the shard controllers")
                                                    : absl::StrCat("group ", spare->group_id())));
          }
          return CheckShardCount(flags.address);
        });
  }

  absl::Status Print() {
    v1::GetMembersResponse group;
    RETURN_IF_ERROR(AwaitOk(command_, std::min(command_.options.timeout, kMemberWait), [&] {
      const auto members = Members();
      if (members.ok()) group = *members;
      return members.status();
    }));
    Table table(std::vector(4, Table::Align::kLeft));
    table.Row({"id", "address", "role", "state"});
    for (const v1::GroupMember& member : group.members()) {
      const char* const role = member.voter() ? "voter" : "learner";
      const char* const state = member.caught_up() ? "ok" : "catching up";
      table.Row({absl::StrCat(member.node_id()), member.address(),
                 member.node_id() == group.node_id() ? "leader" : role,
                 member.responds() ? state : "unreachable"});
    }
    return PrintEither(command_, group, table.ToString());
  }

 private:
  const std::string& cluster_id() const { return command_.client->cluster().cluster_id(); }

  template <typename Response, typename Request>
  absl::StatusOr<Response> Ask(const std::string& address, const Request& request) {
    return CallServer<Response>(*channels_.Get(address), cluster_id(), request, kSpareCallTimeout);
  }

  // A controller with another count would compute other configurations from the same log.
  absl::Status CheckShardCount(const std::string& address) {
    if (group_ != 0) return absl::OkStatus();
    ASSIGN_OR_RETURN(const auto spare,
                     Ask<v1::GetClusterResponse>(address, v1::GetClusterRequest()));
    const uint32_t shards = command_.client->cluster().shard_count();
    if (spare.shard_count() == shards) return absl::OkStatus();
    return InvalidArgument(absl::StrCat(address, " must be formatted with --shards ", shards));
  }

  absl::StatusOr<v1::GetMembersResponse> Members() {
    ASSIGN_OR_RETURN(const auto cluster, command_.client->controller().Query(v1::QueryRequest()));
    std::vector<std::string> addresses;
    if (group_ == 0) {
      addresses = command_.options.cluster;
      addresses.insert(addresses.end(), cluster.controllers().begin(), cluster.controllers().end());
    } else {
      addresses = GroupAddresses(cluster.configuration(), group_);
    }
    if (addresses.empty()) return absl::NotFoundError(absl::StrCat("there is no group ", group_));
    return leader_.Members(addresses);
  }

  Command& command_;
  const uint32_t group_;
  ChannelPool channels_;
  GroupLeader leader_;
};

absl::Status RunMemberChange(Command& command, MemberChange::Change change,
                             const MemberFlags& flags) {
  MemberCalls calls(command, flags.group);
  const bool adds = change == MemberChange::CHANGE_ADD_LEARNER;
  if (adds) RETURN_IF_ERROR(calls.CheckSpare(flags));
  RETURN_IF_ERROR(calls.Change(change, flags));
  if (adds && !flags.learner) RETURN_IF_ERROR(calls.Change(MemberChange::CHANGE_PROMOTE, flags));
  return calls.Print();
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

}  // namespace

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
        [flags, with_address](const std::set<std::string>&) {
          return ParseMember(*flags, with_address);
        });
    verb.Positional(with_address ? "NODE=HOST:PORT" : "NODE", &flags->member,
                    with_address ? "Node id and address" : "Node id");
    return with_group(verb).Footer(absl::StrCat(
        "Example: ballast ", name, with_address ? " 4=d.example:7500" : " 4", " --group 1"));
  };
  verbs.Add("member", "List and change the members of a group of the separate programs");
  with_group(
      verbs.Add("member list", "List the members with their roles and states",
                [flags](Command& command) { return MemberCalls(command, flags->group).Print(); }))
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

}  // namespace ballast::client
