// SPDX-License-Identifier: Apache-2.0
#include "admin/minio/metrics_names.h"

#include <cstdint>
#include <map>
#include <vector>

#include "absl/algorithm/container.h"
#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "admin/message_json.h"
#include "admin/minio/json_fields.h"
#include "s3/auth/signature_v4.h"
#include "s3/observe/request_lines.h"

namespace ballast::admin::minio {
namespace {

constexpr unsigned kOnCluster = 1;
constexpr unsigned kOnNode = 2;
constexpr unsigned kOnBucket = 4;
constexpr unsigned kOnResource = 8;
constexpr unsigned kOnBoth = kOnCluster | kOnNode;

// One series of MinIO is the sum of those of `source` that have the same values of the labels `by`.
struct SeriesRule {
  absl::string_view source;
  unsigned pages;
  absl::string_view v2;                   // without "minio_"
  absl::string_view v3;                   // GROUP/NAME, which gives minio_GROUP_NAME
  absl::string_view by = "";              // with spaces between them
  absl::string_view status_classes = "";  // the first digits of the HTTP statuses that count
};

constexpr SeriesRule kSeriesRules[] = {
    {"store_writable", kOnCluster, "cluster_health_status", "/cluster/erasure-set/overall_health"},
    {"store_writable", kOnCluster, "cluster_health_erasure_set_status",
     "/cluster/erasure-set/health", "set"},
    {"store_writable", 0, "", "/cluster/erasure-set/write_health", "set"},
    {"store_readable", 0, "", "/cluster/erasure-set/read_health", "set"},
    {"store_min_replicas", kOnCluster, "cluster_write_quorum",
     "/cluster/erasure-set/overall_write_quorum"},
    {"store_min_replicas", kOnCluster, "cluster_health_erasure_set_write_quorum",
     "/cluster/erasure-set/write_quorum", "set"},
    {"store_disks_online", kOnCluster, "cluster_health_erasure_set_online_drives",
     "/cluster/erasure-set/online_drives_count", "set"},
    {"store_disks_online", kOnCluster, "cluster_drive_online_total",
     "/cluster/health/drives_online_count"},
    {"store_disks_offline", kOnCluster, "cluster_drive_offline_total",
     "/cluster/health/drives_offline_count"},
    {"store_disks", kOnCluster, "cluster_drive_total", "/cluster/health/drives_count"},
    {"store_nodes_online", kOnBoth, "cluster_nodes_online_total",
     "/cluster/health/nodes_online_count"},
    {"store_nodes_offline", kOnBoth, "cluster_nodes_offline_total",
     "/cluster/health/nodes_offline_count"},
    {"store_raw_bytes", kOnCluster, "cluster_capacity_raw_total_bytes",
     "/cluster/health/capacity_raw_total_bytes"},
    {"store_raw_free_bytes", kOnCluster, "cluster_capacity_raw_free_bytes",
     "/cluster/health/capacity_raw_free_bytes"},
    {"store_usable_bytes", kOnCluster, "cluster_capacity_usable_total_bytes",
     "/cluster/health/capacity_usable_total_bytes"},
    {"store_usable_free_bytes", kOnCluster, "cluster_capacity_usable_free_bytes",
     "/cluster/health/capacity_usable_free_bytes"},

    {"ballast_buckets", kOnCluster, "cluster_bucket_total", "/cluster/usage/objects/buckets_count"},
    {"ballast_bucket_size_bytes", kOnCluster, "cluster_usage_total_bytes",
     "/cluster/usage/objects/total_bytes"},
    {"ballast_bucket_objects", kOnCluster, "cluster_usage_object_total",
     "/cluster/usage/objects/count"},
    {"ballast_bucket_versions", kOnCluster, "cluster_usage_version_total",
     "/cluster/usage/objects/versions_count"},
    {"ballast_bucket_delete_markers", kOnCluster, "cluster_usage_deletemarker_total",
     "/cluster/usage/objects/delete_markers_count"},
    {"ballast_bucket_size_bytes", kOnBucket, "bucket_usage_total_bytes",
     "/cluster/usage/buckets/total_bytes", "bucket"},
    {"ballast_bucket_objects", kOnBucket, "bucket_usage_object_total",
     "/cluster/usage/buckets/objects_count", "bucket"},
    {"ballast_bucket_versions", kOnBucket, "bucket_usage_version_total",
     "/cluster/usage/buckets/versions_count", "bucket"},
    {"ballast_bucket_delete_markers", kOnBucket, "bucket_usage_deletemarker_total",
     "/cluster/usage/buckets/delete_markers_count", "bucket"},
    {"ballast_bucket_quota_bytes", kOnBucket, "bucket_quota_total_bytes",
     "/cluster/usage/buckets/quota_total_bytes", "bucket"},
    {"ballast_bucket_requests_total", kOnBucket, "bucket_requests_total", "/bucket/api/total",
     "bucket operation"},
    {"ballast_bucket_requests_total", kOnBucket, "bucket_requests_4xx_errors_total",
     "/bucket/api/4xx_errors_total", "bucket operation", "4"},
    {"ballast_bucket_requests_total", kOnBucket, "bucket_requests_5xx_errors_total",
     "/bucket/api/5xx_errors_total", "bucket operation", "5"},
    {"ballast_bucket_received_bytes_total", kOnBucket, "bucket_traffic_received_bytes",
     "/bucket/api/traffic_received_bytes", "bucket"},
    {"ballast_bucket_sent_bytes_total", kOnBucket, "bucket_traffic_sent_bytes",
     "/bucket/api/traffic_sent_bytes", "bucket"},

    {"ballast_s3_requests_total", kOnBoth, "s3_requests_total", "/api/requests/total", "operation"},
    {"ballast_s3_requests_total", kOnBoth, "s3_requests_errors_total", "/api/requests/errors_total",
     "operation", "45"},
    {"ballast_s3_requests_total", kOnBoth, "s3_requests_4xx_errors_total",
     "/api/requests/4xx_errors_total", "operation", "4"},
    {"ballast_s3_requests_total", kOnBoth, "s3_requests_5xx_errors_total",
     "/api/requests/5xx_errors_total", "operation", "5"},
    {"ballast_s3_admission_queued", kOnBoth, "s3_requests_waiting_total",
     "/api/requests/waiting_total"},
    {"ballast_s3_received_bytes_total", kOnBoth, "s3_traffic_received_bytes",
     "/api/requests/traffic_received_bytes"},
    {"ballast_s3_sent_bytes_total", kOnBoth, "s3_traffic_sent_bytes",
     "/api/requests/traffic_sent_bytes"},

    {"ballast_disk_capacity_bytes", kOnNode | kOnResource, "node_drive_total_bytes",
     "/system/drive/total_bytes", "disk"},
    {"disk_used_bytes", kOnNode | kOnResource, "node_drive_used_bytes", "/system/drive/used_bytes",
     "disk"},
    {"ballast_disk_available_bytes", kOnNode, "node_drive_free_bytes", "/system/drive/free_bytes",
     "disk"},
    {"ballast_disk_errors_total", kOnNode, "node_drive_errors_ioerror",
     "/system/drive/io_errors_total", "disk"},
    {"ballast_disk_errors_total", kOnNode, "node_drive_errors_availability",
     "/system/drive/availability_errors_total", "disk"},
    {"ballast_node_disk_up", 0, "", "/system/drive/health", "disk"},
    {"ballast_node_disk_up", kOnNode, "node_drive_online_total", "/system/drive/online_count"},
    {"node_disks_offline", kOnNode, "node_drive_offline_total", "/system/drive/offline_count"},
    {"node_disks", kOnNode, "node_drive_total", "/system/drive/count"},

    {"ballast_build_info", kOnBoth, "software_version_info", "", "version"},
    {"process_start_time_seconds", kOnBoth, "node_process_starttime_seconds",
     "/system/process/start_time_seconds"},
    {"process_uptime_seconds", kOnBoth, "node_process_uptime_seconds",
     "/system/process/uptime_seconds"},
    {"process_cpu_seconds_total", kOnBoth, "node_process_cpu_total_seconds",
     "/system/process/cpu_total_seconds"},
    {"process_resident_memory_bytes", kOnBoth, "node_process_resident_memory_bytes",
     "/system/process/resident_memory_bytes"},
    {"process_open_fds", kOnBoth, "node_file_descriptor_open_total",
     "/system/process/file_descriptor_open_total"},
    {"process_max_fds", kOnBoth, "node_file_descriptor_limit_total",
     "/system/process/file_descriptor_limit_total"},
    {"io_rchar", kOnBoth, "node_io_rchar_bytes", "/system/process/io_rchar_bytes"},
    {"io_wchar", kOnBoth, "node_io_wchar_bytes", "/system/process/io_wchar_bytes"},
    {"io_read_bytes", kOnBoth, "node_io_read_bytes", "/system/process/io_read_bytes"},
    {"io_write_bytes", kOnBoth, "node_io_write_bytes", "/system/process/io_write_bytes"},
    {"io_syscr", kOnBoth, "node_syscall_read_total", "/system/process/syscall_read_total"},
    {"io_syscw", kOnBoth, "node_syscall_write_total", "/system/process/syscall_write_total"},
};

// Groups without series respond too, so that their scrape jobs stay up.
constexpr absl::string_view kTopGroups[] = {"/api",         "/audit",   "/bucket", "/cluster",
                                            "/debug",       "/ilm",     "/logger", "/notification",
                                            "/replication", "/scanner", "/system"};

// MinIO does not count these as S3 requests.
constexpr absl::string_view kUncounted[] = {"Health", "Preflight", "Trace"};

absl::string_view LabelOf(const prometheus::ClientMetric& series, absl::string_view name) {
  for (const prometheus::ClientMetric::Label& label : series.label) {
    if (label.name == name) return label.value;
  }
  return "";
}

const prometheus::MetricFamily* FindFamily(const metrics::Samples& samples,
                                           absl::string_view name) {
  for (const prometheus::MetricFamily& family : samples.families()) {
    if (family.name == name) return &family;
  }
  return nullptr;
}

// The terms of the sums that no single metric has.
metrics::Samples DeriveTerms(const metrics::Samples& own) {
  constexpr char kUsedHelp[] = "Space that is not available for new chunks.";
  metrics::Samples terms;
  for (const prometheus::MetricFamily& family : own.families()) {
    for (const prometheus::ClientMetric& series : family.metric) {
      const double value = series.gauge.value;
      if (family.name == "ballast_disk_capacity_bytes") {
        terms.Gauge("disk_used_bytes", kUsedHelp, value, series.label);
      } else if (family.name == "ballast_disk_available_bytes") {
        terms.Gauge("disk_used_bytes", kUsedHelp, -value, series.label);
      } else if (family.name == "ballast_node_disk_up") {
        terms.Gauge("node_disks", "Disks of this node.", 1);
        terms.Gauge("node_disks_offline", "Failed or missing disks of this node.", 1 - value);
      } else if (family.name == "ballast_buckets" && value == 0) {
        for (const char* name : {"size_bytes", "objects", "versions", "delete_markers"}) {
          terms.Gauge(absl::StrCat("ballast_bucket_", name), "Sum over all buckets.", 0);
        }
      }
    }
  }
  return terms;
}

using SeriesKey = std::map<absl::string_view, std::string>;  // the values of the labels `by`

std::map<SeriesKey, double> SumsOf(const prometheus::MetricFamily& family, const SeriesRule& rule,
                                   const MetricsPage& page) {
  std::map<SeriesKey, double> sums;
  if (rule.by.empty()) sums[SeriesKey()] = 0;
  for (const prometheus::ClientMetric& series : family.metric) {
    const absl::string_view operation = LabelOf(series, "operation");
    const absl::string_view bucket = LabelOf(series, "bucket");
    if (absl::c_linear_search(kUncounted, operation) || (rule.by == "bucket" && bucket.empty()) ||
        (!page.bucket.empty() && bucket != page.bucket) ||
        (!rule.status_classes.empty() &&
         !absl::StrContains(rule.status_classes, LabelOf(series, "code").substr(0, 1)))) {
      continue;
    }
    SeriesKey key;
    for (const absl::string_view by : absl::StrSplit(rule.by, ' ', absl::SkipEmpty())) {
      key[by] = std::string(LabelOf(series, by));
    }
    sums[key] +=
        family.type == prometheus::MetricType::Counter ? series.counter.value : series.gauge.value;
  }
  return sums;
}

metrics::Labels LabelsFor(const SeriesRule& rule, bool v2, const SeriesKey& key,
                          const std::string& server) {
  metrics::Labels labels;
  for (const auto& [by, value] : key) {
    if (by == "operation") {
      const std::string name(s3::MinioOperationName(value));
      labels.push_back({v2 ? "api" : "name", v2 ? absl::AsciiStrToLower(name) : name});
    } else if (by == "set") {
      labels.push_back({v2 ? "pool" : "pool_id", "0"});
      labels.push_back({v2 ? "set" : "set_id", "0"});
    } else {
      labels.push_back({by == "disk" ? "drive" : std::string(by), value});
    }
  }
  if (v2 || !absl::StartsWith(rule.v3, "/cluster/")) labels.push_back({"server", server});
  if (!v2 && absl::StrContains(rule.v3, "/api/")) labels.push_back({"type", "s3"});
  return labels;
}

constexpr size_t kAuthorizationBytesMax = 4096;
constexpr absl::string_view kBearerScheme = "Bearer ";

// Null if it is malformed.
Value DecodeTokenPart(absl::string_view part) {
  std::string text;
  if (!absl::WebSafeBase64Unescape(part, &text)) return nullptr;
  const auto value = ParseJson(text);
  return value.ok() ? *value : Value();
}

}  // namespace

std::optional<MetricsPage> FindMetricsPage(absl::string_view path) {
  if (path == "/minio/v2/metrics/cluster") return MetricsPage{.v2 = kOnCluster};
  if (path == "/minio/v2/metrics/node") return MetricsPage{.v2 = kOnNode};
  if (path == "/minio/v2/metrics/bucket") return MetricsPage{.v2 = kOnBucket};
  if (path == "/minio/v2/metrics/resource") return MetricsPage{.v2 = kOnResource};
  if (!absl::ConsumePrefix(&path, "/minio/metrics/v3")) return std::nullopt;
  absl::ConsumeSuffix(&path, "/");
  if (!path.empty() && !absl::c_linear_search(kTopGroups, path.substr(0, path.find('/', 1)))) {
    return std::nullopt;
  }
  if (absl::ConsumePrefix(&path, "/bucket/api/")) {
    return MetricsPage{.v3 = "/bucket/api", .bucket = std::string(path)};
  }
  return MetricsPage{.v3 = std::string(path)};
}

metrics::Samples TranslateMetrics(const metrics::Samples& own, const MetricsPage& page,
                                  const std::string& server) {
  const metrics::Samples terms = DeriveTerms(own);
  const bool v2 = page.v2 != 0;
  metrics::Samples result;
  for (const SeriesRule& rule : kSeriesRules) {
    if (v2 ? (rule.pages & page.v2) == 0 : !absl::StartsWith(rule.v3, page.v3 + "/")) continue;
    const prometheus::MetricFamily* family = FindFamily(own, rule.source);
    if (family == nullptr) family = FindFamily(terms, rule.source);
    if (family == nullptr) continue;
    const std::string name = v2 ? absl::StrCat("minio_", rule.v2)
                                : "minio" + absl::StrReplaceAll(rule.v3, {{"/", "_"}, {"-", "_"}});
    const std::string help = absl::StartsWith(rule.source, "ballast_")
                                 ? absl::StrCat("From ", rule.source, ".")
                                 : family->help;
    for (const auto& [key, sum] : SumsOf(*family, rule, page)) {
      if (family->type == prometheus::MetricType::Counter) {
        result.Counter(name, help, sum, LabelsFor(rule, v2, key, server));
      } else {
        result.Gauge(name, help, sum, LabelsFor(rule, v2, key, server));
      }
    }
  }
  return result;
}

std::optional<MetricsToken> MetricsToken::Parse(absl::string_view authorization, absl::Time now) {
  if (authorization.size() > kAuthorizationBytesMax ||
      !absl::StartsWithIgnoreCase(authorization, kBearerScheme)) {
    return std::nullopt;
  }
  const std::vector<absl::string_view> parts =
      absl::StrSplit(absl::StripAsciiWhitespace(authorization.substr(kBearerScheme.size())), '.');
  MetricsToken token;
  if (parts.size() != 3 || !absl::WebSafeBase64Unescape(parts[2], &token.signature_)) {
    return std::nullopt;
  }
  const Value header = DecodeTokenPart(parts[0]);
  const Value payload = DecodeTokenPart(parts[1]);
  if (!header.is_object() || !payload.is_object()) return std::nullopt;
  Fields claims(payload);
  token.algorithm_ = Fields(header).Text("alg");
  token.access_key_id_ = claims.Text("sub");
  token.signed_text_ = absl::StrCat(parts[0], ".", parts[1]);
  const auto seconds = static_cast<uint64_t>(absl::ToUnixSeconds(now));
  const bool valid = (token.algorithm_ == "HS512" || token.algorithm_ == "HS256") &&
                     !token.access_key_id_.empty() && claims.Text("iss") == "prometheus" &&
                     (!payload.contains("exp") || seconds < claims.Number("exp")) &&
                     claims.Number("nbf") <= seconds;
  if (!valid || !claims.status().ok()) return std::nullopt;
  return token;
}

bool MetricsToken::IsSignedWith(absl::string_view secret) const {
  const auto sign = algorithm_ == "HS512" ? s3::HmacSha512 : s3::HmacSha256;
  return !secret.empty() && s3::EqualSecrets(sign(secret, signed_text_), signature_);
}

}  // namespace ballast::admin::minio
