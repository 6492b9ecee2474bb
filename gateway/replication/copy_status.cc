// SPDX-License-Identifier: Apache-2.0
#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "absl/time/time.h"
#include "client/admin/records.h"
#include "client/object/all_shards.h"
#include "common/base/status_macros.h"
#include "common/env/clock.h"
#include "common/types/unbucketed.h"
#include "gateway/replication/progress.h"
#include "gateway/s3/model/copy_sources.h"
#include "protos/history.pb.h"

// The status of a store as the copy of others.

namespace ballast::s3 {
namespace {

constexpr uint64_t kSourceSilentMs = 300'000;

v1::admin::CopySource SourceMessage(const SourceReport& report, uint64_t now_unix_ms) {
  v1::admin::CopySource source;
  source.set_cluster_id(report.cluster_id);
  source.set_name(report.name);
  if (report.bucket != kUnbucketed) {
    source.set_bucket(report.bucket);
    source.set_source_bucket(report.source_bucket);
  }
  if (report.complete_unix_ms != 0) source.set_complete_unix_ms(report.complete_unix_ms);
  source.set_reported_unix_ms(report.reported_unix_ms);
  const bool is_silent = report.reported_unix_ms + kSourceSilentMs < now_unix_ms;
  source.set_state(report.ended ? "ended" : is_silent ? "silent" : "receiving");
  source.set_partial(report.partial);
  return source;
}

absl::Status AddRetained(client::Client& client, v1::admin::ReplicationStatus& status,
                         client::Cancellation* cancel) {
  ASSIGN_OR_RETURN(const auto groups,
                   client::AskAllShards<v1::GetHistoryResponse>(
                       client.metadata(), v1::GetHistoryRequest(), {cancel, {}}));
  for (const v1::GetHistoryResponse& group : groups) {
    status.set_retained_objects(status.retained_objects() + group.retained_entries());
    status.set_retained_bytes(status.retained_bytes() + group.retained_bytes());
  }
  return absl::OkStatus();
}

}  // namespace

absl::Status AddCopySources(client::Client& client, v1::admin::ReplicationStatus& status,
                            client::Cancellation* cancel) {
  const absl::StatusOr<bool> promoted = IsPromotedCopy(client, cancel);
  if (!client::IsUnreadableRecord(promoted.status())) RETURN_IF_ERROR(promoted.status());
  status.set_promoted(promoted.value_or(false));
  ASSIGN_OR_RETURN(const std::vector<SourceReport> reports, ReadSourceReports(client, cancel));
  const auto now_unix_ms = static_cast<uint64_t>(absl::ToUnixMillis(RealClock().WallNow()));
  std::map<std::string, uint64_t> of_all;  // by cluster; their reports come first
  for (const SourceReport& report : reports) {
    if (report.bucket == kUnbucketed) {
      of_all[report.cluster_id] = report.measured_unix_ms;
      if (status.promoted()) continue;
    } else {
      // A rule for all buckets has taken over the bucket's own.
      if (report.bucket == report.source_bucket &&
          of_all[report.cluster_id] > report.measured_unix_ms)
        continue;
      const absl::StatusOr<Bucket> bucket = Buckets(client, cancel).FindCurrent(report.bucket);
      if (absl::IsNotFound(bucket.status()) ||
          (bucket.ok() && bucket->created_unix_ms > report.reported_unix_ms)) {
        continue;
      }
    }
    *status.add_sources() = SourceMessage(report, now_unix_ms);
  }
  return AddRetained(client, status, cancel);
}

}  // namespace ballast::s3
