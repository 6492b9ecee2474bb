// SPDX-License-Identifier: Apache-2.0
#include "services/master/group_publisher.h"

#include <utility>

#include "common/base/log.h"
#include "common/base/status_macros.h"
#include "common/raft/membership.h"
#include "services/master/published_masters.h"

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

}  // namespace ballast::master
