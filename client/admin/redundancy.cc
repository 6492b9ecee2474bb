// SPDX-License-Identifier: Apache-2.0
#include "client/admin/redundancy.h"

#include <algorithm>
#include <future>

#include "absl/strings/str_cat.h"
#include "client/admin/disk_states.h"
#include "client/admin/member_status.h"
#include "client/health/findings.h"
#include "client/health/redundancy_rules.h"
#include "common/base/printable.h"
#include "common/rpc/peers/patience.h"
#include "common/types/cluster/nodes.h"

namespace ballast::client {
namespace {

constexpr absl::Duration kCountTimeout = absl::Minutes(1);
constexpr absl::Duration kFindLeaderTimeout = absl::Seconds(2);
// Enough to find the leader among five members; a group without one is not waited for.
constexpr int kCountTriesMax = 8;

}  // namespace

Redundancy GetRedundancy(Client& client, Cancellation* cancel) {
  const absl::StatusOr<ClusterStatus> status = client.Status(cancel);
  if (status.ok()) return GetRedundancy(client, *status, cancel);
  Redundancy unknown;
  unknown.text = absl::StrCat("redundancy unknown: ", PrintableText(status.status().message()));
  unknown.headline = unknown.text;
  unknown.findings.push_back(MakeFinding(v1::Finding::CODE_REDUNDANCY_UNKNOWN,
                                         v1::Finding::SEVERITY_UNKNOWN, {}, unknown.text));
  return unknown;
}

Redundancy GetRedundancy(Client& client, const ClusterStatus& status, Cancellation* cancel) {
  return GetRedundancy(client, status, GetMaintenance(client, status, cancel), cancel);
}

std::vector<MaintenanceClient::OfGroup> GetMaintenance(Client& client, const ClusterStatus& status,
                                                       Cancellation* cancel) {
  for (const absl::Span<const MemberStatus> members : ByGroup(status.members)) {
    if (LeaderOf(members) == nullptr) return {};
  }
  auto groups = client.maintenance().State(
      0, {cancel, RetryLimits{.total = AdaptedTimeout(kFindLeaderTimeout)}});
  if (!groups.ok()) return {};
  // A leader knows only the disks of its own process.
  for (MaintenanceClient::OfGroup& group : *groups) {
    for (const MemberStatus& member : status.members) {
      if (member.status.ok()) {
        HoldDrainsForMetadata(member.status->node_storage(), group.maintenance);
      }
    }
  }
  return *std::move(groups);
}

Redundancy GetRedundancy(Client& client, const ClusterStatus& status,
                         const std::vector<MaintenanceClient::OfGroup>& groups,
                         Cancellation* cancel) {
  return AssessRedundancy(status, CountCopies(client, status, {}, cancel), groups);
}

GroupCopies CountCopies(Client& client, const ClusterStatus& status,
                        const std::set<std::string>& without, Cancellation* cancel) {
  v1::CountCopiesRequest request;
  for (const std::string& id : without) request.add_failed_server_ids(id);
  request.set_summary(true);
  for (const DiskState& disk : DiskStates(status)) {
    // The leader counts on a silent server until it has missed three heartbeats.
    const bool absent = disk.lost() || disk.problem == kServerIsSilent;
    if (absent && !disk.server_id.empty()) request.add_failed_server_ids(disk.server_id);
  }
  MetadataClient& metadata = client.metadata();
  const absl::Duration timeout = std::min(kCountTimeout, metadata.limits().total);
  using Counts = absl::StatusOr<v1::CountCopiesResponse>;
  const auto count = [&](GroupId group) -> Counts {
    // A short call finds the leader, so that the long timeout is not spent on a member that hangs.
    const auto found = metadata.Ask<v1::CheckBalanceResponse>(
        group, v1::CheckBalanceRequest(),
        {cancel, RetryLimits{.total = timeout, .tries_max = kCountTriesMax},
         AdaptedTimeout(kFindLeaderTimeout)});
    if (!found.ok()) return found.status();
    return metadata.Ask<v1::CountCopiesResponse>(
        group, request,
        {cancel, RetryLimits{.total = timeout, .tries_max = kCountTriesMax}, timeout});
  };
  std::map<uint32_t, std::future<Counts>> calls;
  for (const absl::Span<const MemberStatus> members : ByGroup(status.members)) {
    if (LeaderOf(members) == nullptr) continue;
    const uint32_t group = members.front().group;
    calls[group] = std::async(std::launch::async | std::launch::deferred, count, GroupId(group));
  }
  GroupCopies copies;
  for (auto& [group, call] : calls) copies[group] = call.get();
  return copies;
}

}  // namespace ballast::client
