// SPDX-License-Identifier: Apache-2.0
#include "client/health/store_findings.h"

#include <ranges>
#include <set>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "client/health/capacity.h"
#include "client/health/new_objects.h"
#include "common/base/printable.h"
#include "common/types/chunks/erasure_profile.h"
#include "common/types/cluster/nodes.h"
#include "common/types/feature_level.h"

namespace ballast::client {

using v1::Finding;

namespace {

constexpr FeatureLevel kClosedByDefaultLevel = 14;

Remedy RemedyForOneCopy(const v1::Settings& settings, const std::vector<DiskState>& disks) {
  std::set<uint64_t> devices;
  for (const DiskState& disk : disks) {
    if (disk.kind == DiskState::Kind::kWritable) devices.insert(disk.device_id);
  }
  std::string flag = "--survive 1";
  // That flag would replace a profile, which may have more parity.
  if (!settings.protections().empty() && settings.protections(0).mode() == v1::ERASURE_MODE_FIXED) {
    const ErasureProfile profile = ErasureProfile::Of(settings.protections(0));
    if (profile.fragments() <= disks.size()) flag = "--erasure " + profile.ToString();
  }
  return {devices.size() > 1 ? "run" : "use at least two disks, and then run",
          "ballast protection " + flag};
}

}  // namespace

std::optional<Finding> AssessSecurity(const ClusterStatus& status) {
  const bool unfinished = status.security_mode == v1::SECURITY_MODE_ENROLLING ||
                          status.security_mode == v1::SECURITY_MODE_ENCRYPTING;
  if (!unfinished && !status.accepts_anyone) return std::nullopt;
  const std::string text =
      unfinished
          ? absl::StrCat(
                "the conversion to a secured cluster is unfinished",
                status.accepts_anyone ? ", and anyone who reaches its ports has full access" : "")
          : "the cluster is not secured: anyone who reaches its ports can read and delete "
            "everything";
  // A rolling upgrade waits for `status --check` after each server, and securing comes after it.
  const auto is_upgraded = [](const auto& member) {
    return member.status.ok() && member.status->feature_level() >= kClosedByDefaultLevel;
  };
  const bool fails_check = status.accepts_anyone &&
                           absl::c_all_of(status.controllers, is_upgraded) &&
                           absl::c_all_of(status.members, is_upgraded);
  return MakeFinding(Finding::CODE_NOT_SECURED,
                     fails_check ? Finding::SEVERITY_CRITICAL : Finding::SEVERITY_WARNING, {}, text,
                     {unfinished ? "to finish it, run" : "run", "ballast secure"});
}

Finding AssessLostControllers(const ClusterStatus& status, bool machines_are_silent) {
  const Subject subject{Finding::Subject::KIND_GROUP, "shard controllers"};
  int lead = 0;  // of the voters that respond over those that do not
  for (const ControllerStatus& controller : status.controllers) {
    if (controller.role == MemberRole::kVoter) lead += controller.status.ok() ? 1 : -1;
  }
  if (!machines_are_silent || lead > 0) {
    return MakeFinding(Finding::CODE_NO_LEADER, Finding::SEVERITY_CRITICAL, subject,
                       "the shard controllers have no leader, so disks and settings cannot change",
                       {"start or reconnect a majority of their machines"});
  }
  return MakeFinding(
      Finding::CODE_NO_LEADER, Finding::SEVERITY_CRITICAL, subject,
      "the voting machines have no majority, so settings cannot change and objects may be "
      "unavailable",
      {absl::StrCat(
          "start or reconnect them; if they are permanently lost, stop a remaining machine "
          "and run 'ballastd --recover ",
          status.cluster_id, " DISK...' on it, which can lose the last writes")});
}

Finding AssessLackOfRedundancy(const v1::Settings& settings, const std::vector<DiskState>& disks,
                               const Redundancy& found) {
  const auto notice = [](absl::string_view text, const Remedy& remedy) {
    return MakeFinding(Finding::CODE_NOT_REDUNDANT, Finding::SEVERITY_NOTICE, {}, text, remedy);
  };
  const std::string text = "one disk failure can lose data";
  if (found.directory_losses > 0u) {
    return notice("copies share a device, so " + text, {"put each directory on a disk of its own"});
  }
  if (settings.default_replicas() == 1) return notice(text, RemedyForOneCopy(settings, disks));
  if (found.objects_with_one_copy == 0) return notice(text, {});
  const std::vector<v1::Protection> weaker = WeakerBuckets(settings);
  if (weaker.empty() || weaker.front().failures() > 0) {
    const bool of_class = absl::c_any_of(settings.classes(), [](const v1::ClassRule& rule) {
      return rule.has_protection() && rule.protection().failures() == 0 && !rule.expendable();
    });
    return notice(text,
                  {of_class ? "a storage class keeps one copy; 'ballast class set' changes that"
                            : "some objects asked for one copy; 'ballast replicas' changes that"});
  }
  return notice(
      absl::StrCat(text, "; ", DescribeWeakerBuckets(settings)),
      {"to protect it like the others, run",
       absl::StrCat("ballast protection ", ShellWord(weaker.front().bucket()), " --inherit")});
}

std::string UnreadableText(const v1::Settings& settings, uint64_t objects) {
  const std::string weaker = DescribeWeakerBuckets(settings);
  return absl::StrCat(Quantity(objects, "object has", "objects have"), " no readable copy",
                      weaker.empty() ? "" : "; ", weaker);
}

Remedy RemedyForFewDisks(const ClusterStatus& status, const std::vector<DiskState>& disks,
                         size_t copies) {
  const bool all_work = absl::c_all_of(disks, [](const DiskState& disk) {
    return disk.kind == DiskState::Kind::kWritable && !disk.fails_writes;
  });
  if (!all_work || copies == 0) return {};
  if (ServersOfNodes(status).empty()) {
    return {"add a chunk server ('chunkserver format', then 'chunkserver run')"};
  }
  return {"add a disk ('ballast disk add') or a machine ('ballast machine add')"};
}

namespace {

v1::Finding IncompleteDiskFinding(const std::string& name,
                                  const v1::NodeStorageStatus::Disk& disk) {
  return MakeFinding(
      v1::Finding::CODE_DISK_INCOMPLETE,
      HoldsIncompleteCopy(disk) ? v1::Finding::SEVERITY_DEGRADED : v1::Finding::SEVERITY_WARNING,
      {v1::Finding::Subject::KIND_DISK, name, disk.server_id()},
      absl::StrCat(name, " lacks ", absl::StrJoin(disk.lacks(), " and ")),
      {disk.problem().empty() ? "it does not count until it is updated; if that lasts, free space "
                                "on it or see the machine's log"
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
  return std::ranges::to<std::vector>(std::views::transform(findings, FindingLine));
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
