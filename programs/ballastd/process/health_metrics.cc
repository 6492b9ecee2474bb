// SPDX-License-Identifier: Apache-2.0
#include "programs/ballastd/process/health_metrics.h"

#include <algorithm>
#include <iterator>
#include <map>
#include <string>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/ascii.h"
#include "absl/strings/strip.h"
#include "admin/methods/cluster/methods.h"
#include "catalog/buckets/expiry_clock.h"
#include "catalog/config/destinations.h"
#include "catalog/keys/auto_encryption.h"
#include "catalog/keys/missing_keys.h"
#include "catalog/keys/wrapped_nodes.h"
#include "catalog/records/job_reports.h"
#include "catalog/records/sealing_keys.h"
#include "catalog/records/unreadable_records.h"
#include "client/health/findings.h"
#include "client/health/redundancy_rules.h"

namespace ballast::standalone {
namespace {

constexpr absl::Duration kPauseMin = absl::Seconds(2);
// The pause is this multiple of an assessment's duration, which bounds the load on a large store.
constexpr int kPauseFactor = 50;

void AddSamples(const client::Redundancy& redundancy, metrics::Samples& samples) {
  samples.Gauge("ballast_health_check_ok", "1 if 'ballast status --check' passes.",
                client::WorstSeverity(redundancy.findings) < v1::Finding::SEVERITY_UNKNOWN);
  std::map<v1::Finding::Code, int> counts;
  for (const v1::Finding::Code code : client::kAssessedCodes) counts[code] = 0;
  for (const v1::Finding& finding : redundancy.findings) ++counts[finding.code()];
  for (const auto& [code, count] : counts) {
    const std::string name = v1::Finding::Code_Name(code);
    samples.Gauge("ballast_health_findings", "Findings of 'ballast status', by code.", count,
                  {{"code", absl::AsciiStrToLower(absl::StripPrefix(name, "CODE_"))}});
  }
  for (const auto& [kind, losses] : {std::pair("disk", redundancy.disk_losses),
                                     std::pair("machine", redundancy.machine_losses)}) {
    if (!losses.has_value()) continue;
    samples.Gauge("ballast_health_survivable_losses",
                  "Disks, or machines or zones, that can be lost now.", *losses, {{"kind", kind}});
  }
  if (redundancy.capacity.has_usable_bytes()) {
    samples.Gauge("ballast_health_usable_bytes",
                  "Size of the large objects that still fit with full redundancy.",
                  redundancy.capacity.usable_bytes());
  }
}

}  // namespace

HealthMetrics::HealthMetrics(client::Client& client)
    : client_(client), due_(RealClock().SteadyNow()) {
  job_.Start({.name = "health_metrics",
              .interval = absl::InfiniteDuration(),
              .first_delay = absl::InfiniteDuration()},
             [this] { return Assess(); });
  source_.emplace([this](metrics::Samples& samples) { Collect(samples); });
}

HealthMetrics::~HealthMetrics() {
  source_.reset();
  cancel_.Cancel();
  job_.Stop();
}

void HealthMetrics::Collect(metrics::Samples& samples) {
  const absl::MutexLock lock(&mu_);
  if (latest_.has_value()) AddSamples(*latest_, samples);
  if (due_.has_value() && !(RealClock().SteadyNow() < *due_)) {
    due_.reset();
    job_.Wake();
  }
}

JobResult HealthMetrics::Assess() {
  const SteadyTime begin = RealClock().SteadyNow();
  client::Redundancy redundancy = client::GetRedundancy(client_, &cancel_);
  if (redundancy.known) {
    const auto add_all = [&redundancy](const auto& findings) {
      absl::c_copy(findings, std::back_inserter(redundancy.findings));
    };
    const auto add = [&redundancy](const std::optional<v1::Finding>& finding) {
      if (finding.has_value()) redundancy.findings.push_back(*finding);
    };
    add_all(s3::FindFailingEndpointJobs(client_, &cancel_));
    add_all(s3::FindPlaintextInEncryptedBuckets(client_, &cancel_));
    add(s3::FindMissingSealingKeys(client_, &cancel_));
    add(s3::FindMasterKeyOnDisks(client_, &cancel_));
    add_all(s3::FindUnreadableRecords(client_, &cancel_));
    add_all(s3::FindExpiryDelay(client_, &cancel_));
    add_all(s3::FindUnconfirmedCopy(client_, &cancel_));
    const client::CallControl brief{&cancel_, client::RetryLimits{.total = absl::Seconds(2)}};
    add_all(admin::FindEventBacklogs(client_, brief));
    add(client::FindUnwrappedSealingKey(client_, &cancel_));
    add(client::FindUncopiedSealingKey(client_, &cancel_));
  }
  const SteadyTime end = RealClock().SteadyNow();
  // Timeouts of members that are down take time too, and must not hide the recovery for long.
  const absl::Duration pause = std::clamp((end - begin) * kPauseFactor, kPauseMin,
                                          std::max(absl::Minutes(1), (end - begin) * 10));
  JobResult result(redundancy.known ? absl::OkStatus()
                                    : absl::UnavailableError("the store could not be assessed"),
                   absl::InfiniteDuration());
  result.has_own_finding = true;
  const absl::MutexLock lock(&mu_);
  latest_ = std::move(redundancy);
  due_ = end + pause;
  return result;
}

}  // namespace ballast::standalone
