// SPDX-License-Identifier: Apache-2.0
#include "replication/core/reservation.h"

#include <algorithm>
#include <cstdint>
#include <map>
#include <string>

#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "gtest/gtest.h"
#include "services/master/metadata/events/event_calls.h"
#include "tests/unit/services/master/metadata/machine_fixture.h"

namespace ballast::master {
namespace {

// A lane's fetches from a real shard. All keys become pending in one millisecond, so they are in key order.
class FetchCursorsTest : public ::testing::Test {
 protected:
  static constexpr uint64_t kTargetId = 7;

  FetchCursorsTest() {
    mlog::Command command;
    mlog::BucketRules& rules = *command.mutable_set_bucket_rules();
    rules.set_bucket("b");
    rules.set_revision(1);
    rules.mutable_replication()->add_targets()->set_id(kTargetId);
    EXPECT_EQ(group_.Apply(command).code(), 0u);
  }

  static std::string Large(int number) { return absl::StrCat("b/large", 10000 + number); }
  void PutLarge(int count) {
    for (int i = 0; i < count; ++i) ASSERT_EQ(group_.PutChunks(Large(i), {4 << 20}).code(), 0u);
  }

  void Fetch() {
    replication::QueueLengths queued{};
    for (const auto& [name, key] : held_) ++queued[replication::QueueOf(key)];
    v1::FetchPendingKeysRequest request;
    request.set_target(kTargetId);
    request.set_limit(std::min<uint32_t>(512, reservation_.Room()));
    reservation_.FillRequest(request);
    now_ = now_ + pause_;
    cursors_.FillRequest(queued, now_, request);
    EXPECT_TRUE(Check(request).ok());
    v1::FetchPendingKeysResponse response;
    ReadPendingKeys(group_.machine, request, unix_ms_, response);
    cursors_.Filter(queued, response);
    for (const v1::PendingKey& key : response.keys()) {
      EXPECT_TRUE(reservation_.Add(key));
      held_[key.key()] = key;
    }
  }
  bool Reaches(const std::string& key, int fetches) {
    for (; fetches > 0 && !held_.contains(key); --fetches) Fetch();
    return held_.contains(key);
  }
  v1::PendingKey Release(const std::string& name) {
    v1::PendingKey key = held_.at(name);
    held_.erase(key.key());
    reservation_.Remove(key.key());
    cursors_.OnReleased(key);
    return key;
  }
  void FinishAll(const std::string& error = "") {
    if (held_.empty()) return;
    v1::AcknowledgePendingKeysRequest request;
    request.set_target(kTargetId);
    while (!held_.empty()) {
      const v1::PendingKey key = Release(held_.begin()->first);
      auto& done = *request.add_keys();
      done.set_key(key.key());
      done.set_token(key.token());
      done.set_error(error);
      done.set_retry_after_ms(1000);
      if (!error.empty()) continue;
      done.add_deliveries()->set_generation(key.entries(0).object().generation());
      done.mutable_deliveries(0)->set_revision(key.entries(0).revision());
    }
    EXPECT_EQ(group_.Apply(PlanAcknowledgement(group_.machine, request, unix_ms_).at(0)).code(),
              0u);
  }
  const mlog::TargetState& target() { return group_.shard().targets().at(kTargetId); }

  TestMachine group_;
  uint64_t unix_ms_ = uint64_t{1} << 42;
  SteadyTime now_;
  absl::Duration pause_ = absl::Milliseconds(250);
  replication::Reservation reservation_;
  replication::FetchCursors cursors_;
  std::map<std::string, v1::PendingKey> held_;
};

TEST_F(FetchCursorsTest, SmallKeysOvertakeMoreLargeOnesThanAFetchCanSkip) {
  PutLarge(5000);
  group_.Put("b/small1", "v");
  ASSERT_TRUE(Reaches("b/small1", 20));
  EXPECT_EQ(held_.size(), 257u);
  group_.Put("b/small2", "v");
  EXPECT_TRUE(Reaches("b/small2", 2));
  Release("b/small1");
  EXPECT_TRUE(Reaches("b/small1", 2)) << "it is still pending";
  group_.Put(Large(1000), "v");
  EXPECT_TRUE(Reaches(Large(1000), 60)) << "it has become small";
}

TEST_F(FetchCursorsTest, ASmallRetryOvertakesLargeRetries) {
  PutLarge(1500);
  group_.Put("b/small", "v");
  for (int i = 0; i < 40; ++i) {
    Fetch();
    FinishAll("refused");
  }
  ASSERT_EQ(target().failing_keys(), 1501u);
  unix_ms_ += 1000;
  EXPECT_TRUE(Reaches("b/small", 8));
}

TEST_F(FetchCursorsTest, LargeKeysAreDeliveredHoweverRareTheFetches) {
  pause_ = absl::Seconds(2);
  PutLarge(1000);
  for (int i = 0; i < 20; ++i) {
    Fetch();
    FinishAll();
  }
  EXPECT_EQ(target().keys(), 0u);
}

}  // namespace
}  // namespace ballast::master
