// SPDX-License-Identifier: Apache-2.0
#include "client/health/machine_findings.h"

#include <algorithm>
#include <cstdlib>
#include <functional>
#include <limits>
#include <map>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "client/admin/member_status.h"
#include "client/health/cluster_nodes.h"
#include "client/health/store_findings.h"
#include "common/base/ip_network.h"
#include "common/base/printable.h"
#include "common/types/cluster/nodes.h"
#include "common/types/cluster/server_place.h"

namespace ballast::client {
namespace {

constexpr size_t kNeverFatal = std::numeric_limits<size_t>::max();

// Where the voters and learners of all groups are.
struct VoterPlaces {
  bool known = true;
  bool incomplete = false;     // a voter has no disk with everything that a survivor needs
  size_t fatal = kNeverFatal;  // the fewest zones whose loss costs some group its majority
  std::set<std::string> zones;
  bool every_group_has_learner = true;  // that is up to date, in a zone without its voters

  template <typename Member>
  void Add(const ClusterStatus& status, const Machines& machines, absl::Span<const Member> group) {
    std::map<std::string, size_t> working;  // voters by zone
    std::set<std::string> learners;
    size_t voters = 0;
    for (const Member& member : group) {
      const std::optional<std::string> zone = machines.ZoneOfMember(member.address);
      known &= zone.has_value() || member.role != MemberRole::kVoter;
      const bool lacks =
          member.status.ok() && IsIncompleteNode(status, member.status->process_id());
      const bool works = zone.has_value() && FollowsItsGroup(group, member) && !lacks;
      if (member.role == MemberRole::kVoter) {
        ++voters;
        incomplete |= lacks;
        zones.insert(zone.value_or(""));
        working[zone.value_or("")] += works ? 1 : 0;
      } else if (member.role == MemberRole::kLearner && works) {
        learners.insert(*zone);
      }
    }
    std::multiset<size_t, std::greater<>> largest_first;
    size_t left = 0;
    for (const auto& [zone, count] : working) {
      largest_first.insert(count);
      left += count;
      learners.erase(zone);
    }
    size_t lost = 0;
    for (auto it = largest_first.begin(); left > voters / 2; ++it, ++lost) left -= *it;
    fatal = std::min(fatal, lost);
    every_group_has_learner &= !learners.empty();
  }
};

// The fewest zones that hold all copies of some chunk. None if a leader has not counted.
std::optional<size_t> CountObjects(const GroupCopies& copies, MachineLosses& result) {
  size_t fatal = kNeverFatal;
  for (const auto& [group, counts] : copies) {
    if (!counts.ok()) return std::nullopt;
    const auto& by_zones = counts->objects_by_zones();
    for (int zones = 0; zones < by_zones.size(); ++zones) {
      if (by_zones[zones] > 0) fatal = std::min(fatal, static_cast<size_t>(zones));
    }
    result.objects_in_one_zone += by_zones.size() > 1 ? by_zones[1] : 0;
  }
  return fatal;
}

}  // namespace

MachineLosses AssessMachineLosses(const ClusterStatus& status, const Machines& machines,
                                  const std::vector<DiskState>& disks, const GroupCopies& copies,
                                  const NewObjects& new_objects) {
  MachineLosses result;
  if (machines.zones().size() < 2) return result;
  std::map<std::string, size_t> writable;  // disks by zone
  size_t all_writable = 0;
  for (const DiskState& disk : disks) {
    if (disk.kind != DiskState::Kind::kWritable) continue;
    ++writable[disk.zone];
    ++all_writable;
  }
  result.has_room_to_spread = writable.size() > 1;
  std::optional<size_t> data = CountObjects(copies, result);
  VoterPlaces voters;
  for (const absl::Span<const MemberStatus> group : ByGroup(status.members)) {
    voters.Add(status, machines, group);
  }
  voters.Add(status, machines, absl::MakeConstSpan(status.controllers));
  if (!data.has_value() || !voters.known) return result;

  const v1::Settings& settings = status.registry.settings();
  if (new_objects.fatal.has_value()) data = std::min(*data, new_objects.fatal->zones);
  if (new_objects.copies > 1 && new_objects.zones == 1 && result.has_room_to_spread) {
    result.findings.push_back(
        MakeFinding(v1::Finding::CODE_NEW_OBJECTS_LACK_COPIES, v1::Finding::SEVERITY_DEGRADED, {},
                    absl::StrCat("writes have just failed on all but one ", machines.noun()),
                    {"if that lasts, check the network"}));
  }
  const size_t fatal = std::min(*data, voters.fatal);
  result.losses = std::max<size_t>(fatal, 1) - 1;
  std::set<std::string> dispensable;
  if (fatal > 1) {
    dispensable = machines.zones();
    result.headline = absl::StrCat("survives the loss of any ", fatal - 1, " ", machines.noun(),
                                   fatal > 2 ? "s" : "");
  } else if (machines.zones().size() == 2 && *data > 1 && voters.zones.size() == 1 &&
             !voters.incomplete && machines.zones().contains(*voters.zones.begin())) {
    dispensable = machines.zones();
    dispensable.erase(*voters.zones.begin());
    const std::string first = machines.Describe(*voters.zones.begin());
    const std::string second = machines.Describe(*dispensable.begin());
    result.headline = absl::StrCat("survives the loss of ", second, ", but not of ", first);
    const bool writes_go_on = writable[*voters.zones.begin()] >= settings.min_replicas();
    result.two_machines = absl::StrCat(
        "without ", second, writes_go_on ? ", nothing stops" : ", reads continue", "; without ",
        first, ", the store stops until it returns",
        voters.every_group_has_learner && !status.nodes.empty()
            ? absl::StrCat(", or until you run 'ballastd --recover ", status.cluster_id,
                           " DISK...' on ", second, ", which can lose the last writes")
            : "");
  } else {
    result.headline = absl::StrCat("does not survive the loss of a ", machines.noun());
  }
  for (const std::string& zone : dispensable) {
    const size_t left = all_writable - writable[zone];
    if (left > 0 && left < settings.min_replicas() && all_writable >= settings.min_replicas()) {
      result.findings.push_back(
          MakeFinding(v1::Finding::CODE_WRITES_NEED_MACHINE, v1::Finding::SEVERITY_WARNING,
                      {v1::Finding::Subject::KIND_MACHINE, zone},
                      absl::StrCat("writes would fail without ", machines.Describe(zone)),
                      {"add disks elsewhere"}));
    }
  }
  return result;
}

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
  return FindIf(status.nodes, [&](const v1::Node& node) {
    return !status.controller.ok() && IsStaying(node) && OnSameHost(node.address(), address);
  });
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
        absl::StrCat("port ", PortOfAddress(address), " of machine ", name, " (", address,
                     ") cannot be reached from ", absl::StrJoin(callers, ", ")),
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
  findings.append_range(AssessIncompleteDisks(status, machines));
  return findings;
}

