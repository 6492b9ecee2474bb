// SPDX-License-Identifier: Apache-2.0
#include "services/master/maintenance/erasure/conversion.h"

#include <functional>
#include <map>

#include "tests/support/status_matchers.h"
#include "tests/unit/services/master/metadata/stripe_commands.h"

namespace ballast::master {
namespace {

using ::ballast::testing::HasReason;
using ::ballast::testing::IsOkAndHolds;

// The sample chunk, of sequence 1, is converted into the handles from 10 on.
class ConversionTest : public ::testing::Test {
 protected:
  using Kind = Conversion::Order::Kind;

  ConversionTest() { Start({2, 1}); }

  void Start(ErasureProfile profile) {
    ConversionTask task;
    task.chunk = TestMachine::Handle(1);
    task.facts = {kSampleBytes, ComputeCrc32c(SampleChunk()), 3};
    task.profile = profile;
    const std::vector<std::string> bytes = ::ballast::testing::FragmentsOf(SampleChunk(), profile);
    for (uint32_t i = 0; i < (profile.coded() ? profile.fragments() : 2); ++i) {
      const std::string& own = bytes[profile.coded() ? i : 0];
      task.servers.emplace_back(i + 1);
      reported_[i + 1] = {static_cast<uint32_t>(own.size()), ComputeCrc32c(own).value, false};
    }
    conversion_.emplace(std::move(task), 10, now_);
    sent_.clear();
  }
  absl::StatusOr<bool> Step() {
    const auto takes = [&](ServerIndex server) { return server.value() != draining_; };
    const auto reported = [&](ServerIndex server, ChunkHandle) {
      const auto it = reported_.find(server.value());
      return it == reported_.end() ? std::nullopt : std::optional(it->second);
    };
    const auto send = [&](const Conversion::Order& order) -> uint64_t {
      if (busy_) return 0;
      sent_.push_back(order);
      return sent_.size();
    };
    return conversion_->Step({takes, reported, send, now_});
  }
  // Steps, and answers every command of this kind. Returns how many there were.
  int Complete(Kind kind, const absl::Status& status = absl::OkStatus()) {
    EXPECT_THAT(Step(), IsOkAndHolds(false));
    int count = 0;
    for (size_t i = 0; i < sent_.size(); ++i) {
      EXPECT_LE(sent_[i].kind, kind) << "sent too early";
      if (sent_[i].kind == kind) count += conversion_->OnResult(sent_[i].server, i + 1, status);
    }
    return count;
  }
  void CompleteAll() {
    for (const Kind kind : {Kind::kDerive, Kind::kVerify, Kind::kDecode, Kind::kLabel})
      Complete(kind);
  }

  std::optional<Conversion> conversion_;
  std::vector<Conversion::Order> sent_;        // command i at i - 1
  std::map<uint32_t, ReplicaFacts> reported_;  // by server
  uint32_t draining_ = 0;
  bool busy_ = false;
  SteadyTime now_;
};

TEST_F(ConversionTest, IsLoggedOnlyAfterEveryFragmentWasReadBackAndATrialDecodeAgreed) {
  EXPECT_EQ(Complete(Kind::kDerive), 3);
  const auto late = reported_.extract(3);
  EXPECT_EQ(Complete(Kind::kVerify), 3);
  EXPECT_EQ(Complete(Kind::kDecode), 0) << "a fragment is not reported yet";
  reported_[3] = late.mapped();
  EXPECT_EQ(Complete(Kind::kDecode), 1);
  EXPECT_EQ(sent_.back().handle, TestMachine::Handle(13)) << "no fragment's";
  EXPECT_EQ(Complete(Kind::kLabel), 3);
  ASSERT_THAT(Step(), IsOkAndHolds(true));
  const mlog::Command::ConvertChunk op = conversion_->Command().convert_chunk();
  EXPECT_EQ(op.handle(), 1u);
  EXPECT_EQ(op.if_wanted_replicas(), 3u);
  EXPECT_EQ(op.stripe().DebugString(), SampleStripe(10, {2, 1}).DebugString());
}

TEST_F(ConversionTest, ReplicasShareOneHandleAndNeedNoTrialDecode) {
  Start({});
  EXPECT_EQ(Complete(Kind::kDerive), 2);
  EXPECT_EQ(Complete(Kind::kVerify), 2);
  EXPECT_EQ(Complete(Kind::kLabel), 2);
  ASSERT_THAT(Step(), IsOkAndHolds(true));
  for (const Conversion::Order& order : sent_) EXPECT_EQ(order.handle, TestMachine::Handle(10));
  EXPECT_EQ(conversion_->Command().convert_chunk().stripe().DebugString(),
            SampleStripe(10, {}).DebugString());
}

TEST_F(ConversionTest, AFailedCommandOfAnyKindEndsTheAttempt) {
  const absl::Status failure = MakeError(v1::REASON_NO_SPACE, "full");
  for (const Kind failing : {Kind::kDerive, Kind::kVerify, Kind::kDecode, Kind::kLabel}) {
    Start({2, 1});
    for (const Kind kind : {Kind::kDerive, Kind::kVerify, Kind::kDecode, Kind::kLabel}) {
      if (kind <= failing) Complete(kind, kind == failing ? failure : absl::OkStatus());
    }
    EXPECT_EQ(Step().status(), failure);
  }
}

TEST_F(ConversionTest, DataFragmentsWithAnotherChecksumAreNeverLogged) {
  reported_[2].crc32c ^= 1;
  Complete(Kind::kDerive);
  Complete(Kind::kVerify);
  EXPECT_THAT(Step(), HasReason(v1::REASON_COPY_FAILED));
}

TEST_F(ConversionTest, WhatHappensToAFragmentBeforeTheLastStepEndsTheAttempt) {
  const std::function<void()> events[] = {[&] { reported_.erase(3); },
                                          [&] { reported_[3].corrupt = true; },
                                          [&] { reported_[3].crc32c ^= 1; },
                                          [&] { reported_[3].length_bytes -= 1; },
                                          [&] { conversion_->OnSessionEnded(ServerIndex(1)); },
                                          [&] { draining_ = 2; }};
  for (const auto& event : events) {
    Start({2, 1});
    CompleteAll();
    event();
    EXPECT_THAT(Step(), HasReason(v1::REASON_COPY_FAILED)) << &event - events;
  }
}

TEST_F(ConversionTest, OtherServersAndCommandsAreIgnoredAndABusyServerIsAskedLater) {
  busy_ = true;
  EXPECT_THAT(Step(), IsOkAndHolds(false));
  EXPECT_FALSE(conversion_->OnResult(ServerIndex(1), 0, absl::OkStatus()));
  busy_ = false;
  EXPECT_THAT(Step(), IsOkAndHolds(false));
  EXPECT_FALSE(conversion_->OnResult(ServerIndex(2), 1, absl::UnknownError("")));
  conversion_->OnSessionEnded(ServerIndex(9));
  CompleteAll();
  EXPECT_THAT(Step(), IsOkAndHolds(true));
  EXPECT_EQ(sent_.size(), 10u);
}

TEST_F(ConversionTest, AMissingResultOrReportIsNotAwaitedForever) {
  EXPECT_THAT(Step(), IsOkAndHolds(false));
  now_ = now_ + absl::Minutes(61);
  EXPECT_THAT(Step(), HasReason(v1::REASON_COPY_FAILED));
  Start({2, 1});
  reported_.erase(1);
  CompleteAll();
  now_ = now_ + absl::Seconds(61);
  EXPECT_THAT(Step(), HasReason(v1::REASON_COPY_FAILED));
}

}  // namespace
}  // namespace ballast::master
