// SPDX-License-Identifier: Apache-2.0
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <atomic>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "catalog/records/decoded_records.h"
#include "catalog/records/parallel_calls.h"
#include "client/master/retry_loop.h"
#include "client/master/writer_scope.h"
#include "tests/integration/s3/store_harness.h"

namespace ballast::harness {
namespace {

using ::testing::ElementsAre;

class DecodedRecordsTest : public ::testing::Test {
 protected:
  DecodedRecordsTest() {
    for (const char* name : {"a", "b", "c"}) Store(name, "1");
  }

  void Store(const std::string& name, const std::string& text) {
    ASSERT_TRUE(records_.Store(name, text, std::nullopt).ok());
  }
  // "NAME=TEXT" of each record, and counts those that it reads.
  std::vector<std::string> List(
      client::DecodedRecords::Filter wanted = client::DecodedRecords::All) {
    reads_ = 0;
    std::vector<std::string> all;
    const auto decode = [this](const std::string&, const client::Records::Record& record) {
      ++reads_;
      return record.unreadable.ok() ? record.text : "unreadable";
    };
    const auto visit = [&all](const std::string& name, const std::string& text) {
      all.push_back(absl::StrCat(name, "=", text));
    };
    EXPECT_TRUE(decoded_.ForEach<std::string>(client_, decode, visit, wanted).ok());
    return all;
  }

  client::Client& client_ = TestStore::Shared().client();
  const std::string directory_ = UniqueName("things");
  const client::Records records_{client_, directory_};
  client::DecodedRecords decoded_{directory_};
  int reads_ = 0;
};

TEST_F(DecodedRecordsTest, SeesEveryChangeAtOnceAndReadsNothingElse) {
  EXPECT_THAT(List(), ElementsAre("a=1", "b=1", "c=1"));
  EXPECT_THAT(List(), ElementsAre("a=1", "b=1", "c=1"));
  EXPECT_EQ(reads_, 0);
  ASSERT_TRUE(records_.Remove("a").ok());
  Store("b", "2");
  Store("bb", "1");
  EXPECT_THAT(List(), ElementsAre("b=2", "bb=1", "c=1"));
  EXPECT_EQ(reads_, 2);
}

TEST_F(DecodedRecordsTest, AFilterNeitherReadsNorForgetsTheOthers) {
  const auto only_b = [](const v1::ObjectInfo& object) { return object.key().ends_with("/b"); };
  EXPECT_THAT(List(only_b), ElementsAre("b=1"));
  EXPECT_EQ(reads_, 1);
  List();
  EXPECT_THAT(List(only_b), ElementsAre("b=1"));
  EXPECT_THAT(List(), ElementsAre("a=1", "b=1", "c=1"));
  EXPECT_EQ(reads_, 0);
}

TEST_F(DecodedRecordsTest, AnUnreadableRecordIsReadEveryTime) {
  List();
  const std::string key = absl::StrCat(".ballast/", directory_, "/b");
  ASSERT_TRUE(client_.Put(key, *client::MakeStringSource("ballast-record x"), {}).ok());
  List();
  EXPECT_THAT(List(), ElementsAre("a=1", "b=unreadable", "c=1"));
  EXPECT_EQ(reads_, 1);
}

TEST(RecordListingsTest, ManyBucketsHaveTheUsageAndUndoOfEach) {
  TestStore& store = TestStore::Shared();
  const Actor root = store.Root();
  for (int i = 0; i < 6; ++i) {
    const std::string path = absl::StrCat("/counted", i);
    root.Put(path).Must();
    if (i % 2 == 1) {
      root.Put(path + "?versioning",
               "<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>")
          .Must();
    }
    // Enough objects that many shards have several buckets.
    for (int n = 0; n < 30 * i; ++n) root.Put(absl::StrCat(path, "/", n), "text").Must();
    for (int n = 0; n < i; ++n) root.Delete(absl::StrCat(path, "/", n)).Must();
    if (i > 3) root.Post(path + "/open?uploads").Must();
  }
  const Json all = store.Admin("ListBuckets").at("buckets");
  ASSERT_EQ(all.size(), 6);
  for (int i = 0; i < 6; ++i) {
    for (const Json& bucket : {all[i], store.Admin("GetBucket", {{"bucket", all[i]["name"]}})}) {
      SCOPED_TRACE(bucket.dump());
      EXPECT_EQ(bucket.at("objects"), 29 * i);
      EXPECT_EQ(bucket.at("object_bytes"), 29 * i * 4);
      EXPECT_EQ(bucket.at("delete_markers"), i % 2 == 1 ? i : 0);
      EXPECT_EQ(bucket.at("noncurrent_versions"), i % 2 == 1 ? i : 0);
      EXPECT_EQ(bucket.at("uploads"), i > 3 ? 1 : 0);
      EXPECT_EQ(bucket.at("undo").at("deleted_objects"), i % 2 == 1 ? 0 : i);
    }
  }
}

TEST(CallInParallelTest, EveryCallHasTheWriterAndTheTimeLimitOfTheCaller) {
  const client::RetryLimits usual = {.total = absl::Seconds(10), .total_if_slow = absl::Minutes(2)};
  client::RetryEnvironment environment{client::RealPacer(), nullptr, {1}};
  const auto retries_long = [&](const client::RetryLimits& limits) {
    return client::RetryLoop(environment, limits, nullptr).TryTimeout(absl::Minutes(3)) ==
           absl::Minutes(3);
  };
  {
    const client::WriterScope writer(v1::WRITER_APPLICATION);
    const client::RetryScope retries(usual, absl::Hours(1));
    std::atomic<int> calls = 0;
    const auto call = [&](int) {
      EXPECT_EQ(client::WriterScope::Current(), v1::WRITER_APPLICATION);
      EXPECT_TRUE(retries_long(usual));
      EXPECT_FALSE(retries_long({.total = absl::Seconds(10)}));
      // So that the caller's thread cannot make all calls.
      ++calls;
      EXPECT_TRUE(Eventually([&calls] { return calls == 4; }));
      return absl::OkStatus();
    };
    EXPECT_TRUE(client::CallInParallel(4, call).ok());
  }
  EXPECT_FALSE(retries_long(usual));
}

TEST(CallInParallelTest, NoCallBeginsAfterAFailure) {
  int calls = 0;
  const auto call = [&calls](int i) {
    ++calls;
    return i == 2 ? absl::AbortedError("third") : absl::OkStatus();
  };
  EXPECT_EQ(client::CallInParallel(9, call, /*threads_max=*/1).message(), "third");
  EXPECT_EQ(calls, 3);
}

}  // namespace
}  // namespace ballast::harness
