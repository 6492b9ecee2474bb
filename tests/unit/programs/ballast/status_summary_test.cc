// SPDX-License-Identifier: Apache-2.0
#include "programs/ballast/output/status_summary.h"

#include <algorithm>
#include <string>

#include "absl/strings/str_cat.h"
#include "client/health/findings.h"
#include "common/base/byte_units.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace ballast::client {
namespace {

using ::testing::HasSubstr;
using ::testing::Not;
using ::testing::StartsWith;
using v1::Finding;

class StatusSummaryTest : public ::testing::Test {
 protected:
  StatusSummaryTest() {
    status_.set_config_version(1);
    status_.mutable_redundancy()->set_headline("survives the loss of any 2 disks");
    status_.mutable_capacity()->set_usable_bytes(MiB(500));
    status_.mutable_capacity()->set_data_fragments(4);
    status_.mutable_capacity()->set_parity_fragments(2);
    status_.mutable_space()->set_buckets(2);
    status_.mutable_space()->set_objects(7);
    status_.mutable_space()->set_object_bytes(MiB(20));
  }

  void Add(Finding::Code code, Finding::Severity severity, const std::string& text,
           const std::string& remedy = "") {
    *status_.add_findings() = MakeFinding(code, severity, {}, text, {remedy});
  }
  std::string Summary() const { return StatusSummaryText(status_); }

