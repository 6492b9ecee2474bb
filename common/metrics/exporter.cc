// SPDX-License-Identifier: Apache-2.0
#include "common/metrics/exporter.h"

#include <prometheus/collectable.h>
#include <prometheus/exposer.h>

#include <atomic>
#include <cstdint>
#include <exception>
#include <memory>
#include <optional>
#include <vector>

#include "absl/algorithm/container.h"
#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "common/base/ip_network.h"
#include "common/base/log.h"
#include "common/cli/command_line.h"
#include "common/env/clock.h"
#include "common/metrics/certificate_metrics.h"
#include "common/metrics/job_metrics.h"
#include "common/metrics/process_metrics.h"
#include "common/metrics/source.h"
#include "common/rpc/trust/process_security.h"
#include "common/security/certificates.h"

namespace ballast::metrics {
namespace {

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

class Exporter {
 public:
  explicit Exporter(const std::string& program)
      : source_([program, started = RealClock().WallNow()](Samples& samples) {
          CollectProgram(program, started, samples);
        }) {}

  absl::Status Listen(const std::string& address);

 private:
  const Source source_;
  const std::shared_ptr<prometheus::Collectable> all_ = std::make_shared<AllSourcesCollectable>();
  std::optional<prometheus::Exposer> exposer_;
};

absl::Status Exporter::Listen(const std::string& address) {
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
    exposer_.emplace(std::vector<std::string>{
        "listening_ports", absl::StrCat(host, ":", parsed->port), "num_threads", "4",
        "request_timeout_ms", "5000", "tcp_nodelay", "1"});
  } catch (const std::exception&) {
    return absl::UnavailableError(
        absl::StrCat("--metrics-address: cannot listen on ", address,
                     ": the port is taken, or the host is not an address of this machine"));
  }
  exposer_->RegisterCollectable(all_);
  LogInfo("metrics.serving",
          {{"url", absl::StrCat("http://", host, ":", exposer_->GetListeningPorts().front(),
                                "/metrics")}});
  return absl::OkStatus();
}

}  // namespace

absl::Status StartExporter(const std::string& program, const std::string& address) {
  // Never destroyed: stopping the listener would delay the exit by up to two seconds.
  static auto* const exporter = new Exporter(program);
  return address.empty() ? absl::OkStatus() : exporter->Listen(address);
}

void ExportBucketMetrics() { exports_buckets = true; }

}  // namespace ballast::metrics