namespace {

using Groups = std::vector<MaintenanceClient::OfGroup>;

void AssessRepair(const Groups& groups, bool all_readable, Findings& findings) {
  bool limited = false;
  bool quarantined = false;
  std::set<std::string> blocked;
  for (const MaintenanceClient::OfGroup& group : groups) {
    const v1::RepairState& repair = group.maintenance.repair();
    limited |= repair.only_last_copies();
    quarantined |= !repair.quarantined().empty();
    blocked.insert(repair.blocked().begin(), repair.blocked().end());
    for (const std::string& text : group.maintenance.stuck()) {
      findings.push_back(MakeFinding(Finding::CODE_QUEUE_STUCK, Finding::SEVERITY_WARNING, {}, text,
                                     {"correct the cause, and they are tried again"}));
    }
  }
  if (limited) {
    findings.push_back(
        MakeFinding(Finding::CODE_REPAIR_LIMITED, Finding::SEVERITY_NOTICE, {},
                    "many disks stopped responding at once, so only last copies are repaired",
                    {"if they will not return, run", "ballast repair all"}));
  }
  for (const std::string& why : blocked) {
    findings.push_back(MakeFinding(Finding::CODE_REPAIR_BLOCKED, Finding::SEVERITY_NOTICE, {},
                                   "repair is waiting: " + why,
                                   {"to list what is affected", "ballast fsck"}));
  }
  if (quarantined) {
    findings.push_back(MakeFinding(
        Finding::CODE_DATA_QUARANTINED, Finding::SEVERITY_WARNING, {},
        "the disks hold data that is not in the restored metadata, and it is kept",
        all_readable
            ? Remedy{"if there is no newer backup to restore, delete it",
                     "ballast fsck --purge all", true}
            : Remedy{"keep it until every object is readable, because it may be their only copy"}));
  }
}

// `stays`: its machine is not being removed.
void AssessDisk(const DiskState& disk, bool stays, const Groups& groups, bool all_groups,
                Findings& findings) {
  const Subject subject{Finding::Subject::KIND_DISK, disk.name, disk.server_id};
  size_t drained = 0;
  std::string drain_blocked;
  std::string rebalance_blocked;
  for (const MaintenanceClient::OfGroup& group : groups) {
    for (const v1::DrainState& drain : group.maintenance.drains()) {
      if (drain.server_id() != disk.server_id) continue;
      drained += drain.done() ? 1 : 0;
      if (drain_blocked.empty()) drain_blocked = drain.blocked();
    }
    for (const v1::RebalanceState::Blocked& blocked : group.maintenance.rebalance().blocked()) {
      if (blocked.server_id() == disk.server_id) rebalance_blocked = blocked.why();
    }
  }
  if (all_groups && drained > 0 && drained == groups.size()) {
    findings.push_back(MakeFinding(Finding::CODE_DISK_DRAINED, Finding::SEVERITY_NOTICE, subject,
                                   disk.name + " is drained",
                                   {"'ballast disk undrain' returns it to service; to remove it",
                                    "ballast disk remove " + ShellWord(disk.name)}));
  } else if (!drain_blocked.empty()) {
    findings.push_back(MakeFinding(
        Finding::CODE_DRAIN_BLOCKED, Finding::SEVERITY_NOTICE, subject,
        absl::StrCat(disk.name, " cannot finish draining: ", drain_blocked),
        stays ? Remedy{"to return it to service", "ballast disk undrain " + ShellWord(disk.name)}
              : Remedy{}));
  }
  if (!rebalance_blocked.empty()) {
    findings.push_back(MakeFinding(Finding::CODE_REBALANCE_BLOCKED, Finding::SEVERITY_NOTICE,
                                   subject,
                                   absl::StrCat("rebalancing cannot move enough data off ",
                                                disk.name, ": ", rebalance_blocked),
                                   {"add a disk if it fills up"}));
  }
}

}  // namespace

