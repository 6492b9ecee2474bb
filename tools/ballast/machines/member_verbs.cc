// SPDX-License-Identifier: Apache-2.0
// member list, add, promote, demote, remove and move.
#include <memory>
#include <string>
#include <vector>

#include <set>
#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "common/base/status_macros.h"
#include "common/cli/command_line.h"
#include "protos/admin_machines.pb.h"
#include "protos/membership_service.pb.h"
#include "tools/ballast/command.h"
#include "tools/ballast/machines/verbs.h"
#include "tools/ballast/output/text_output.h"
#include "tools/ballast/verbs.h"

namespace ballast::client {
namespace {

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
  Table table(std::vector(4, Table::Align::kLeft));
  table.Row({"id", "address", "role", "state"});
  for (const v1::GroupMember& member : group.members()) {
    const char* const role = member.voter() ? "voter" : "learner";
    const char* const state = member.caught_up() ? "ok" : "catching up";
    table.Row({absl::StrCat(member.node_id()), member.address(),
               member.node_id() == group.node_id() ? "leader" : role,
               member.responds() ? state : "unreachable"});
  }
  return PrintEither(command, group, table.ToString());
}

absl::Status RunMemberList(Command& command, uint32_t group) {
  api::ListMembersRequest request;
  request.set_group(group);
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
  with_group(verbs.Add("member list", "List the members with their roles and states",
                       [flags](Command& command) { return RunMemberList(command, flags->group); }))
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
