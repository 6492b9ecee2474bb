// SPDX-License-Identifier: Apache-2.0
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "admin/methods/call.h"
#include "admin/usage/report.h"
#include "catalog/buckets/buckets.h"
#include "catalog/usage/ledger.h"
#include "common/env/clock.h"
#include "protos/admin_usage.pb.h"

namespace ballast::admin {
namespace {

absl::StatusOr<api::UsageReport> ReportUsage(Call& call, const api::ReportUsageRequest& request) {
  const absl::Time now = RealClock().WallNow();
  ASSIGN_OR_RETURN(const usage::Range range, usage::PlanRange(request, now));
  const bool by_key = request.by() == "key";
  std::vector<s3::Bucket> buckets;
  if (!by_key) {
    ASSIGN_OR_RETURN(buckets, s3::Buckets(call.client, &call.cancel).List());
  }
  std::optional<std::string> owner;
  if (call.reach == Reach::kOwnKeys) owner = call.grant.principal->id();
  usage::ReportBuilder builder(request, range, std::move(owner), buckets);

  const usage::Ledger ledger(call.client, &call.cancel);
  ASSIGN_OR_RETURN(
      uint32_t unreadable,
      ledger.Scan(range.resolution,
                  by_key || request.by() == "user" ? usage::kKeySeries : usage::kBucketSeries,
                  range.first, range.last, [&](int64_t interval, const usage::Record& record) {
                    builder.AddRequests(interval, record);
                  }));
  if (!by_key) {
    const bool ends_now = range.last == range.resolution.IntervalAt(now);
    ASSIGN_OR_RETURN(const uint32_t more,
                     ledger.Scan(range.resolution, usage::kStoredSeries, range.first,
                                 ends_now ? range.last : range.last + 1,
                                 [&](int64_t interval, const usage::Record& record) {
                                   builder.AddStored(interval, record);
                                 }));
    unreadable += more;
    if (ends_now) {
      ASSIGN_OR_RETURN(const usage::Record current, ledger.Measure(buckets));
      builder.AddStored(range.last + 1, current);
    }
  }
  api::UsageReport report = std::move(builder).Finish();
  report.set_unreadable_records(unreadable);
  return report;
}

}  // namespace

void AddUsageMethod(Handlers& handlers) { handlers.Add(ReportUsage); }

}  // namespace ballast::admin
