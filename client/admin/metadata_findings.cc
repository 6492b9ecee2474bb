// SPDX-License-Identifier: Apache-2.0
#include "client/admin/metadata_findings.h"

#include <string>
#include <vector>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "common/types/metadata_disks.h"

namespace ballast::client {
namespace {

using v1::Finding;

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
