// SPDX-License-Identifier: Apache-2.0
#include "client/admin/survivor_findings.h"

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "common/types/metadata_disks.h"

namespace ballast::client {
namespace {

v1::Finding IncompleteDiskFinding(const std::string& name,
                                  const v1::NodeStorageStatus::Disk& disk) {
  return MakeFinding(
      v1::Finding::CODE_DISK_INCOMPLETE,
      HoldsIncompleteCopy(disk) ? v1::Finding::SEVERITY_DEGRADED : v1::Finding::SEVERITY_WARNING,
      {v1::Finding::Subject::KIND_DISK, name, disk.server_id()},
      absl::StrCat(name, " lacks ", absl::StrJoin(disk.lacks(), " and ")),
      {disk.problem().empty() ? "it does not count until it is updated; if that lasts, free space "
                                "on it or see the node's log"
                              : "it has failed, and is updated when it returns"});
}

Findings FindIncompleteDisks(const ClusterStatus& status, const Machines& machines,
                             bool with_failed) {
  Findings findings;
  for (const MemberStatus& member : status.members) {
    if (!member.status.ok()) continue;
    for (const v1::NodeStorageStatus::Disk& disk : member.status->node_storage().disks()) {
      if (disk.lacks().empty() || (!with_failed && !disk.problem().empty())) continue;
      findings.push_back(IncompleteDiskFinding(machines.NameOfDisk(member.address, disk), disk));
    }
  }
  return findings;
}

}  // namespace

Findings AssessIncompleteDisks(const ClusterStatus& status, const Machines& machines) {
  return FindIncompleteDisks(status, machines, /*with_failed=*/false);
}

std::vector<std::string> DescribeIncompleteDisks(const ClusterStatus& status) {
  const Findings findings = FindIncompleteDisks(status, Machines(status), /*with_failed=*/true);
  std::vector<std::string> lines(findings.size());
  absl::c_transform(findings, lines.begin(), FindingLine);
  return lines;
}

bool IsIncompleteNode(const ClusterStatus& status, uint64_t process_id) {
  return absl::c_any_of(status.members, [process_id](const MemberStatus& member) {
    return member.status.ok() && member.status->process_id() == process_id &&
           member.status->node_storage().disks_size() > 0 &&
           absl::c_none_of(member.status->node_storage().disks(), HoldsCurrentMetadata);
  });
}

std::optional<v1::Finding> AssessBackupLocations(const ClusterStatus& status) {
  std::optional<v1::Finding> finding;
  for (const MemberStatus& member : status.members) {
    if (member.role != MemberRole::kVoter) continue;
    if (!member.status.ok()) return std::nullopt;
    const auto& reports = member.status->node_storage().reports();
    const auto report = absl::c_find_if(reports, [](const v1::NodeStorageStatus::Report& one) {
      return one.code() == v1::Finding::CODE_BACKUPS_ON_DATA_DISKS;
    });
    if (report == reports.end()) return std::nullopt;
    finding = MakeFinding(v1::Finding::CODE_BACKUPS_ON_DATA_DISKS, v1::Finding::SEVERITY_NOTICE, {},
                          report->text(), {report->remedy()});
  }
  return finding;
}

}  // namespace ballast::client
