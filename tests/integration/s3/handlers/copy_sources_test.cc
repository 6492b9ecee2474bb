// SPDX-License-Identifier: Apache-2.0
#include "catalog/config/standby_role.h"

#include "replication/source_reports.h"
#include "tests/integration/s3/handlers/handler_case.h"

namespace ballast::harness {
namespace {

class CopySourcesTest : public HandlerCase {};

TEST_F(CopySourcesTest, ASilentSourceIsAFindingWithItsLatestReport) {
  const auto report = [&](uint64_t complete_unix_ms, uint64_t measured_unix_ms) {
    return s3::StoreSourceReport(store_.client(), {"id", "home", ".unbucketed", ".unbucketed",
                                                   complete_unix_ms, measured_unix_ms, 9000})
        .ok();
  };
  const auto findings = [&] {
    return store_.Admin("GetStatus", Json::object()).at("findings").dump();
  };
  ASSERT_TRUE(report(2000, 3000));
  EXPECT_THAT(findings(), ::testing::HasSubstr("home: complete up to 1970-01-01T00:00:02.000Z"));
  ASSERT_TRUE(report(0, 5000));
  ASSERT_TRUE(report(4000, 4000));  // another endpoint's, which was delayed
  EXPECT_THAT(findings(), ::testing::HasSubstr("home: not complete; no report since"));
  store_.Admin("ForgetSource", {{"source", "home"}});
  EXPECT_THAT(findings(), ::testing::Not(::testing::HasSubstr("SOURCE_SILENT")));
}

TEST_F(CopySourcesTest, BadRequestsChangeNothing) {
  root_.Put(object_, "data").Must();
  EXPECT_EQ(root_.Post(object_ + "?ballast-retain", "").status, 400);
  EXPECT_EQ(
      root_.Post(object_ + "?ballast-retain", "", {{"x-amz-ballast-peer", "0123456789abcdef"}})
          .status,
      412);
  EXPECT_EQ(root_.Post(object_ + "?ballast-source&report=7", "").status, 400);
  EXPECT_EQ(root_.Get(object_).body, "data");
}

TEST(SourceReportsTest, TheWholeStoreIsAsCompleteAsItsLeastCompleteBucket) {
  s3::BoundTargets found;
  found.store_rules.push_back({"far"});
  v1::admin::ReplicationStatus status;
  const auto add = [&](bool from_all, uint64_t complete_unix_ms) {
    found.targets.emplace_back().target = {
        .destination = "far", .from_all = from_all, .rules = {{.id = "all"}}};
    status.add_targets()->set_complete_unix_ms(complete_unix_ms);
    return s3::PlanSourceReports(found, status, {.measured_unix_ms = 50})
        .at("far")
        .back()
        .complete_unix_ms;
  };
  EXPECT_EQ(add(true, 60), 50U) << "a bucket may have been created meanwhile";
  EXPECT_EQ(add(true, 40), 40U);
  EXPECT_EQ(add(false, 30), 40U);
  EXPECT_EQ(add(true, 0), 0U);
}

}  // namespace
}  // namespace ballast::harness
