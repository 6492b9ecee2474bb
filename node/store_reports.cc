// SPDX-License-Identifier: Apache-2.0
// What a node tells `ballast status` about itself.
#include <string>
#include <utility>

#include "common/env/clock.h"
#include "common/env/job_health.h"
#include "gateway/s3/model/overload.h"
#include "node/metadata/metadata_directories.h"
#include "node/store.h"

namespace ballast::standalone {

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

}  // namespace ballast::standalone
