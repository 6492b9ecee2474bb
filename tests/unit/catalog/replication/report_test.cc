// SPDX-License-Identifier: Apache-2.0
#include <cstdint>
#include <string>

#include "admin/reports/replication_report.h"
#include "gtest/gtest.h"

namespace ballast::admin {
namespace {

using v1::Finding;

constexpr uint64_t kMinuteMs = 60'000;

api::ReplicationProgress& AddPending(api::ReplicationStatus& status, const std::string& bucket,
                                     uint64_t minutes_behind) {
  status.set_unix_ms(60 * kMinuteMs);
  api::ReplicationProgress& target = *status.add_targets();
  target.set_bucket(bucket);
  target.set_destination("far");
  target.set_remote_bucket("copy");
  target.set_pending_keys(1);
  target.set_complete_unix_ms(status.unix_ms() - minutes_behind * kMinuteMs);
  return target;
}

TEST(ReplicationReportTest, OneFindingNamesTheTargetThatIsFurthestBehind) {
  api::ReplicationStatus status;
  AddPending(status, "recent", 15);
  api::GetStatusResponse response;
  AddReplicationStatus(status, response);
  EXPECT_EQ(response.findings_size(), 0);
  AddPending(status, "old", 16);
  AddPending(status, "oldest", 50);
  AddReplicationStatus(status, response);
  ASSERT_EQ(response.findings_size(), 1);
  EXPECT_EQ(response.findings(0).code(), Finding::CODE_REPLICATION_BEHIND);
  EXPECT_EQ(response.findings(0).text(),
            "replication of oldest -> far/copy (and 1 more) is complete only up to "
            "1970-01-01T00:10:00.000Z");
  EXPECT_EQ(response.redundancy().warnings_size(), 1);
}

TEST(ReplicationReportTest, FindingsStayOrderedBySeverity) {
  api::ReplicationStatus status;
  api::ReplicationProgress& target = AddPending(status, "photos", 0);
  target.clear_complete_unix_ms();
  target.set_failing_keys(1);
  api::GetStatusResponse response;
  response.add_findings()->set_severity(Finding::SEVERITY_DEGRADED);
  response.add_findings()->set_severity(Finding::SEVERITY_NOTICE);
  AddReplicationStatus(status, response);
  ASSERT_EQ(response.findings_size(), 4);
  EXPECT_EQ(response.findings(1).code(), Finding::CODE_REPLICATION_FAILING);
  EXPECT_EQ(response.findings(3).code(), Finding::CODE_REPLICATION_BEHIND);
  EXPECT_EQ(ProgressText(target), "not complete while keys fail; 1 key and 0 B pending; 1 failing");
}

}  // namespace
}  // namespace ballast::admin
