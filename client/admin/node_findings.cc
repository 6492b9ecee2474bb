// SPDX-License-Identifier: Apache-2.0
#include "client/admin/node_findings.h"

#include <algorithm>
#include <cstdlib>
#include <map>
#include <vector>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "client/admin/cluster_nodes.h"
#include "client/admin/disk_states.h"
#include "client/admin/member_status.h"
#include "client/admin/survivor_findings.h"
#include "common/types/server_place.h"

namespace ballast::client {
namespace {

using v1::Finding;

// Far more than the time in which all members are asked.
constexpr int64_t kClockSkewMsMax = 60'000;

// Adds the machines that could fill the missing votes of `group` to `idle`. Returns its voters.
template <typename Member>
size_t CountVoters(const ClusterStatus& status, const Machines& machines,
                   absl::Span<const Member> group, size_t wanted, std::set<const v1::Node*>& idle) {
  std::set<const v1::Node*> voting;
  size_t voters = 0;
  for (const Member& member : group) {
    if (member.role != MemberRole::kVoter) continue;
    ++voters;
    voting.insert(machines.NodeOfMember(member.address));
  }
  for (const v1::Node& node : status.nodes) {
    if (voters < wanted && IsStaying(node) && !voting.contains(&node)) idle.insert(&node);
  }
  return voters;
}

void AssessVotes(const ClusterStatus& status, const Machines& machines, Findings& findings) {
  const auto staying = static_cast<size_t>(absl::c_count_if(status.nodes, IsStaying));
  const size_t wanted = VotersFor(staying);
  std::set<const v1::Node*> idle;
  size_t voters =
      CountVoters(status, machines, absl::MakeConstSpan(status.controllers), wanted, idle);
  std::vector<absl::Span<const MemberStatus>> groups = ByGroup(status.members);
  std::erase_if(groups, [&](absl::Span<const MemberStatus> group) {
    return group.front().group != kNodeGroup &&
           machines.NodeOfMember(group.front().address) == nullptr;
  });
  for (const absl::Span<const MemberStatus> group : groups) {
    // Of several groups, each has its own machines, and the others are not expected to vote in it.
    std::set<const v1::Node*> others;
    const size_t own =
        CountVoters(status, machines, group, wanted, groups.size() > 1 ? others : idle);
    if (groups.size() == 1) voters = std::min(voters, own);
    if (groups.size() == 1 || own >= wanted) continue;
    const std::string name = absl::StrCat("group ", group.front().group);
    findings.push_back(MakeFinding(Finding::CODE_TOO_FEW_VOTERS, Finding::SEVERITY_DEGRADED,
                                   {Finding::Subject::KIND_GROUP, name},
                                   absl::StrCat(name, " has ", own, " of ", wanted, " voters"),
                                   {"if that lasts, start or add a spare machine"}));
  }
  for (const v1::Node* const node : idle) {
    findings.push_back(MakeFinding(
        Finding::CODE_TOO_FEW_VOTERS, Finding::SEVERITY_DEGRADED,
        {Finding::Subject::KIND_MACHINE, node->name(), "", node->address()},
        absl::StrCat("machine ", node->name(), " does not vote yet, so the cluster has ", voters,
                     " of ", wanted, " voters"),
        {status.locked_out_nodes.contains(node->node_id())
             ? "after the restore, it has to join again"
             : "that is normal for some seconds after a join; if it lasts, check that the other "
               "machines can reach its ports"}));
  }
}

// Whether `node` is known to be outside of `group`, or not to have caught up with it.
template <typename Member>
bool LacksCopy(const Machines& machines, absl::Span<const Member> group, const v1::Node& node) {
  return LeaderOf(group) != nullptr && absl::c_none_of(group, [&](const Member& member) {
           return machines.NodeOfMember(member.address) == &node &&
                  member.role != MemberRole::kSpare &&
                  (!member.status.ok() || FollowsItsGroup(group, member));
         });
}

// Of two machines only one votes, so the count of voters does not show that the other has joined.
void AssessSecondMachine(const ClusterStatus& status, const Machines& machines,
                         const std::set<const v1::Node*>& down, Findings& findings) {
  if (absl::c_count_if(status.nodes, IsStaying) != 2) return;
  for (const v1::Node& node : status.nodes) {
    if (!IsStaying(node) || down.contains(&node)) continue;
    bool lacks = LacksCopy(machines, absl::MakeConstSpan(status.controllers), node);
    for (const absl::Span<const MemberStatus> group : ByGroup(status.members)) {
      lacks |= group.front().group == kNodeGroup && LacksCopy(machines, group, node);
    }
    if (!lacks) continue;
    findings.push_back(MakeFinding(
        Finding::CODE_METADATA_LACKS_COPIES, Finding::SEVERITY_DEGRADED,
        {Finding::Subject::KIND_MACHINE, node.name(), "", node.address()},
        absl::StrCat("machine ", node.name(), " has no current copy of the metadata yet"),
        {status.locked_out_nodes.contains(node.node_id())
             ? "after the restore, it has to join again"
             : "that is normal after a join or a start; if it lasts, check that the other machine "
               "can reach its ports"}));
  }
}

template <typename Member>
void AssessTroubles(const Machines& machines, const std::vector<Member>& members,
                    absl::string_view program, std::set<std::string>& named, Findings& findings) {
  for (const Member& member : members) {
    if (!member.status.ok() || member.status->trouble().empty()) continue;
    const Subject subject = SubjectOfMember(machines, program, member.address);
    if (member.role == MemberRole::kSpare || !named.insert(subject.name).second) continue;
    findings.push_back(MakeFinding(
        Finding::CODE_VOTER_IMPAIRED,
        member.role == MemberRole::kVoter ? Finding::SEVERITY_DEGRADED : Finding::SEVERITY_WARNING,
        subject, absl::StrCat(Describe(subject), " reports: ", member.status->trouble()),
        {"check its disks and its log"}));
  }
}

const v1::Node* NodeAt(const ClusterStatus& status, const Machines& machines,
                       const std::string& address) {
  if (const v1::Node* const node = machines.NodeOfMember(address)) return node;
  for (const v1::RegisteredServer& server : status.registry.servers()) {
    const v1::Node* const node = machines.NodeOfServer(server.server_id());
    if (node != nullptr && server.address() == address) return node;
  }
  // Without a leader there is no registry.
  for (const v1::Node& node : status.nodes) {
    if (!status.controller.ok() && IsStaying(node) && OnSameHost(node.address(), address))
      return &node;
  }
  return nullptr;
}

void AssessPorts(const ClusterStatus& status, const Machines& machines,
                 const std::set<const v1::Node*>& down, Findings& findings) {
  std::map<std::string, std::set<std::string>> callers_by_address;
  for (const MemberStatus& member : status.members) {
    if (!member.status.ok()) continue;
    for (const std::string& address : member.status->node_storage().unreachable()) {
      callers_by_address[address].insert(SubjectOfMember(machines, "master", member.address).name);
    }
  }
  // Nothing listens on the port of a disk that its own machine reports as failed.
  for (const DiskState& disk : DiskStates(status)) {
    if (!disk.lost() || disk.problem == kServerIsSilent) continue;
    for (const v1::RegisteredServer& server : status.registry.servers()) {
      if (server.server_id() == disk.server_id && disk.kind != DiskState::Kind::kReplaced)
        callers_by_address.erase(server.address());
    }
  }
  for (const auto& [address, callers] : callers_by_address) {
    const v1::Node* const node = NodeAt(status, machines, address);
    if (node != nullptr && (down.contains(node) || !IsStaying(*node))) continue;
    // Until their next test, the others still report the ports of a node that has been removed.
    const auto was_there = [host = HostOfAddress(address)](const v1::Node& one) {
      return one.state() == v1::NODE_STATE_REMOVED && HostOfAddress(one.address()) == host;
    };
    if (node == nullptr && absl::c_any_of(status.nodes, was_there)) continue;
    const std::string name = node != nullptr ? node->name() : std::string(HostOfAddress(address));
    findings.push_back(MakeFinding(
        Finding::CODE_PORT_UNREACHABLE, Finding::SEVERITY_DEGRADED,
        {Finding::Subject::KIND_MACHINE, name, "", address},
        absl::StrCat("port ", address.substr(address.rfind(':') + 1), " of machine ", name, " (",
                     address, ") cannot be reached from ", absl::StrJoin(callers, ", ")),
        {"check the firewall and the machine's --cluster-address"}));
  }
}

// The reference is the clock that most others agree with; of equals, a leader's.
void AssessClocks(const ClusterStatus& status, const Machines& machines, Findings& findings) {
  std::vector<const MemberStatus*> members;
  for (const MemberStatus& member : status.members) {
    if (member.status.ok() && member.status->unix_ms() != 0) members.push_back(&member);
  }
  if (members.empty()) return;
  const auto ahead_ms = [](const MemberStatus* a, const MemberStatus* b) {
    return static_cast<int64_t>(a->status->unix_ms() - b->status->unix_ms());
  };
  const auto agree = [&](const MemberStatus* a, const MemberStatus* b) {
    return ahead_ms(a, b) >= -kClockSkewMsMax && ahead_ms(a, b) <= kClockSkewMsMax;
  };
  const auto support = [&](const MemberStatus* member) {
    return std::pair(
        absl::c_count_if(members, [&](const MemberStatus* other) { return agree(member, other); }),
        member->status->is_leader());
  };
  const MemberStatus* const reference = *absl::c_max_element(
      members,
      [&](const MemberStatus* a, const MemberStatus* b) { return support(a) < support(b); });
  for (const MemberStatus* const member : members) {
    if (agree(member, reference)) continue;
    const int64_t skew_ms = ahead_ms(member, reference);
    const Subject subject = SubjectOfMember(machines, "master", member->address);
    const auto minutes = static_cast<uint64_t>(std::abs(skew_ms / 1000) + 30) / 60;
    findings.push_back(
        MakeFinding(Finding::CODE_CLOCK_SKEW, Finding::SEVERITY_WARNING, subject,
                    absl::StrCat("the clock of ", Describe(subject), " is ",
                                 Quantity(minutes, "minute", "minutes"),
                                 skew_ms > 0 ? " ahead of" : " behind", " that of ",
                                 Describe(SubjectOfMember(machines, "master", reference->address))),
                    {"synchronize the clocks, for example with NTP"}));
  }
}

void AssessReports(const ClusterStatus& status, const Machines& machines, Findings& findings) {
  const bool alone = status.nodes.empty() && status.members.size() == 1;
  for (const MemberStatus& member : status.members) {
    if (!member.status.ok()) continue;
    const v1::NodeStorageStatus& node = member.status->node_storage();
    const Subject subject = alone ? Subject() : SubjectOfMember(machines, "master", member.address);
    if (!node.backup_problem().empty()) {
      findings.push_back(MakeFinding(
          Finding::CODE_BACKUP_FAILED, Finding::SEVERITY_WARNING, subject,
          absl::StrCat("the automatic backup of the metadata failed",
                       alone ? "" : " on " + Describe(subject), " (", node.backup_problem(), ")"),
          {"correct the cause, and it is tried again"}));
    }
    for (const v1::NodeStorageStatus::Report& report : node.reports()) {
      if (report.code() == Finding::CODE_BACKUPS_ON_DATA_DISKS)
        continue;  // concerns the whole store
      findings.push_back(MakeFinding(
          static_cast<Finding::Code>(report.code()),
          static_cast<Finding::Severity>(report.severity()), subject,
          absl::StrCat(status.members.size() == 1 ? "" : Describe(subject) + ": ", report.text()),
          {report.remedy(), report.command()}));
    }
  }
}

}  // namespace

Subject SubjectOfMember(const Machines& machines, absl::string_view program,
                        const std::string& address) {
  if (const v1::Node* const node = machines.NodeOfMember(address)) {
    return {Finding::Subject::KIND_MACHINE, node->name(), "", address};
  }
  return {Finding::Subject::KIND_MEMBER, absl::StrCat(program, " ", address), "", address};
}

std::string Describe(const Subject& subject) {
  return subject.kind == Finding::Subject::KIND_MACHINE ? "machine " + subject.name : subject.name;
}

Findings AssessNodes(const ClusterStatus& status, const Machines& machines,
                     const std::set<const v1::Node*>& down) {
  Findings findings;
  AssessPorts(status, machines, down, findings);
  AssessVotes(status, machines, findings);
  AssessSecondMachine(status, machines, down, findings);
  std::set<std::string> troubled;
  AssessTroubles(machines, status.members, "master", troubled, findings);
  AssessTroubles(machines, status.controllers, "shardctl", troubled, findings);
  AssessClocks(status, machines, findings);
  AssessReports(status, machines, findings);
  const Findings incomplete = AssessIncompleteDisks(status, machines);
  findings.insert(findings.end(), incomplete.begin(), incomplete.end());
  return findings;
}

}  // namespace ballast::client