  v1::admin::GetStatusResponse status_;
};

TEST_F(StatusSummaryTest, AHealthyStoreTakesThreeLines) {
  status_.mutable_space()->set_undo_bytes(MiB(10));
  status_.mutable_space()->mutable_disks()->set_store_bytes(MiB(64));
  EXPECT_EQ(Summary(),
            "healthy: survives the loss of any 2 disks\n"
            "stored    2 buckets, 7 objects (20 MiB), undo (10 MiB); takes 64 MiB with redundancy "
            "and metadata\n"
            "usable    500 MiB at most for new objects, with 4+2 erasure coding\n");
}

TEST_F(StatusSummaryTest, TheWorstFindingGivesTheVerdict) {
  Add(Finding::CODE_SPACE_SAVINGS, Finding::SEVERITY_NOTICE, "a");
  EXPECT_THAT(Summary(), StartsWith("healthy"));
  Add(Finding::CODE_DISK_FULL, Finding::SEVERITY_WARNING, "b");
  EXPECT_THAT(Summary(), StartsWith("needs attention"));
  EXPECT_THAT(Summary(), HasSubstr("\nwarning   b\nadvice    a\n"));
  Add(Finding::CODE_REDUNDANCY_UNKNOWN, Finding::SEVERITY_UNKNOWN, "c");
  EXPECT_THAT(Summary(), StartsWith("UNKNOWN"));
  EXPECT_THAT(Summary(), Not(HasSubstr("advice")));
  Add(Finding::CODE_DISK_FAILED, Finding::SEVERITY_DEGRADED, "d");
  EXPECT_THAT(Summary(), StartsWith("DEGRADED"));
  Add(Finding::CODE_EVENT_BACKLOG, Finding::SEVERITY_CRITICAL, "e");
  EXPECT_THAT(Summary(), StartsWith("FAILING"));
}

TEST_F(StatusSummaryTest, AWarningIsTheFirstReasonForAttention) {
  Add(Finding::CODE_SPACE_SAVINGS, Finding::SEVERITY_NOTICE, "space can be saved", "save it");
  Add(Finding::CODE_JOB_FAILING, Finding::SEVERITY_WARNING, "a job fails");
  Add(Finding::CODE_DISK_FULL, Finding::SEVERITY_WARNING, "/d1 is full", "add a disk");
  EXPECT_THAT(
      Summary(),
      StartsWith("needs attention: /d1 is full; the store survives the loss of any 2 disks\n"));
}

TEST_F(StatusSummaryTest, ManyFindingsAreFoldedAndTheDetailsHaveThemAll) {
  Add(Finding::CODE_OBJECTS_LACK_COPIES, Finding::SEVERITY_DEGRADED, "objects lack copies");
  for (int i = 0; i < 100; ++i) {
    Add(Finding::CODE_DISK_FAILED, Finding::SEVERITY_DEGRADED, absl::StrCat("/d", i, " failed"),
        "replace it");
    Add(static_cast<Finding::Code>(1 + i % 20), Finding::SEVERITY_NOTICE, absl::StrCat(i, " too"));
  }
  const std::string text = Summary();
  EXPECT_EQ(std::count(text.begin(), text.end(), '\n'), 9) << text;
  EXPECT_THAT(text, HasSubstr("problem   /d0 failed (and 99 similar); replace it\n"
                              "problem   objects lack copies\n"));
  EXPECT_THAT(text, HasSubstr("more      'ballast status --verbose'"));
  const std::string details = StatusDetailsText(status_);
  for (const Finding& finding : status_.findings()) EXPECT_THAT(details, HasSubstr(finding.text()));
}

TEST_F(StatusSummaryTest, WhatIsNotKnownIsNotShownAsZero) {
  status_.mutable_space()->set_unsized_objects(1);
  EXPECT_THAT(Summary(), HasSubstr("7 objects (at least 20 MiB)"));
  status_.clear_space();
  status_.clear_capacity();
  EXPECT_THAT(Summary(), HasSubstr("stored    not known now\nusable    not known now\n"));
}

TEST_F(StatusSummaryTest, MoreAffectedThanStoredObjectsAreExplained) {
  status_.mutable_redundancy()->set_objects_below_wanted(7);
  EXPECT_THAT(Summary(), Not(HasSubstr("also count")));
  status_.mutable_redundancy()->set_objects_below_wanted(8);
  EXPECT_THAT(Summary(), HasSubstr("old versions and unfinished writes also count"));
}

TEST_F(StatusSummaryTest, TheWorkOfAllGroupsIsOneLine) {
  for (int64_t group = 1; group <= 3; ++group) {
    v1::GetMaintenanceResponse& state = *status_.add_maintenance()->mutable_state();
    state.mutable_repair()->set_bytes_short(MiB(10));
    state.mutable_repair()->set_eta_ms(group * 1000);
    for (const char* id : {"a", "b"}) {
      v1::DrainState& drain = *state.add_drains();
      drain.set_server_id(id);
      drain.set_bytes_left(MiB(10));
      drain.set_eta_ms(group == 2 ? -1 : 1000);
    }
  }
  EXPECT_THAT(
      Summary(),
      HasSubstr("\nactivity  repairing (30 MiB left, ETA 3s); draining 2 disks (60 MiB left)\n"));
}

TEST_F(StatusSummaryTest, AConversionThatWaitsIsNotShownAsRunning) {
  v1::ProtectionState& state = *status_.add_maintenance()->mutable_state()->mutable_protection();
  state.set_converting(true);
  state.set_shards_left(1);
  EXPECT_THAT(Summary(), HasSubstr("activity  converting objects"));
  state.set_waiting_for("it takes 6 working disks with free space");
  EXPECT_THAT(Summary(), HasSubstr("activity  a conversion is waiting"));
}

TEST_F(StatusSummaryTest, TheDetailsGiveALongWaitInDays) {
  constexpr int64_t kSevenDaysMs = int64_t{7} * 86'400'000;
  v1::GetMaintenanceResponse& state = *status_.add_maintenance()->mutable_state();
  state.set_doomed_bytes(1);
  state.set_doomed_first_ms(kSevenDaysMs - 90'000);
  state.set_doomed_last_ms(kSevenDaysMs - 1000);
  EXPECT_THAT(StatusDetailsText(status_), HasSubstr("become free in 7d;"));
}

}  // namespace
}  // namespace ballast::client
