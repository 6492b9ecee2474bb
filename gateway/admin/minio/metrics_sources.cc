// SPDX-License-Identifier: Apache-2.0
#include "gateway/admin/minio/metrics_sources.h"

#include <algorithm>
#include <cstdint>
#include <fstream>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "client/admin/capacity.h"
#include "client/admin/disk_states.h"
#include "client/admin/redundancy.h"
#include "client/object/versions.h"
#include "common/base/status_macros.h"
#include "gateway/s3/model/buckets.h"
#include "gateway/s3/model/quotas.h"

namespace ballast::admin::minio {
namespace {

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

}  // namespace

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

void MeasureProcessIo(metrics::Samples& samples) {
  std::ifstream file("/proc/self/io");
  std::string name;
  for (uint64_t value = 0; file >> name >> value;) {
    samples.Counter(absl::StrCat("io_", absl::StripSuffix(name, ":")), "From /proc/self/io.",
                    value);
  }
}

}  // namespace ballast::admin::minio
