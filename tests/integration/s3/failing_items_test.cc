// SPDX-License-Identifier: Apache-2.0
// A bucket, object or upload that keeps failing is reported, and does not keep a job from the others.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <atomic>
#include <filesystem>
#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/match.h"
#include "absl/time/clock.h"
#include "catalog/buckets/replication_store.h"
#include "catalog/records/records.h"
#include "catalog/records/storage.h"
#include "client/health/machine_findings.h"
#include "common/env/periodic_job.h"
#include "common/rpc/server/direct_call.h"
#include "common/types/error.h"
#include "common/types/limits.h"
#include "common/types/rpc_method.h"
#include "replication/delivery/key_sender.h"
#include "s3/lifecycle.h"
#include "s3/observe/request_log.h"
#include "tests/integration/s3/store_harness.h"

namespace ballast::harness {
namespace {

using ::testing::HasSubstr;

class FailingItemsTest : public ::testing::Test {
 protected:
  // Connects `client_`, whose calls of masters fail if `refuses` says so.
  void Connect(std::function<bool(const MethodCall&)> refuses) {
    client::ClientOptions options;
    options.cluster = {store_.rpc_address()};
    options.direct_call = [refuses = std::move(refuses)](
                              const std::string&,
                              const MethodCall& call) -> std::shared_ptr<DirectCall> {
      if (!refuses(call)) return nullptr;
      return DirectCallOf<v1::BatchRequest, v1::BatchResponse>::Start(
          v1::BatchRequest(), [](DirectCall* own, auto*, auto*) {
            own->Finish(InvalidArgument("refused by the test"));
          });
    };
    client_ = client::Client::Connect(options).value();
  }
  void RefuseChangesOf(const std::string& key) {
    Connect([key](const MethodCall& call) {
      const std::string name(call.method.name());
      return (name == "Batch" || name == "DeleteObject" || name == "PutInline" ||
              name == "BeginWrite") &&
             absl::StrContains(call.request.SerializeAsString(), key);
    });
  }
  absl::Status SweepNextWeek(const std::string& action) {
    root_
        .Put("/files?lifecycle", "<LifecycleConfiguration><Rule><Status>Enabled</Status><Filter/>" +
                                     action + "</Rule></LifecycleConfiguration>")
        .Must();
    s3::Buckets buckets(*client_);
    return s3::Lifecycle(*client_, buckets).Sweep(absl::Now() + absl::Hours(24 * 7));
  }

