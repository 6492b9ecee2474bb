// SPDX-License-Identifier: Apache-2.0
#include "gateway/replication/progress_metrics.h"

#include "absl/time/time.h"
#include "common/base/status_macros.h"
#include "gateway/replication/progress.h"
#include "gateway/s3/model/job_reports.h"

namespace ballast::s3 {
namespace {

constexpr absl::Duration kProgressInterval = absl::Seconds(5);

void CollectSources(const v1::admin::ReplicationStatus& status, metrics::Samples& samples) {
  for (const v1::admin::CopySource& source : status.sources()) {
    const metrics::Labels labels = {{"source", source.cluster_id()},
                                    {"source_bucket", source.source_bucket()},
                                    {"bucket", source.bucket()}};
    if (source.has_complete_unix_ms()) {
      samples.Gauge("ballast_copy_complete_timestamp_seconds",
                    "Every change of the source up to this Unix time has arrived here.",
                    static_cast<double>(source.complete_unix_ms()) / 1000, labels);
    }
    samples.Gauge("ballast_copy_source_silent", "1 if the source has stopped reporting.",
                  source.state() == "silent" ? 1 : 0, labels);
  }
  if (status.sources().empty() && status.retained_objects() == 0) return;
  samples.Gauge("ballast_copy_retained_bytes", "Size of the objects that sources have deleted.",
                status.retained_bytes(), {});
}

}  // namespace

ProgressMetrics::ProgressMetrics(client::Client& client)
    : client_(client), source_([this](metrics::Samples& samples) { Collect(samples); }) {
  job_.Start({.name = "replication_metrics", .interval = kProgressInterval},
             [this] { return ResultOfRecordJob(Measure()); });
}

ProgressMetrics::~ProgressMetrics() {
  stop_.Cancel();
  job_.Stop();
}

absl::Status ProgressMetrics::Measure() {
  ASSIGN_OR_RETURN(const auto measured, MeasureAllProgress(client_, &stop_));
  const absl::MutexLock lock(&mu_);
  status_ = measured.value_or(v1::admin::ReplicationStatus());
  return absl::OkStatus();
}

void ProgressMetrics::Collect(metrics::Samples& samples) {
  const absl::MutexLock lock(&mu_);
  CollectSources(status_, samples);
  for (const v1::admin::ReplicationProgress& target : status_.targets()) {
    const metrics::Labels labels = {{"bucket", target.bucket()},
                                    {"destination", target.destination()},
                                    {"remote_bucket", target.remote_bucket()}};
    if (target.has_complete_unix_ms()) {
      samples.Gauge("ballast_replication_complete_timestamp_seconds",
                    "Every change up to this Unix time has arrived at the destination.",
                    static_cast<double>(target.complete_unix_ms()) / 1000, labels);
    }
    samples.Gauge("ballast_replication_first_copy",
                  "1 until the objects from before the rule have arrived.",
                  target.has_complete_unix_ms() ? 0 : 1, labels);
    samples.Gauge("ballast_replication_pending_keys", "Keys with undelivered changes.",
                  target.pending_keys(), labels);
    samples.Gauge("ballast_replication_pending_bytes", "Size of the undelivered versions.",
                  target.pending_bytes(), labels);
    samples.Gauge("ballast_replication_failing_keys", "Pending keys whose last attempt failed.",
                  target.failing_keys(), labels);
    const v1::admin::CopyCheck& check = target.check();
    samples.Gauge("ballast_replication_check_timestamp_seconds",
                  "When the last check of the copy ended; 0 before the first.",
                  static_cast<double>(check.finished_unix_ms()) / 1000, labels);
    samples.Gauge("ballast_replication_check_differing_keys",
                  "Keys that differ at the destination and were not repaired.",
                  check.differing_keys(), labels);
    samples.Gauge("ballast_replication_check_repairs",
                  "Keys or buckets that the last and the running check have sent again.",
                  check.repaired_keys() + (check.lost_bucket() ? 1 : 0), labels);
    samples.Gauge("ballast_replication_check_failures", "Failed attempts of the check in a row.",
                  check.failures(), labels);
  }
}

}  // namespace ballast::s3
