// SPDX-License-Identifier: Apache-2.0
#include "common/env/periodic_job.h"

#include "absl/synchronization/notification.h"
#include "common/env/clock.h"
#include "gmock/gmock.h"

namespace ballast {
namespace {

class JobHealthTest : public ::testing::Test {
 protected:
  void Repeat(int runs, const JobResult& result) {
    for (int i = 0; i < runs; ++i)
      now_ = now_ + ApplyJobResult(result, now_, absl::UnixEpoch(), job_);
  }
  std::string Finding() const {
    std::string text;
    for (const JobProblem& one : AssessJobs({job_, job_}, now_))
      text += one.text + "; " + one.remedy;
    return text;
  }

  JobState job_{.options = {.name = "sweep", .interval = absl::Seconds(1), .remedy = "fix it"}};
  SteadyTime now_;
};

TEST_F(JobHealthTest, AnOutageIsReportedAfterTwoMinutesUntilTheNextSuccess) {
  Repeat(120, absl::UnavailableError("down"));
  Repeat(1, absl::OkStatus());
  Repeat(120, absl::UnavailableError("down"));
  EXPECT_EQ(Finding(), "");
  Repeat(1, absl::UnavailableError("still\ndown"));
  EXPECT_EQ(Finding(),
            "the background job sweep (last success: 1970-01-01 00:00:00 UTC) keeps failing: "
            "still\\ndown; fix it");
  Repeat(1, absl::OkStatus());
  EXPECT_EQ(Finding(), "");
  EXPECT_EQ(job_.runs, 243u);
  EXPECT_EQ(job_.failures, 241u);
}

TEST_F(JobHealthTest, OtherErrorsAreReportedSooner) {
  Repeat(59, absl::PermissionDeniedError("denied"));
  EXPECT_EQ(Finding(), "");
  Repeat(1, absl::PermissionDeniedError("denied"));
  EXPECT_THAT(Finding(), ::testing::HasSubstr("none since the start) keeps failing: denied"));
}

TEST_F(JobHealthTest, ARareJobIsRetriedSoonAndNeedsThreeFailures) {
  job_.options.interval = absl::Hours(24);
  Repeat(1, absl::UnavailableError("down"));
  EXPECT_EQ(now_.SinceOrigin(), absl::Minutes(1));
  now_ = now_ + absl::Hours(1);
  Repeat(1, absl::UnavailableError("down"));
  EXPECT_FALSE(IsJobFailing(job_, now_));
  Repeat(1, absl::UnavailableError("down"));
  EXPECT_TRUE(IsJobFailing(job_, now_));
}

TEST_F(JobHealthTest, SkippedRunsAndOlderServersChangeNothing) {
  Repeat(200, absl::UnimplementedError("older release"));
  EXPECT_EQ(job_.runs, 0u);
  Repeat(200, absl::UnavailableError("down"));
  JobResult idle(absl::OkStatus());
  idle.skipped = true;
  Repeat(1, idle);
  EXPECT_TRUE(IsJobFailing(job_, now_));
}

TEST_F(JobHealthTest, AMoreSpecificFindingCoversFailuresButNoHang) {
  JobResult result(absl::DataLossError("damaged"));
  result.has_own_finding = true;
  Repeat(200, result);
  EXPECT_TRUE(IsJobFailing(job_, now_));
  job_.last_progress = now_ - absl::Minutes(9);
  EXPECT_EQ(Finding(), "");
  job_.last_progress = now_ - absl::Minutes(10);
  EXPECT_THAT(Finding(), ::testing::HasSubstr("no progress for more than 10m"));
}

TEST_F(JobHealthTest, AnOutsideServiceIsReportedAtOnceAndUntilASuccess) {
  JobResult result(absl::UnavailableError("kms_vault: sealed"));
  result.finding = 57;
  Repeat(1, result);
  EXPECT_THAT(AssessJobs({job_}, now_),
              ::testing::ElementsAre(JobProblem{"kms_vault: sealed", job_.options.remedy, 57}));
  result.status = absl::OkStatus();
  Repeat(1, result);
  EXPECT_EQ(Finding(), "");
}

TEST(PeriodicJobTest, AHungJobIsReportedAndDelaysNoOther) {
  absl::Notification entered, released, repeated;
  int runs = 0;
  PeriodicJob hung, other;
  hung.Start({.name = "hung", .interval = absl::Hours(1)}, [&] {
    entered.Notify();
    released.WaitForNotification();
    return absl::OkStatus();
  });
  entered.WaitForNotification();
  other.Start({.name = "other", .interval = absl::ZeroDuration()}, [&] {
    if (++runs == 3) repeated.Notify();
    return absl::OkStatus();
  });
  repeated.WaitForNotification();
  other.Stop();
  EXPECT_TRUE(AssessJobs(ListJobs(), RealClock().SteadyNow()).empty());
  EXPECT_EQ(AssessJobs(ListJobs(), RealClock().SteadyNow() + absl::Hours(1)).size(), 1u);
  released.Notify();
  hung.Stop();
  EXPECT_TRUE(ListJobs().empty());
}

TEST(PeriodicJobTest, WakesDuringARunCauseOneMoreRun) {
  absl::Notification finished;
  int runs = 0;
  PeriodicJob job;
  job.Start({.name = "woken", .interval = absl::InfiniteDuration(), .first_delay = absl::Hours(1)},
            [&] {
              if (++runs == 1) {
                job.Wake();
                job.Wake();
                job.Post([&] { finished.Notify(); });
              }
              return absl::OkStatus();
            });
  job.Wake();
  finished.WaitForNotification();
  job.Stop();
  job.Wake();
  EXPECT_EQ(runs, 2);
}

}  // namespace
}  // namespace ballast
