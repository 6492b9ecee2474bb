// SPDX-License-Identifier: Apache-2.0
#include "admin/minio/metrics_api.h"

#include <prometheus/text_serializer.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cstdint>
#include <fstream>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "admin/minio/handlers.h"
#include "admin/minio/json_fields.h"
#include "admin/minio/metrics_names.h"
#include "catalog/buckets/buckets.h"
#include "catalog/buckets/quotas.h"
#include "catalog/usage/ledger.h"
#include "client/admin/disk_states.h"
#include "client/admin/redundancy.h"
#include "client/client.h"
#include "client/health/capacity.h"
#include "client/object/versions.h"
#include "common/base/ip_network.h"
#include "common/base/printable.h"
#include "common/base/status_macros.h"
#include "common/env/clock.h"
#include "common/metrics/exporter.h"
#include "common/types/objects/storage_class.h"
#include "s3/auth/signature_v4.h"

namespace ballast::admin::minio {
namespace {

// Measurements that MinIO's metrics need besides those of the process. None examines objects. Only
// names that start with "ballast_" are exported as they are.

void AddBucketSamples(const s3::Bucket& bucket, const v1::BucketUsage& usage,
                      metrics::Samples& samples) {
  const metrics::Labels labels = {{"bucket", bucket.name}};
  const uint64_t versions = usage.objects() + usage.noncurrent_versions() + usage.delete_markers();
  samples.Gauge("ballast_bucket_size_bytes", "Size of all versions.",
                usage.object_bytes() + usage.noncurrent_bytes(), labels);
  samples.Gauge("ballast_bucket_used_bytes", "Size of all versions and incomplete uploads.",
                s3::UsedBytes(usage), labels);
  samples.Gauge("ballast_bucket_objects", "Current objects.", usage.objects(), labels);
  samples.Gauge("ballast_bucket_versions", "Versions and delete markers; 0 without versioning.",
                bucket.versioning.empty() ? 0 : versions, labels);
  samples.Gauge("ballast_bucket_delete_markers", "Delete markers.", usage.delete_markers(), labels);
  const std::vector<uint64_t> by_class = usage::BytesByClass(usage);
  for (size_t i = 0; i < by_class.size(); ++i) {
    if (by_class[i] == 0) continue;
    samples.Gauge("ballast_bucket_class_bytes", "Used bytes in a storage class.", by_class[i],
                  {{"bucket", bucket.name}, {"class", std::string(kStorageClassNames[i])}});
  }
  if (bucket.quota_bytes != 0) {
    samples.Gauge("ballast_bucket_quota_bytes", "Limit of the used bytes.", bucket.quota_bytes,
                  labels);
  }
}

void AddNodeCounts(const client::ClusterStatus& status, metrics::Samples& samples) {
  const auto silent = client::SilentNodes(status);
  int online = status.nodes.empty() ? 1 : 0;  // a single machine is not registered
  int offline = 0;
  for (const v1::Node& node : status.nodes) {
    if (node.state() != v1::NODE_STATE_REMOVED) ++(silent.contains(&node) ? offline : online);
  }
  samples.Gauge("store_nodes_online", "Nodes that respond.", online);
  samples.Gauge("store_nodes_offline", "Nodes that do not respond.", offline);
}

void AddDiskCounts(const client::ClusterStatus& status, metrics::Samples& samples) {
  using Kind = client::DiskState::Kind;
  int online = 0;
  int offline = 0;
  for (const client::DiskState& disk : client::DiskStates(status)) {
    if (disk.kind == Kind::kReplaced || disk.kind == Kind::kRetired) continue;
    ++(disk.kind == Kind::kFailed || disk.kind == Kind::kUnhealthy ? offline : online);
  }
  samples.Gauge("store_disks", "Disks of the store.", online + offline);
  samples.Gauge("store_disks_online", "Disks without a known problem.", online);
  samples.Gauge("store_disks_offline", "Disks that have failed or do not respond.", offline);
}

void AddCapacitySamples(const v1::Capacity& capacity, metrics::Samples& samples) {
  const uint64_t total = capacity.total_bytes();
  if (total == 0) return;
  samples.Gauge("store_raw_bytes", "Size of the disks in service.", total);
  samples.Gauge("store_raw_free_bytes", "Free and reclaimable space on the disks in service.",
                total - std::min(total, capacity.used_bytes()) + capacity.reclaimable_bytes());
  const uint32_t fragments = capacity.data_fragments() + capacity.parity_fragments();
  if (!capacity.has_usable_bytes() || fragments == 0) return;
  samples.Gauge(
      "store_usable_bytes", "Size of the disks in service, without redundancy.",
      std::max<uint64_t>(total / fragments * capacity.data_fragments(), capacity.usable_bytes()));
  samples.Gauge("store_usable_free_bytes", "Size of the large objects that still fit.",
                capacity.usable_bytes());
}

// ballast_bucket*: the usage and quota of each bucket.
absl::Status MeasureBuckets(client::Client& client, client::Cancellation& cancel,
                            metrics::Samples& samples) {
  ASSIGN_OR_RETURN(const std::vector<s3::Bucket> buckets, s3::Buckets(client, &cancel).List());
  std::vector<std::string> names;
  names.reserve(buckets.size());
  for (const s3::Bucket& bucket : buckets) names.push_back(bucket.name);
  ASSIGN_OR_RETURN(const auto usage, client::Versions(client, &cancel).Usage(names));
  samples.Gauge("ballast_buckets", "Buckets of the store.", buckets.size());
  for (size_t i = 0; i < buckets.size(); ++i) AddBucketSamples(buckets[i], usage[i], samples);
  return absl::OkStatus();
}

// store_*: nodes, disks and capacity, as far as they are known.
absl::Status MeasureStore(client::Client& client, client::Cancellation& cancel,
                          metrics::Samples& samples) {
  ASSIGN_OR_RETURN(const client::ClusterStatus status, client.Status(&cancel));
  if (status.controller.ok()) {
    AddNodeCounts(status, samples);
    samples.Gauge("store_min_replicas", "Disks that a write needs.",
                  status.registry.settings().min_replicas());
  }
  if (!status.servers.ok()) return absl::OkStatus();
  AddDiskCounts(status, samples);
  AddCapacitySamples(
      client::MeasureCapacity(status, client::GetMaintenance(client, status, &cancel)), samples);
  return absl::OkStatus();
}

// io_*: the counters of /proc/self/io.
void MeasureProcessIo(metrics::Samples& samples) {
  std::ifstream file("/proc/self/io");
  std::string name;
  for (uint64_t value = 0; file >> name >> value;) {
    samples.Counter(absl::StrCat("io_", absl::StripSuffix(name, ":")), "From /proc/self/io.",
                    value);
  }
}

// Prometheus gives a scrape 10 seconds by default.
constexpr absl::Duration kMeasurementWait = absl::Seconds(2);
constexpr absl::Duration kScraperMemory = absl::Minutes(5);
constexpr size_t kScrapersMax = 256;

std::string ServerLabel(int port) {
  std::array<char, 256> host = {};
  (void)gethostname(host.data(), host.size() - 1);
  return absl::StrCat(PrintableText(host.data()), ":", port);
}

absl::Status InvalidMetricsToken() {
  return absl::PermissionDeniedError(
      "the bearer token is missing, expired or invalid; 'mc admin prometheus generate' prints one");
}

}  // namespace

MetricsApi::MetricsApi(Service& service, client::Client& client, int port, bool accepts_tokens)
    : service_(service),
      accepts_tokens_(accepts_tokens),
      server_(ServerLabel(port)),
      started_(RealClock().SteadyNow()),
      buckets_("bucket_metrics",
               [this, &client](metrics::Samples& samples) {
                 return MeasureBuckets(client, stop_, samples);
               }),
      store_("minio_metrics", [this, &client](metrics::Samples& samples) {
        return MeasureStore(client, stop_, samples);
      }) {
  if (service.router().options().bucket_metrics) metrics::ExportBucketMetrics();
  source_.emplace([this](metrics::Samples& samples) {
    // A later scrape has the measurement that an earlier one has started.
    buckets_.Refresh(was_scraped_.exchange(true) ? absl::ZeroDuration() : kMeasurementWait);
    buckets_.AddTo(samples);
  });
}

void MetricsApi::Stop() {
  source_.reset();
  stop_.Cancel();
  buckets_.Stop();
  store_.Stop();
}

void MetricsApi::Handle(const s3::Request& request, s3::Response& response) {
  Requester requester = BeginHttpCall(service_, request, response);
  response.AddHeader("Cache-Control", "no-store");
  const absl::Status status = Respond(request, requester, response);
  if (status.ok() || response.begun()) return;
  if (HttpErrorOf(status).http_status == 403) {
    service_.Audit(requester, "AdminRequest", std::string(s3::SplitTarget(request.target).path),
                   absl::ZeroDuration(), status);
  }
  SendError(status, Value::object(), response);
}

absl::Status MetricsApi::Respond(const s3::Request& request, Requester& requester,
                                 s3::Response& response) {
  const std::optional<MetricsPage> page = FindMetricsPage(s3::SplitTarget(request.target).path);
  if (!page.has_value()) return absl::NotFoundError("there is no such group of metrics");
  s3::Router& router = service_.router();
  const bool outage = !router.health().Passes(s3::HealthRoute::kReady);
  if (!router.options().public_metrics) RETURN_IF_ERROR(AdmitScraper(request, outage, requester));
  const metrics::Samples samples = TranslateMetrics(Collect(outage), *page, server_);
  response.AddHeader("Content-Type", "text/plain; version=0.0.4; charset=utf-8");
  return response.Send(200, prometheus::TextSerializer().Serialize(samples.families()));
}

absl::Status MetricsApi::AdmitScraper(const s3::Request& request, bool outage,
                                      Requester& requester) {
  if (!accepts_tokens_) {
    return absl::PermissionDeniedError("this endpoint's admin API is off; see --admin-api");
  }
  const absl::string_view authorization = request.Get("authorization");
  const auto token = MetricsToken::Parse(authorization, RealClock().WallNow());
  if (!token.has_value()) return InvalidMetricsToken();
  const std::string scraper =
      s3::Sha256(absl::StrCat(HostOfAddress(requester.peer), " ", authorization));
  const SteadyTime now = RealClock().SteadyNow();
  bool known = false;
  {
    const absl::MutexLock lock(&mu_);
    std::erase_if(scrapers_,
                  [now](const auto& entry) { return now - entry.second > kScraperMemory; });
    known = scrapers_.contains(scraper);
  }
  absl::Status status = outage && known ? absl::OkStatus() : CheckKey(*token, request, requester);
  if (!status.ok() && HttpErrorOf(status).http_status >= 500) {
    return absl::UnavailableError("the access keys cannot be read");
  }
  const absl::MutexLock lock(&mu_);
  scrapers_.erase(scraper);
  if (status.ok() && scrapers_.size() < kScrapersMax) scrapers_.emplace(scraper, now);
  return status;
}

absl::Status MetricsApi::CheckKey(const MetricsToken& token, const s3::Request& request,
                                  Requester& requester) {
  s3::Rights& rights = service_.router().rights();
  const absl::StatusOr<std::string> secret = rights.SecretOf(token.access_key_id(), "");
  if (!secret.ok() && HttpErrorOf(secret.status()).http_status >= 500) return secret.status();
  if (!secret.ok() || !token.IsSignedWith(*secret)) return InvalidMetricsToken();
  requester.access_key_id = token.access_key_id();
  ASSIGN_OR_RETURN(const s3::iam::Principal principal,
                   rights.Identify(token.access_key_id(), "", RealClock().WallNow()));
  requester.account = principal.account;
  requester.grant = GrantOf(principal, request);
  requester.grant.action = "admin:Prometheus";
  ASSIGN_OR_RETURN(const Method method, Method::Named("GetStatus"));
  return Authorize(method, requester.grant);
}

metrics::Samples MetricsApi::Collect(bool outage) {
  metrics::Samples samples;
  s3::HealthChecks& health = service_.router().health();
  samples.Gauge("store_writable", "1 if /minio/health/cluster passes.",
                !outage && health.Passes(s3::HealthRoute::kWrite));
  samples.Gauge("store_readable", "1 if /minio/health/cluster/read passes.",
                !outage && health.Passes(s3::HealthRoute::kRead));
  samples.Gauge("process_uptime_seconds", "Time since this endpoint began to serve.",
                absl::ToDoubleSeconds(RealClock().SteadyNow() - started_));
  MeasureProcessIo(samples);
  if (!outage) {
    for (metrics::Sampler* const sampler : {&store_, &buckets_}) {
      sampler->Refresh(kMeasurementWait);
      sampler->AddTo(samples);
    }
  }
  std::vector<prometheus::MetricFamily> of_process = metrics::CollectAll();
  std::erase_if(of_process, [](const prometheus::MetricFamily& family) {
    return absl::StartsWith(family.name, "ballast_bucket") &&
           family.type == prometheus::MetricType::Gauge;
  });
  samples.Merge(of_process);
  return samples;
}

}  // namespace ballast::admin::minio
