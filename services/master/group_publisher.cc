// SPDX-License-Identifier: Apache-2.0
#include "services/master/group_publisher.h"

#include <cstdint>
#include <map>
#include <utility>

#include "absl/algorithm/container.h"
#include "common/base/log.h"
#include "common/base/status_macros.h"
#include "common/raft/membership.h"

namespace ballast::master {
namespace {

constexpr absl::Duration kPublishAgainAfter = absl::Milliseconds(200);

ShardctlClientOptions PublisherClientOptions(std::string cluster_id,
                                             std::vector<std::string> controllers) {
  ShardctlClientOptions options;
  options.cluster_id = std::move(cluster_id);
  options.addresses = std::move(controllers);
  options.total_timeout = absl::Seconds(4);  // the next attempt has the newest members
  return options;
}

using MasterList = std::map<uint32_t, std::string>;
constexpr size_t kListedMastersMax = 5;

MasterList MastersToList(const v1::GetMembersResponse& members, const MasterList& listed) {
  MasterList masters;
  for (const v1::GroupMember& member : members.members()) {
    if (member.voter()) masters[member.node_id()] = member.address();
  }
  const auto pad = [&masters](uint32_t node, const std::string& address) {
    if (masters.size() % 2 == 0 && masters.size() < kListedMastersMax &&
        absl::c_none_of(masters, [&](const auto& master) { return master.second == address; })) {
      masters.emplace(node, address);
    }
  };
  for (const v1::GroupMember& member : members.members()) pad(member.node_id(), member.address());
  for (const auto& [node, address] : listed) pad(node, address);
  if (masters.size() % 2 == 0) {
    auto omitted = absl::c_find_if(masters, [&](const auto& master) {
      return master.first != members.node_id() && !listed.contains(master.first);
    });
    if (omitted == masters.end()) {
      omitted = absl::c_find_if(
          masters, [&](const auto& master) { return master.first != members.node_id(); });
    }
    if (omitted != masters.end()) masters.erase(omitted);
  }
  return masters;
}

}  // namespace

GroupPublisher::GroupPublisher(std::string cluster_id, std::vector<std::string> controllers)
    : controller_(PublisherClientOptions(std::move(cluster_id), std::move(controllers))) {}

GroupPublisher::~GroupPublisher() {
  std::unique_ptr<Executor> executor;
  {
    absl::MutexLock lock(&mu_);
    members_.reset();
    executor = std::move(executor_);
  }
  controller_.Shutdown();
}

void GroupPublisher::OnMembers(const v1::GetMembersResponse& members) {
  absl::MutexLock lock(&mu_);
  if (!members.is_leader() || members.version() <= kFormattedVersion) {
    members_.reset();
  } else if (!members.change_in_flight() &&
             (!members_.has_value() || members_->version() != members.version())) {
    members_ = members;
    Schedule(absl::ZeroDuration());
  }
}

void GroupPublisher::OnConfiguration() {
  absl::MutexLock lock(&mu_);
  Schedule(absl::ZeroDuration());
}

void GroupPublisher::Schedule(absl::Duration delay) {
  if (!members_.has_value() || std::exchange(scheduled_, true)) return;
  if (executor_ == nullptr) executor_ = MakeThreadExecutor("master-publish");
  executor_->RunAfter(delay, [this] { Run(); });
}

void GroupPublisher::Run() {
  std::optional<v1::GetMembersResponse> members;
  {
    absl::MutexLock lock(&mu_);
    scheduled_ = false;
    members = members_;
  }
  const absl::Status status = members.has_value() ? Publish(*members) : absl::OkStatus();
  if (!status.ok()) {
    LogDebug("master.not_published", {{"error", status.ToString()}});
    absl::MutexLock lock(&mu_);
    Schedule(kPublishAgainAfter);
  }
}

absl::Status GroupPublisher::Publish(const v1::GetMembersResponse& members) {
  ASSIGN_OR_RETURN(const v1::QueryResponse cluster, controller_.Query(v1::QueryRequest()));
  const std::optional<v1::JoinRequest> join = PlanPublication(members, cluster);
  return join.has_value() ? controller_.Join(*join).status() : absl::OkStatus();
}

std::optional<v1::JoinRequest> PlanPublication(const v1::GetMembersResponse& members,
                                               const v1::QueryResponse& cluster) {
  const auto& groups = cluster.configuration().groups();
  const auto group = absl::c_find_if(
      groups, [&](const v1::GroupInfo& info) { return info.group_id() == members.group_id(); });
  if (group == groups.end() ||
      absl::c_linear_search(cluster.leaving_groups(), members.group_id())) {
    return std::nullopt;
  }
  MasterList listed;
  for (const v1::MasterAddress& master : group->masters()) {
    listed[master.node_id()] = master.address();
  }
  const MasterList masters = MastersToList(members, listed);
  if (masters == listed) return std::nullopt;
  v1::JoinRequest join;
  join.set_expected_version(cluster.configuration().version());
  join.mutable_group()->set_group_id(members.group_id());
  for (const auto& [node, address] : masters) {
    v1::MasterAddress& master = *join.mutable_group()->add_masters();
    master.set_node_id(node);
    master.set_address(address);
  }
  return join;
}

}  // namespace ballast::master
