// SPDX-License-Identifier: Apache-2.0
#include "gateway/admin/methods/disk_erasure.h"

#include <algorithm>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "client/admin/machines.h"
#include "common/base/status_macros.h"

namespace ballast::admin {
namespace {

constexpr absl::Duration kErasureLimitMin = absl::Seconds(30);

// A node lists a removed disk until it has moved the metadata away and erased the keys.
absl::Status CheckDiskIsReleased(Call& call, const std::string& node,
                                 const v1::NodeStorageStatus::Disk& removed) {
  ASSIGN_OR_RETURN(const client::ClusterStatus status, call.client.Status(&call.cancel));
  const auto is_removed = [&](const v1::NodeStorageStatus::Disk& disk) {
    return disk.path() == removed.path() &&
           (disk.server_id().empty() || disk.server_id() == removed.server_id());
  };
  for (const client::MemberStatus& member : status.members) {
    if (member.address == node && member.status.ok() &&
        absl::c_none_of(member.status->node_storage().disks(), is_removed)) {
      return absl::OkStatus();
    }
  }
  return absl::UnavailableError("the disk is still in use");
}

}  // namespace

absl::Status AwaitKeysErased(Call& call, const client::ClusterStatus& before,
                             const std::vector<v1::RegisteredServer>& removed) {
  for (const client::MemberStatus& member : before.members) {
    if (!member.status.ok()) continue;
    for (const v1::NodeStorageStatus::Disk& disk : member.status->node_storage().disks()) {
      const auto server = absl::c_find_if(
          removed, [&](const auto& one) { return one.server_id() == disk.server_id(); });
      if (server == removed.end() || !disk.problem().empty()) continue;
      const auto check = [&] { return CheckDiskIsReleased(call, member.address, disk); };
      if (call.Await(std::max(call.timeout, kErasureLimitMin), check).ok()) continue;
      return absl::FailedPreconditionError(absl::StrCat(
          client::QualifiedName(before.registry, *server),
          " is removed, but still holds the store's keys; see the log of its machine, and if the "
          "disk leaves before 'security' is gone from it, run 'ballast secure --rotate'"));
    }
  }
  return absl::OkStatus();
}

}  // namespace ballast::admin
