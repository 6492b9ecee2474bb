// SPDX-License-Identifier: Apache-2.0
#include "admin/methods/call.h"
#include "protos/admin_usage.pb.h"

namespace ballast::admin {
namespace {

absl::StatusOr<api::UsageReport> ReportUsage(Call&, const api::ReportUsageRequest&) {
  return absl::UnimplementedError("this server does not count usage");
}

}  // namespace

void AddUsageMethod(Handlers& handlers) { handlers.Add(ReportUsage); }

}  // namespace ballast::admin
