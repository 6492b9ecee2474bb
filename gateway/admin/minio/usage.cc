// SPDX-License-Identifier: Apache-2.0
#include <cstdint>

#include "common/base/status_macros.h"
#include "common/env/clock.h"
#include "gateway/admin/minio/handlers.h"
#include "gateway/admin/minio/json_fields.h"
#include "protos/admin_s3.pb.h"

namespace ballast::admin::minio {

Body DescribeUsage(Exchange& exchange) {
  ASSIGN_OR_RETURN(const auto all,
                   exchange.Call<api::ListBucketsResponse>(api::ListBucketsRequest()));
  Value buckets = Value::object();
  for (const api::Bucket& bucket : all.buckets()) {
    const uint64_t versions =
        bucket.objects() + bucket.noncurrent_versions() + bucket.delete_markers();
    buckets[bucket.name()] = {{"size", bucket.object_bytes() + bucket.noncurrent_bytes()},
                              {"objectsCount", bucket.objects()},
                              {"versionsCount", bucket.versioning() == "off" ? 0 : versions},
                              {"deleteMarkersCount", bucket.delete_markers()}};
  }
  const auto sum = [&buckets](const char* name) {
    uint64_t total = 0;
    for (const Value& bucket : buckets) total += bucket[name].get<uint64_t>();
    return total;
  };
  return TextOf({{"lastUpdate", TimeText(absl::ToUnixMillis(RealClock().WallNow()))},
                 {"objectsTotalSize", sum("size")},
                 {"objectsCount", sum("objectsCount")},
                 {"versionsCount", sum("versionsCount")},
                 {"deleteMarkersCount", sum("deleteMarkersCount")},
                 {"bucketsCount", all.buckets_size()},
                 {"bucketsUsageInfo", buckets}});
}

}  // namespace ballast::admin::minio