  TestStore store_;
  const Actor root_ = store_.Root();
  std::unique_ptr<client::Client> client_;
};

TEST_F(FailingItemsTest, LifecycleReachesThePagesAfterAnObjectThatCannotBeDeleted) {
  root_.Put("/files").Must();
  std::vector<client::BatchOperation> puts(kListPageMax + 1);
  for (size_t i = 0; i < puts.size(); ++i) {
    puts[i].kind = client::BatchOperation::Kind::kPut;
    puts[i].key = "files/" + std::to_string(i);
  }
  for (const auto& result : store_.client().Batch(puts, nullptr)) ASSERT_TRUE(result.ok());
  root_.Put("/files/last").Must();
  RefuseChangesOf("files/0");
  EXPECT_THAT(SweepNextWeek("<Expiration><Days>1</Days></Expiration>").ToString(),
              HasSubstr("refused by the test"));
  EXPECT_EQ(root_.Head("/files/0").status, 200);
  EXPECT_EQ(root_.Head("/files/last").status, 404);
}

TEST_F(FailingItemsTest, LifecycleServesOtherBucketsBetweenThePagesOfALargeOne) {
  const std::string action = "<Expiration><Days>1</Days></Expiration>";
  root_.Put("/files").Must();
  root_.Put("/small").Must();
  root_
      .Put("/small?lifecycle", "<LifecycleConfiguration><Rule><Status>Enabled</Status><Filter/>" +
                                   action + "</Rule></LifecycleConfiguration>")
      .Must();
  std::vector<client::BatchOperation> puts(kListPageMax);
  for (size_t i = 0; i < puts.size(); ++i) {
    puts[i].kind = client::BatchOperation::Kind::kPut;
    puts[i].key = "files/" + std::to_string(i);
  }
  for (const auto& result : store_.client().Batch(puts, nullptr)) ASSERT_TRUE(result.ok());
  root_.Put("/files/last").Must();
  root_.Put("/small/only").Must();
  // The second page cannot be deleted before the small bucket has had its turn.
  Connect([served = std::make_shared<std::atomic<bool>>()](const MethodCall& call) {
    if (call.method.name() != "Batch" && call.method.name() != "DeleteObject") return false;
    const std::string request = call.request.SerializeAsString();
    if (absl::StrContains(request, "small/only")) *served = true;
    return !*served && absl::StrContains(request, "files/last");
  });
  EXPECT_EQ(SweepNextWeek(action), absl::OkStatus());
  EXPECT_EQ(root_.Head("/small/only").status, 404);
  EXPECT_EQ(root_.Head("/files/last").status, 404);
}

TEST_F(FailingItemsTest, LifecycleListsABucketOnceForAllItsRules) {
  root_.Put("/files").Must();
  root_.Put("/files/due", "", {{"x-amz-tagging", "team=7"}}).Must();
  root_.Put("/files/kept", "", {{"x-amz-tagging", "team=none"}}).Must();
  std::string rules;
  for (int team = 0; team < 100; ++team) {
    absl::StrAppend(&rules, "<Rule><Status>Enabled</Status><Filter><Tag><Key>team</Key><Value>",
                    team, "</Value></Tag></Filter><Expiration><Days>1</Days></Expiration></Rule>");
  }
  root_.Put("/files?lifecycle", "<LifecycleConfiguration>" + rules + "</LifecycleConfiguration>")
      .Must();
  const auto listings = std::make_shared<std::atomic<int>>();
  Connect([listings](const MethodCall& call) {
    if (absl::StartsWith(call.method.name(), "List") &&
        absl::StrContains(call.request.SerializeAsString(), "files/")) {
      ++*listings;
    }
    return false;
  });
  s3::Buckets buckets(*client_);
  EXPECT_EQ(s3::Lifecycle(*client_, buckets).Sweep(absl::Now() + absl::Hours(24 * 7)),
            absl::OkStatus());
  EXPECT_EQ(root_.Head("/files/due").status, 404);
  EXPECT_EQ(root_.Head("/files/kept").status, 200);
  EXPECT_THAT(listings->load(), ::testing::AnyOf(1, 2));  // the job's thread sweeps too
}

TEST_F(FailingItemsTest, LifecycleReachesTheUploadsAfterOneThatCannotBeAborted) {
  root_.Put("/files").Must();
  root_.Post("/files/first?uploads").Must();
  root_.Post("/files/second?uploads").Must();
  Connect([aborts = std::make_shared<std::atomic<int>>()](const MethodCall& call) {
    return call.method.name() == "AbortWrite" && ++*aborts == 1;
  });
  EXPECT_FALSE(SweepNextWeek("<AbortIncompleteMultipartUpload><DaysAfterInitiation>1</"
                             "DaysAfterInitiation></AbortIncompleteMultipartUpload>")
                   .ok());
  EXPECT_THAT(root_.Get("/files?uploads").XmlAll("Key"), ::testing::ElementsAre("first"));
}

TEST_F(FailingItemsTest, JobsSkipPlainBucketsButReadThoseOfOlderEndpoints) {
  root_.Put("/files").Must();
  root_.Put("/tenant").Must();
  root_
      .Put("/tenant?versioning",
           "<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>")
      .Must();
  Connect([](const MethodCall& call) {
    return absl::StrContains(call.request.SerializeAsString(), "s3/buckets/tenant");
  });
  EXPECT_EQ(SweepNextWeek("<Expiration><Days>1</Days></Expiration>"), absl::OkStatus());
  s3::Buckets buckets(*client_);
  EXPECT_EQ(s3::EnforceStoreRules(*client_, buckets), absl::OkStatus());

  const client::Records records(store_.client(), client::kBucketDirectory);
  ASSERT_TRUE(records.Store("tenant", records.Read("tenant").value().text, std::nullopt).ok());
  EXPECT_THAT(s3::EnforceStoreRules(*client_, buckets).ToString(),
              HasSubstr("refused by the test"));
}

TEST_F(FailingItemsTest, ADeletedBucketThatCannotBeForgottenDelaysNoOther) {
  root_.Put("/files").Must();
  const client::Records records(store_.client(), "s3/deleted_buckets");
  for (const char* name : {"first", "second"}) ASSERT_TRUE(records.Store(name, "[]", 0).ok());
  Connect([](const MethodCall& call) {
    return call.method.name() == "DeleteObject" &&
           absl::StrContains(call.request.SerializeAsString(), "first");
  });
  // The store's own job may have removed both.
  const bool swept = SweepNextWeek("<Expiration><Days>1</Days></Expiration>").ok();
  EXPECT_FALSE(swept && records.Read("first").ok());
  EXPECT_TRUE(absl::IsNotFound(records.Read("second").status()));
}

TEST_F(FailingItemsTest, ResealingReachesTheRecordsAfterOneThatCannotBeWritten) {
  const client::Records records(store_.client(), "s3/destinations");
  for (const char* name : {"first", "second"}) {
    ASSERT_TRUE(records.Write(name, {{"secrets", "c2VjcmV0"}}, 0).ok());
  }
  RefuseChangesOf("destinations/first");
  EXPECT_THAT(client::ResealRecords(*client_).ToString(), HasSubstr("refused by the test"));
  EXPECT_THAT(records.Read("second").value().text, HasSubstr("sealed_secrets"));
}

TEST_F(FailingItemsTest, ABucketThatCannotTakeTheRulesForAllIsNamedAfterTheOthersHaveThem) {
  root_.Put("/first").Must();
  root_.Put("/second").Must();
  RefuseChangesOf("s3/buckets/first");
  const auto add = [](std::vector<s3::StoreRule>& rules) {
    rules.push_back({"copy", false, false, 1});
    return absl::OkStatus();
  };
  ASSERT_TRUE(s3::ChangeStoreRules(*client_, add).ok());
  s3::Buckets buckets(*client_);
  EXPECT_THAT(s3::EnforceStoreRules(*client_, buckets).ToString(),
              HasSubstr("bucket 'first' does not follow"));
  EXPECT_THAT(buckets.FindCurrent("second").value().replication, HasSubstr("copy"));
}

TEST_F(FailingItemsTest, ARequestLogThatCannotBeWrittenIsAFailingJobUntilItCan) {
  const std::string directory = store_.TempPath("logs");
  std::filesystem::create_directory(directory);
  const auto log = s3::RequestLog::Open(s3::RequestLog::Kind::kAccess, directory + "/log").value();
  const auto is_failing = [] {
    return std::ranges::any_of(ListJobs(), [](const JobState& job) {
      return job.options.name == "access_log" && !job.error.ok();
    });
  };
  std::filesystem::remove_all(directory);
  log->OnRequest({});
  EXPECT_TRUE(Eventually(is_failing));
  std::filesystem::create_directory(directory);
  EXPECT_TRUE(Eventually([&] { return !is_failing(); }));
}

TEST(BlamedKeysTest, SendersWaitLongerWhileNothingIsDelivered) {
  replication::TargetState state("copy");
  EXPECT_EQ(state.OnBlamedFailure(), absl::ZeroDuration());
  for (int i = 0; i < 1000; ++i) state.OnBlamedFailure();
  EXPECT_EQ(state.OnBlamedFailure(), absl::Seconds(2));
  state.OnDelivered("good");
  EXPECT_EQ(state.OnBlamedFailure(), absl::ZeroDuration());
}

TEST(StuckQueueTest, IsAWarning) {
  std::vector<client::MaintenanceClient::OfGroup> groups(1);
  groups[0].maintenance.add_stuck("conversion keeps failing");
  const client::Findings findings = client::AssessMaintenance({}, {}, groups, true);
  ASSERT_EQ(findings.size(), 1u);
  EXPECT_EQ(findings[0].code(), v1::Finding::CODE_QUEUE_STUCK);
  EXPECT_EQ(findings[0].severity(), v1::Finding::SEVERITY_WARNING);
}

}  // namespace
}  // namespace ballast::harness
