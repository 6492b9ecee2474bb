// SPDX-License-Identifier: Apache-2.0
#include <algorithm>
#include <set>
#include <string>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "catalog/config/overload.h"
#include "client/health/protection.h"
#include "client/public/cancellation.h"
#include "common/env/clock.h"
#include "common/env/periodic_job.h"
#include "common/rpc/retry_policy.h"
#include "programs/ballastd/metadata/metadata_directories.h"
#include "programs/ballastd/store.h"

namespace ballast::standalone {

// What a node tells `ballast status` about itself.

void Store::StartMeter() {
  meter_ = std::make_unique<MetadataMeter>([this] { return keeper_->DescribeAll(); });
  SetReporter("meter", [this](NodeStorage& storage) { meter_->Describe(storage); });
}

void Store::SetReporter(const std::string& name, Reporter reporter) {
  absl::MutexLock lock(&monitor_mu_);
  reporters_[name] = std::move(reporter);
}

NodeStorage Store::DescribeStorage() {
  NodeStorage storage = keeper_->DescribeAll();
  ReportStaleCopies(*mirror_, storage);
  if (const auto load = s3::AssessOverload(RealClock().SteadyNow())) {
    storage.reports.push_back(
        {.code = v1::Finding::CODE_OVERLOADED, .text = load->text, .remedy = load->remedy});
  }
  for (const JobProblem& job : AssessJobs(ListJobs(), RealClock().SteadyNow())) {
    const auto code = job.finding == 0 ? v1::Finding::CODE_JOB_FAILING
                                       : static_cast<v1::Finding::Code>(job.finding);
    storage.reports.push_back({.code = code,
                               .severity = SeverityOfJobFinding(code),
                               .text = job.text,
                               .remedy = job.remedy});
  }
  for (NodeDisk& disk : storage.disks) {
    if (disk.metadata == NodeDisk::Metadata::kCurrent && repair_->damaged()) {
      disk.metadata = NodeDisk::Metadata::kSyncing;
    }
  }
  absl::MutexLock lock(&monitor_mu_);
  if (monitor_ != nullptr) storage.unreachable = monitor_->unreachable();
  for (const auto& [name, reporter] : reporters_) reporter(storage);
  return storage;
}

// What a starting Store waits for: its cluster, and a settled state for its greeting to describe.

namespace {

constexpr absl::Duration kAwaitMajorityStep = absl::Seconds(5);
// A chunk server that takes longer continues in the background.
constexpr absl::Duration kAwaitDisks = absl::Seconds(10);
constexpr absl::Duration kAwaitSecured = absl::Seconds(30);
// Within that time a node has usually caught up, and the others have found its ports open.
constexpr absl::Duration kAwaitPeers = absl::Seconds(1);
constexpr absl::Duration kLookAgainAfter = absl::Milliseconds(5);

constexpr char kStopReporter[] = "stop";

}  // namespace

absl::Status Store::RunStartStep(const WaitObserver& observer,
                                 absl::FunctionRef<absl::Status()> step) {
  if (!trust_->store().Get().has_certificate()) return RetryTimeouts(observer, step);
  return AwaitCluster(observer, [&] { return trust_->NoteFailure(step()); });
}

// They can take longer than the controllers, for example to load much metadata or record new addresses.
absl::Status Store::AwaitMasters(const StoreOptions& options) {
  // The usual backoff would add up to a quarter to the time of their replay.
  const client::RetryLimits limits{.total = kAwaitMajorityStep, .wait_max = absl::Milliseconds(50)};
  const client::CallControl control{nullptr, limits};
  return AwaitCluster(options.on_waiting, [&] {
    const absl::Status status =
        client_->metadata()
            .AskAnyGroup<v1::ListServersResponse>(v1::ListServersRequest(), control)
            .status();
    if (!absl::IsUnavailable(status) && !absl::IsDeadlineExceeded(status)) return absl::OkStatus();
    return absl::UnavailableError(
        absl::StrCat("the masters have no leader (", status.message(), ")"));
  });
}

absl::Status Store::AwaitMajority(const StoreOptions& options) {
  ShardctlClient controller(
      {.addresses = controllers_, .cluster_id = shardctl_->identity().cluster_id});
  return AwaitCluster(options.on_waiting, [&] {
    absl::Status status =
        trust_->NoteFailure(controller.Query(v1::QueryRequest(), kAwaitMajorityStep).status());
    if (!IsRetryable(status)) return status;
    const std::string why = absl::StrCat("no majority of the voters responds among ",
                                         absl::StrJoin(controllers_, ", "));
    return absl::UnavailableError(absl::StrCat(
        why, "; start them, or use --recover if they are lost for good (", status.message(), ")"));
  });
}

client::Redundancy Store::AwaitRedundancy() const {
  client::Pacer& pacer = client::RealPacer();
  const SteadyTime begin = pacer.Now();
  client::Redundancy redundancy = client::GetRedundancy(*client_);
  const auto is_unsettled = [&] {
    const absl::Duration waited = pacer.Now() - begin;
    if (!redundancy.known) return waited < kAwaitDisks;
    return waited < kAwaitPeers &&
           absl::c_any_of(redundancy.findings, [](const v1::Finding& finding) {
             return finding.code() == v1::Finding::CODE_PORT_UNREACHABLE ||
                    finding.code() == v1::Finding::CODE_VOTER_BEHIND;
           });
  };
  Backoff backoff(kLookAgainAfter, absl::Milliseconds(200));
  while (is_unsettled()) {
    pacer.Wait(backoff.Next(), nullptr);
    redundancy = client::GetRedundancy(*client_);
  }
  return redundancy;
}

ErasureProfile Store::Profile() const {
  const auto status = client::GetProtection(*client_, nullptr);
  if (!status.ok() || status->state.profiles().empty()) return {};
  return ErasureProfile::Of(status->state.profiles(0));
}

// The ports are closed meanwhile, so the start continues if it takes longer, as without the sealing key.
void Store::AwaitSecured() {
  const auto is_secured = [this] {
    const security::StoredSecurity stored = trust_->store().Get();
    return stored.mode >= v1::SECURITY_MODE_ENFORCED && !stored.address.empty();
  };
  client::Pacer& pacer = client::RealPacer();
  const SteadyTime begin = pacer.Now();
  while (!is_secured() && pacer.Now() - begin < kAwaitSecured) pacer.Wait(kLookAgainAfter, nullptr);
}

void Store::AwaitDisks() {
  const client::RetryLimits limits = {.total = absl::Seconds(1)};
  const auto in_use = [&] {
    const std::set<std::string> ours = keeper_->WorkingServers();
    const auto status = client_->metadata().AskAnyGroup<v1::ListServersResponse>(
        v1::ListServersRequest(), client::CallControl{nullptr, limits});
    return status.ok() && std::count_if(status->servers().begin(), status->servers().end(),
                                        [&](const v1::ServerStatus& server) {
                                          return ours.contains(server.server_id()) &&
                                                 !server.loading() &&
                                                 server.liveness() == v1::LIVENESS_ALIVE;
                                        }) == static_cast<int64_t>(ours.size());
  };
  client::Pacer& pacer = client::RealPacer();
  const SteadyTime begin = pacer.Now();
  while (!in_use() && pacer.Now() - begin < kAwaitDisks) {
    pacer.Wait(kLookAgainAfter, nullptr);
  }
}

// How a Store leaves its cluster's work to the other nodes, and stops.

void Store::ReportStopping() {
  SetReporter(kStopReporter, [](NodeStorage& storage) {
    storage.reports.push_back(
        {v1::Finding::CODE_MACHINE_DOWN, v1::Finding::SEVERITY_NOTICE, "ballastd is stopping"});
  });
}

void Store::TransferLeadership() {
  const auto can_hand_over = [](const v1::GetMembersResponse& group) {
    return group.is_leader() && absl::c_any_of(group.members(), [&](const v1::GroupMember& member) {
             return member.voter() && member.responds() && member.node_id() != group.node_id();
           });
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
