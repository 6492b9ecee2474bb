// SPDX-License-Identifier: Apache-2.0
#include "client/object/space_wait.h"

#include "tests/unit/client/client_fixture.h"

namespace ballast::client {
namespace {

// The group at `reclaiming` frees space; the others run a release without ReclaimSpace.
class SpaceWaitTest : public ClientTest, public MasterApi {
 protected:
  absl::Status Run(const std::string& address, const CallContext& context,
                   const MethodCall& call) override {
    if (auto* const listed = dynamic_cast<v1::ListServersResponse*>(call.response)) {
      *listed->add_servers() = disk_;
      return absl::OkStatus();
    }
    auto* const response = dynamic_cast<v1::ReclaimSpaceResponse*>(call.response);
    if (response == nullptr) return master_.Run(address, context, call);
    if (pacer_.Now() < silent_until_) return absl::DeadlineExceededError("");
    if (address != reclaiming_) return absl::UnimplementedError("");
    pacer_.Wait(call_time_, nullptr);
    response->set_in_progress(true);
    if (--calls_until_free_ == 0) SetFull(false);
    return absl::OkStatus();
  }
  void SetFull(bool full) {
    for (const char* id : {"s1", "s2", "s3", "s4"}) {
      chunks_.Set(id, [full](FakeChunks::Faults& faults) { faults.full = full; });
    }
  }
  absl::Status Write(const std::string& bytes) {
    MetadataClient metadata(*this, routing_, environment_, limits_, absl::Seconds(5));
    return ObjectWriter(metadata, chunks_, health_, options_)
        .Put("key", *MakeStringSource(bytes), {}, 4096)
        .status();
  }

  std::string reclaiming_ = "m1:1";
  int calls_until_free_ = 3;
  v1::ServerStatus disk_;
  RetryLimits limits_;
  SteadyTime silent_until_;
  absl::Duration call_time_;
  const std::string bytes_ = RandomBytes(KiB(100));
};

TEST_F(SpaceWaitTest, AWriteWaitsForSpaceThatAnyGroupReclaims) {
  AddGroup();
  reclaiming_ = "n1:1";
  SetFull(true);
  ASSERT_EQ(Write(bytes_), absl::OkStatus());
  EXPECT_TRUE(Get("key").value_or("") == bytes_);
}

TEST_F(SpaceWaitTest, AWriteFitsOnlyInTheFreeAndTheReclaimableSpace) {
  MetadataClient metadata(*this, routing_, environment_, limits_, absl::Seconds(5));
  EXPECT_EQ(CheckFits(metadata, 1000, nullptr), absl::OkStatus()) << "the disk has not reported";
  disk_.set_capacity_bytes(400);
  disk_.set_used_bytes(300);
  disk_.set_deleted_bytes(50);
  const SteadyTime start = pacer_.Now();
  EXPECT_EQ(CheckFits(metadata, 150, nullptr), absl::OkStatus());
  EXPECT_THAT(CheckFits(metadata, 401, nullptr), HasReason(v1::REASON_NO_SPACE));
  EXPECT_EQ(pacer_.Now(), start);
  EXPECT_THAT(CheckFits(metadata, 151, nullptr), HasReason(v1::REASON_NO_SPACE));
  EXPECT_EQ(calls_until_free_, 3) << "nothing was reclaimed";
}

TEST_F(SpaceWaitTest, RefusalsOfTheMasterAreRetriedToo) {
  master_.Inject("BeginWrite", {MakeError(v1::REASON_NO_SPACE, "full")}, 2);
  EXPECT_EQ(Write(bytes_), absl::OkStatus());
  master_.Inject("PutInline", {MakeError(v1::REASON_METADATA_FULL, "full")}, 2);
  EXPECT_EQ(Write("small"), absl::OkStatus());
}

TEST_F(SpaceWaitTest, ARefusalWithADelayIsRetriedWithoutReclaiming) {
  v1::ErrorDetail detail;
  detail.set_reason(v1::REASON_NO_SPACE);
  detail.set_retry_after_ms(100);
  master_.Inject("BeginWrite", {MakeError(detail, "soon")}, 2);
  EXPECT_EQ(Write(bytes_), absl::OkStatus());
  EXPECT_EQ(calls_until_free_, 3);
}

TEST_F(SpaceWaitTest, AWriteThatNeverFitsFailsAndLeavesNoDraft) {
  calls_until_free_ = 1000;
  SetFull(true);
  EXPECT_THAT(Write(bytes_), HasReason(v1::REASON_NO_SPACE));
  EXPECT_EQ(master_.open_drafts(), 0u);
}

// As when one machine is full: every placement also names disks that have not refused.
TEST_F(SpaceWaitTest, RetriesThatEndOnAFullDiskCountAsLackOfSpace) {
  options_.chunk_write_retry.tries_max = 1;
  SetFull(true);
  EXPECT_EQ(Write(bytes_), absl::OkStatus());
  reclaiming_ = "";
  SetFull(true);
  EXPECT_THAT(Write(bytes_), HasReason(v1::REASON_NO_SPACE));
}

TEST_F(SpaceWaitTest, TheWaitForSpaceCanOutlastTheClientsTimeout) {
  limits_.total = absl::Seconds(10);
  const auto write_with_space_after_20_seconds = [&] {
    calls_until_free_ = 40;
    master_.Inject("PutInline", {MakeError(v1::REASON_METADATA_FULL, "full")}, 40);
    return Write("small");
  };
  limits_.space_wait = SpaceWait::kTimeout;
  EXPECT_EQ(write_with_space_after_20_seconds(), absl::OkStatus());
  limits_.space_wait.reset();
  EXPECT_THAT(write_with_space_after_20_seconds(), HasReason(v1::REASON_METADATA_FULL));
}

TEST_F(SpaceWaitTest, AGroupThatIsSlowToRespondIsWaitedFor) {
  silent_until_ = pacer_.Now() + absl::Seconds(5);
  master_.Inject("BeginWrite", {MakeError(v1::REASON_NO_SPACE, "full")});
  EXPECT_EQ(Write(bytes_), absl::OkStatus());
}

TEST_F(SpaceWaitTest, OnlySlowCallsExtendTheWait) {
  limits_.total_if_slow = absl::Minutes(2);
  call_time_ = absl::Seconds(45);
  master_.Inject("BeginWrite", {MakeError(v1::REASON_NO_SPACE, "full")}, 2);
  EXPECT_EQ(Write(bytes_), absl::OkStatus());
  call_time_ = absl::ZeroDuration();
  master_.Inject("BeginWrite", {MakeError(v1::REASON_NO_SPACE, "full")}, 61);
  EXPECT_THAT(Write(bytes_), HasReason(v1::REASON_NO_SPACE));
}

TEST_F(SpaceWaitTest, AWriteIsRetriedOnceWhenNoGroupReclaims) {
  reclaiming_ = "";
  master_.Inject("BeginWrite", {MakeError(v1::REASON_NO_SPACE, "full")});
  EXPECT_EQ(Write(bytes_), absl::OkStatus());
  master_.Inject("BeginWrite", {MakeError(v1::REASON_NO_SPACE, "full")}, 2);
  EXPECT_THAT(Write(bytes_), HasReason(v1::REASON_NO_SPACE));
}

}  // namespace
}  // namespace ballast::client
