// SPDX-License-Identifier: Apache-2.0
#include "admin/reports/event_report.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace ballast::admin {
namespace {

client::Findings FindingsAfter(absl::Duration age, const v1::GetEventBacklogResponse& group) {
  return EventFindings(SumEventBacklogs({group}), absl::UnixEpoch() + age);
}

TEST(EventReportTest, TheSeverityRisesBeforeAnythingIsDropped) {
  v1::GetEventBacklogResponse group;
  auto& backlog = *group.add_backlogs();
  const auto after = [&group](int minutes) { return FindingsAfter(absl::Minutes(minutes), group); };
  backlog.set_events(1);
  EXPECT_TRUE(after(14).empty());
  EXPECT_EQ(after(15).at(0).severity(), v1::Finding::SEVERITY_WARNING);
  backlog.set_failing_keys(1);
  EXPECT_EQ(after(1).at(0).severity(), v1::Finding::SEVERITY_WARNING);
  backlog.set_events(1000);
  EXPECT_TRUE(after(0).empty()) << "a burst with one failure";
  EXPECT_EQ(after(1).at(0).severity(), v1::Finding::SEVERITY_DEGRADED);
  backlog.set_used_percent(25);
  EXPECT_EQ(after(0).at(0).severity(), v1::Finding::SEVERITY_DEGRADED);
  backlog.set_used_percent(100);
  EXPECT_THAT(after(0).at(0).text(), ::testing::HasSubstr("new events are dropped"));
  EXPECT_EQ(after(0).at(0).severity(), v1::Finding::SEVERITY_CRITICAL);
}

TEST(EventReportTest, ABrokerIsReportedSoonAndOnlyItsChangesRefuseWrites) {
  v1::GetEventBacklogResponse group;
  auto& backlog = *group.add_backlogs();
  backlog.set_target("kafka:t");
  backlog.set_events(1);
  backlog.set_failing_keys(1);
  const auto text = [&group] { return FindingsAfter(absl::Seconds(10), group).at(0).text(); };
  EXPECT_THAT(text(), ::testing::StartsWith("broker 'kafka:t' has 1 undelivered event"));
  backlog.set_used_percent(100);
  EXPECT_THAT(text(), ::testing::EndsWith("writes are refused"));
  backlog.set_target("reads:kafka:t");
  EXPECT_THAT(text(), ::testing::MatchesRegex("broker 'kafka:t'.*events of reads are dropped"));
}

TEST(EventReportTest, ALossIsReportedForAWeek) {
  v1::GetEventBacklogResponse group;
  auto& loss = *group.add_losses();
  loss.set_target("t");
  loss.set_events(3);
  loss.set_last_unix_ms(5000);
  EXPECT_EQ(FindingsAfter(absl::Hours(167), group).at(0).text(),
            "webhook 't' lost 3 events between 1970-01-01T00:00:00Z and 1970-01-01T00:00:05Z");
  EXPECT_TRUE(FindingsAfter(absl::Hours(169), group).empty());
}

}  // namespace
}  // namespace ballast::admin