Findings AssessMaintenance(const ClusterStatus& status, const std::vector<DiskState>& disks,
                           const Groups& groups, bool all_readable) {
  Findings findings;
  AssessRepair(groups, all_readable, findings);
  const bool all_groups = groups.size() == ByGroup(status.members).size();
  const Machines machines(status);
  for (const DiskState& disk : disks) {
    const v1::Node* const node = machines.NodeOfServer(disk.server_id);
    const bool stays = node == nullptr || IsStaying(*node);
    if (!disk.lost()) AssessDisk(disk, stays, groups, all_groups, findings);
  }
  return findings;
}

namespace {

// A data disk has no server id either while its chunk server is not running.
bool IsMetadataDirectory(const v1::Registry& registry, const v1::NodeStorageStatus::Disk& disk) {
  return disk.server_id().empty() &&
         absl::c_none_of(registry.servers(), [&](const v1::RegisteredServer& server) {
           return server.name() == disk.path() && server.state() != v1::SERVER_STATE_REMOVED;
         });
}

}  // namespace

Findings AssessMetadataDirectories(const ClusterStatus& status, const Machines& machines,
                                   bool metadata_limits) {
  Findings findings;
  std::vector<std::string> limiting;
  for (const MemberStatus& member : status.members) {
    if (!member.status.ok()) continue;
    const v1::NodeStorageStatus& node = member.status->node_storage();
    const bool on_data_disk = absl::c_any_of(node.disks(), [](const auto& disk) {
      return !disk.server_id().empty() && HoldsCurrentMetadata(disk);
    });
    const bool too_few =
        member.role == MemberRole::kVoter && !on_data_disk &&
        node.metadata_copies_wanted() < status.registry.settings().default_replicas();
    for (const v1::NodeStorageStatus::Disk& disk : node.disks()) {
      if (!disk.problem().empty() || !IsMetadataDirectory(status.registry, disk)) continue;
      const std::string name = machines.NameOfDisk(member.address, disk);
      if (too_few) limiting.push_back(name);
      if (on_data_disk && disk.metadata() == v1::NodeStorageStatus::Disk::METADATA_NONE) {
        findings.push_back(MakeFinding(Finding::CODE_METADATA_SYNCING, Finding::SEVERITY_NOTICE,
                                       {Finding::Subject::KIND_DISK, name},
                                       name + " has no copy of the metadata yet",
                                       {"if that lasts, free space on it"}));
      }
    }
  }
  if (metadata_limits && !limiting.empty()) {
    findings.push_back(MakeFinding(
        Finding::CODE_FEW_METADATA_DIRECTORIES, Finding::SEVERITY_WARNING, {},
        absl::StrCat("the metadata is only on ", absl::StrJoin(limiting, ", "),
                     ", so the store survives fewer lost disks than its objects do"),
        {"restart ballastd with another directory in --metadata, or with --metadata none"}));
  }
  return findings;
}

std::string DiskAwaitingMetadata(const MemberStatus& member, const std::vector<DiskState>& disks,
                                 const Machines& machines) {
  std::string awaiting;
  for (const v1::NodeStorageStatus::Disk& disk : member.status->node_storage().disks()) {
    if (HoldsCurrentMetadata(disk) || HoldsIncompleteCopy(disk) || !disk.problem().empty()) {
      continue;  // the last two have findings of their own
    }
    if (disk.metadata() == v1::NodeStorageStatus::Disk::METADATA_SYNCING) {
      return machines.NameOfDisk(member.address, disk);
    }
    const bool takes_none = absl::c_any_of(disks, [&](const DiskState& state) {
      return state.server_id == disk.server_id() &&
             (state.kind == DiskState::Kind::kFull || state.kind == DiskState::Kind::kDraining);
    });
    if (!takes_none && awaiting.empty()) awaiting = machines.NameOfDisk(member.address, disk);
  }
  return awaiting;
}

}  // namespace ballast::client
