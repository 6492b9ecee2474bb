// SPDX-License-Identifier: Apache-2.0
#include "common/metrics/exporter.h"

#include <dirent.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#include <prometheus/collectable.h>
#include <prometheus/exposer.h>

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <exception>
#include <fstream>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <vector>

#include "absl/algorithm/container.h"
#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "absl/time/time.h"
#include "common/base/ip_network.h"
#include "common/base/log.h"
#include "common/base/steady_time.h"
#include "common/cli/command_line.h"
#include "common/env/clock.h"
#include "common/env/memory_budget.h"
#include "common/env/periodic_job.h"
#include "common/metrics/samples.h"
#include "common/rpc/trust/process_security.h"
#include "common/security/certificates.h"

namespace ballast::metrics {
namespace {

// Jobs that share a name become one series, which shows the worst of them.
void AddJobMetrics(const std::vector<JobState>& jobs, SteadyTime now, Samples& samples) {
  struct Series {
    uint64_t runs = 0;
    uint64_t failures = 0;
    absl::Time last_success = absl::InfiniteFuture();
    bool failing = false;
  };
  std::map<std::string, Series> by_name;
  for (const JobState& job : jobs) {
    Series& series = by_name[job.options.name];
    series.runs += job.runs;
    series.failures += job.failures;
    series.last_success =
        std::min(series.last_success, job.last_success.value_or(absl::UnixEpoch()));
    series.failing |= IsJobFailing(job, now);
  }
  for (const auto& [name, series] : by_name) {
    const Labels labels = {{"name", name}};  // Prometheus itself sets "job"
    samples.Counter("ballast_job_runs_total", "Finished runs of a background job.", series.runs,
                    labels);
    samples.Counter("ballast_job_failures_total", "Runs that failed.", series.failures, labels);
    samples.Gauge("ballast_job_last_success_timestamp_seconds",
                  "Unix time of the last successful run; 0 if there was none since the start.",
                  absl::ToDoubleSeconds(series.last_success - absl::UnixEpoch()), labels);
    samples.Gauge("ballast_job_failing", "1 while the job keeps failing or hangs.", series.failing,
                  labels);
  }
}

std::optional<uint64_t> CountOpenDescriptors() {
  constexpr char kDirectory[] = "/proc/self/fd";
  // Since Linux 6.2 the size is the count, which saves listing thousands of connections.
  struct stat info = {};
  if (stat(kDirectory, &info) == 0 && info.st_size > 0) return info.st_size;
  DIR* const directory = opendir(kDirectory);
  if (directory == nullptr) return std::nullopt;
  uint64_t count = 0;
  while (const dirent* const entry = readdir(directory)) count += entry->d_name[0] != '.';
  closedir(directory);
  return count - 1;  // the listing's own
}

// CPU time, memory and file descriptors, under the names that all Prometheus clients use.
// What /proc does not provide is omitted.
void CollectProcessMetrics(Samples& samples) {
  if (rusage usage = {}; getrusage(RUSAGE_SELF, &usage) == 0) {
    samples.Counter("process_cpu_seconds_total", "User and system CPU time.",
                    absl::ToDoubleSeconds(absl::DurationFromTimeval(usage.ru_utime) +
                                          absl::DurationFromTimeval(usage.ru_stime)));
  }
  int64_t virtual_pages = 0;
  int64_t resident_pages = 0;
  if (std::ifstream("/proc/self/statm") >> virtual_pages >> resident_pages) {
    const int64_t page_bytes = sysconf(_SC_PAGESIZE);
    samples.Gauge("process_resident_memory_bytes", "Resident memory.", resident_pages * page_bytes);
    samples.Gauge("process_virtual_memory_bytes", "Virtual memory.", virtual_pages * page_bytes);
  }
  if (const std::optional<uint64_t> open = CountOpenDescriptors()) {
    samples.Gauge("process_open_fds", "Open file descriptors.", *open);
  }
  if (rlimit limit = {}; getrlimit(RLIMIT_NOFILE, &limit) == 0) {
    samples.Gauge("process_max_fds", "Limit of open file descriptors.", limit.rlim_cur);
  }
  const MemoryBudget budget = ProcessMemoryBudget();
  samples.Gauge("ballast_memory_limit_bytes", "Memory from which the budget is derived.",
                budget.usable_bytes);
  for (const auto& [share, bytes] : budget.Shares()) {
    samples.Gauge("ballast_memory_budget_bytes", "Shares of the memory budget.", bytes,
                  {{"share", share}});
  }
  samples.Gauge("ballast_usable_cpus", "CPUs from which thread counts are derived.",
                ProcessCpuCount());
}

std::atomic<bool> exports_buckets = false;

class AllSourcesCollectable final : public prometheus::Collectable {
 public:
  std::vector<prometheus::MetricFamily> Collect() const override {
    std::vector<prometheus::MetricFamily> families = CollectAll();
    std::erase_if(families, [](const prometheus::MetricFamily& family) {
      return !exports_buckets && absl::StartsWith(family.name, "ballast_bucket");
    });
    return families;
  }
};

void CollectProgram(const std::string& program, absl::Time started, Samples& samples) {
  const std::string version(absl::StripPrefix(VersionText(), "ballast "));
  samples.Gauge("ballast_build_info", "Always 1.", 1, {{"program", program}, {"version", version}});
  samples.Gauge("process_start_time_seconds", "When the process started, in Unix time.",
                absl::ToDoubleSeconds(started - absl::UnixEpoch()));
  CollectProcessMetrics(samples);
  AddJobMetrics(ListJobs(), RealClock().SteadyNow(), samples);
  if (const auto credentials = GetProcessSecurity().credentials) {
    const auto info = security::ReadCertificate(credentials->certificate);
    if (info.ok()) AddCertificateExpiry(samples, "node", info->expires);
  }
}

absl::Status ServeMetrics(const std::string& address) {
  // Never destroyed: stopping the listener would delay the exit by up to two seconds.
  static auto* const exposer = new std::optional<prometheus::Exposer>;
  static const auto* const all = new std::shared_ptr(std::make_shared<AllSourcesCollectable>());
  // The HTTP library gives commas, plus signs and suffixes of the port meanings of its own.
  const auto fits_host = [](char c) {
    return absl::ascii_isalnum(c) || absl::StrContains(".-_:[]", c);
  };
  const std::optional<HostPort> parsed = HostPort::Parse(address);
  if (!parsed.has_value() || !absl::c_all_of(address, fits_host)) {
    return absl::InvalidArgumentError(
        absl::StrCat("--metrics-address: '", address, "' is not HOST:PORT"));
  }
  const absl::string_view host = parsed->host.empty() ? "0.0.0.0" : parsed->host;
  try {
    exposer->emplace(std::vector<std::string>{
        "listening_ports", absl::StrCat(host, ":", parsed->port), "num_threads", "4",
        "request_timeout_ms", "5000", "tcp_nodelay", "1"});
  } catch (const std::exception&) {
    return absl::UnavailableError(
        absl::StrCat("--metrics-address: cannot listen on ", address,
                     ": the port is taken, or the host is not an address of this machine"));
  }
  (*exposer)->RegisterCollectable(*all);
  LogInfo("metrics.serving",
          {{"url", absl::StrCat("http://", host, ":", (*exposer)->GetListeningPorts().front(),
                                "/metrics")}});
  return absl::OkStatus();
}

}  // namespace

absl::Status StartExporter(const std::string& program, const std::string& address) {
  [[maybe_unused]] static const auto* const source =
      new Source(std::bind_front(CollectProgram, program, RealClock().WallNow()));
  return address.empty() ? absl::OkStatus() : ServeMetrics(address);
}

void ExportBucketMetrics() { exports_buckets = true; }

}  // namespace ballast::metrics
