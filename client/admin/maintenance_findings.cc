// SPDX-License-Identifier: Apache-2.0
#include "client/admin/maintenance_findings.h"

#include <set>
#include <string>

#include "absl/strings/str_cat.h"
#include "client/admin/machines.h"
#include "client/admin/member_status.h"
#include "common/base/printable.h"

namespace ballast::client {
namespace {

using v1::Finding;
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

}  // namespace ballast::client
