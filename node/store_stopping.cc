// SPDX-License-Identifier: Apache-2.0
// How a Store leaves its cluster's work to the other nodes, and stops.
#include "node/store.h"

namespace ballast::standalone {
namespace {

constexpr char kStopReporter[] = "stop";

}  // namespace

void Store::ReportStopping() {
  SetReporter(kStopReporter, [](NodeStorage& storage) {
    storage.reports.push_back(
        {v1::Finding::CODE_MACHINE_DOWN, v1::Finding::SEVERITY_NOTICE, "ballastd is stopping"});
  });
}

void Store::TransferLeadership() {
  const auto can_hand_over = [](const v1::GetMembersResponse& group) {
    int successors = 0;
    for (const v1::GroupMember& member : group.members()) {
      if (member.voter() && member.responds() && member.node_id() != group.node_id()) ++successors;
    }
    return group.is_leader() && successors > 0;
  };
  if (can_hand_over(master_->members())) master_->TransferLeadership();
  if (can_hand_over(shardctl_->members())) shardctl_->TransferLeadership(NodeId());
}

Store::~Store() {
  if (keeper_ == nullptr) {
    if (mirror_ != nullptr) mirror_->Seal();
    return;
  }
  if (client_ != nullptr) client_->controller().Shutdown();
  repair_->Stop();
  std::unique_ptr<PeerMonitor> monitor;
  {
    absl::MutexLock lock(&monitor_mu_);
    monitor.swap(monitor_);
    std::erase_if(reporters_, [](const auto& entry) { return entry.first != kStopReporter; });
  }
  meter_.reset();
  backups_.reset();
  monitor.reset();
  node_keeper_.reset();
  trust_->Stop();
  keeper_->StopMaintenance();
  client_.reset();
  keeper_->DrainServers(stop_deadline_);
  keeper_->StopServers();
  master_.reset();
  shardctl_.reset();
  mirror_->Seal();
}

}  // namespace ballast::standalone
