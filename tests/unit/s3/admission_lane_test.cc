// SPDX-License-Identifier: Apache-2.0
#include <gtest/gtest.h>

#include <deque>
#include <map>
#include <optional>
#include <string>

#include "admin/objects/services.h"
#include "common/base/rng.h"
#include "s3/admission/core/lane.h"

namespace ballast::s3 {
namespace {

using enum LaneEntry::Phase;

class LaneTest : public testing::Test {
 protected:
  LaneEntry& Arrive(const std::string& share = "a", uint64_t bytes = MiB(64)) {
    LaneEntry& entry = entries_.emplace_back();
    entry.share = share;
    entry.bytes = bytes;
    entry.is_upload = true;
    entry.memory_bytes = 1;
    entry.pins_memory = pinning_;
    lane_->OnArrival(entry, places_max_, now_);
    return entry;
  }
  void Pass(int milliseconds) {
    now_ = now_ + absl::Milliseconds(milliseconds);
    lane_->OnTick(now_);
  }
  void Move(LaneEntry& entry, uint64_t bytes, int milliseconds) {
    lane_->OnClientWait(entry, now_);
    Pass(milliseconds);
    lane_->OnClientDone(entry, bytes, now_);
  }
  void Depart(LaneEntry& entry) { lane_->OnDeparture(entry, /*succeeded=*/true, now_); }

  std::optional<Lane> lane_{LaneOptions{.running_max = 1}};
  std::deque<LaneEntry> entries_;
  bool pinning_ = false;
  size_t places_max_ = 1000;
  SteadyTime now_;
};

TEST_F(LaneTest, EightTransfersStartAtOnceAndThoseThatHangAreReplaced) {
  lane_.emplace(LaneOptions());
  for (int i = 0; i < 8; ++i) EXPECT_EQ(Arrive().phase, kRunning);
  const LaneEntry& ninth = Arrive();
  EXPECT_EQ(ninth.phase, kQueued);
  Pass(5000);
  EXPECT_EQ(ninth.phase, kRunning);
}

TEST_F(LaneTest, ADocumentIsEndedOnlyIfItsClientIsSlowAndOthersNeedItsMemory) {
  lane_.emplace(LaneOptions{.memory_bytes = 2, .client_wait_max = absl::Seconds(5)});
  pinning_ = true;
  LaneEntry& slow = Arrive("a", 0);
  Pass(60'000);
  lane_->OnClientWait(slow, now_);
  const LaneEntry& second = Arrive("b", 0);
  EXPECT_EQ(second.phase, kQueued) << "bodies get half of the memory";
  pinning_ = false;
  EXPECT_EQ(Arrive("c", 0).phase, kRunning);
  Pass(4900);
  EXPECT_EQ(lane_->BeginRelease(now_), nullptr);
  Pass(100);
  EXPECT_EQ(lane_->BeginRelease(now_), &slow);
  lane_->OnReleased(slow, /*freed=*/false, now_);
  EXPECT_EQ(second.phase, kQueued);
  Depart(slow);
  EXPECT_EQ(second.phase, kRunning);
}

TEST_F(LaneTest, MemoryThatAnEntryGivesUpAdmitsTheNext) {
  lane_.emplace(LaneOptions{.memory_bytes = 1, .client_wait_max = absl::Seconds(5)});
  LaneEntry& first = Arrive("a", 0);
  const LaneEntry& second = Arrive("b", 0);
  EXPECT_EQ(second.phase, kQueued);
  lane_->OnShrunk(first, 0, now_);
  EXPECT_EQ(second.phase, kRunning);
  lane_->OnClientWait(first, now_);
  Pass(60'000);
  EXPECT_EQ(lane_->BeginRelease(now_), nullptr);
}

TEST_F(LaneTest, SharesGetEqualBytesWhateverTheirRequests) {
  LaneEntry* running = &Arrive();
  for (int i = 0; i < 200; ++i) Arrive("many", MiB(8));
  for (int i = 0; i < 2; ++i) Arrive("few", MiB(1));
  std::map<std::string, double> served;
  for (int i = 0; i < 400; ++i) {
    Depart(*running);
    running = lane_->TakeWoken().at(0);
    served[running->share] += static_cast<double>(running->bytes);
    Arrive(running->share, running->bytes);
  }
  EXPECT_NEAR(served["few"] / served["many"], 1, 0.1);
}

TEST_F(LaneTest, FullQueueDisplacesOnlyTheLargestShare) {
  places_max_ = 16;
  for (int i = 0; i < 17; ++i) Arrive();
  const LaneEntry& newest = entries_.back();
  EXPECT_EQ(Arrive().phase, kOutside);
  EXPECT_EQ(newest.phase, kQueued);
  EXPECT_EQ(Arrive("b").phase, kQueued);
  EXPECT_EQ(newest.phase, kOutside);
  EXPECT_EQ(lane_->waiting(), 16u);
}

TEST_F(LaneTest, PausedClientsOfOneShareDoNotLockOutAnother) {
  places_max_ = 16;
  for (int i = 0; i < 16; ++i) Move(Arrive(), 1, 100);
  EXPECT_EQ(Arrive().phase, kOutside);
  EXPECT_EQ(Arrive("b").phase, kRunning);
}

TEST_F(LaneTest, TricklingClientLosesItsSlotAndGoesFirstWhenItsBodyIsComplete) {
  LaneEntry& slow = Arrive("a", 21);
  LaneEntry& second = Arrive();
  const LaneEntry& third = Arrive();
  for (int i = 0; i < 20; ++i) Move(slow, 1, 10);
  EXPECT_EQ(slow.phase, kPaused);
  EXPECT_EQ(second.phase, kRunning);
  Move(slow, 1, 10);
  EXPECT_EQ(slow.phase, kResuming);
  Depart(second);
  EXPECT_EQ(slow.phase, kRunning);
  EXPECT_EQ(third.phase, kQueued);
}

TEST_F(LaneTest, WaitingForClientsIsNotLatency) {
  lane_.emplace(LaneOptions());
  LaneEntry& entry = Arrive();
  Pass(7);
  Move(entry, 1, 900);
  Pass(3);
  Move(entry, 1, 900);
  EXPECT_EQ(entry.sample_service, absl::Milliseconds(10));
}

TEST_F(LaneTest, MemoryOfAPausedClientIsTakenOnlyWhenItIsNeeded) {
  lane_.emplace(LaneOptions{.memory_bytes = 1});
  LaneEntry& paused = Arrive();
  lane_->OnClientWait(paused, now_);
  Pass(1000);
  EXPECT_EQ(lane_->BeginRelease(now_), nullptr);
  LaneEntry& other = Arrive();
  ASSERT_EQ(lane_->BeginRelease(now_), &paused);
  lane_->OnClientDone(paused, 1, now_);
  EXPECT_EQ(other.phase, kQueued);
  lane_->OnReleased(paused, /*freed=*/true, now_);
  EXPECT_EQ(other.phase, kRunning);
  EXPECT_EQ(paused.phase, kResuming);
  Depart(other);
  EXPECT_EQ(paused.phase, kRunning);
}

TEST_F(LaneTest, LongTransfersTakeTurns) {
  LaneEntry& first = Arrive();
  LaneEntry& second = Arrive();
  Arrive();
  Move(first, kTurnBytes, 0);
  EXPECT_EQ(first.phase, kRunning);
  Pass(1000);
  Move(first, kTurnBytes, 0);
  EXPECT_EQ(second.phase, kRunning);
  Pass(10'000);
  Depart(second);
  EXPECT_EQ(first.phase, kRunning);
}

TEST_F(LaneTest, AnUploadIsNotSpooledForAShortDelay) {
  lane_.emplace(LaneOptions{.running_max = 2, .memory_bytes = 1});
  LaneEntry& first = Arrive();
  Arrive();
  first.release_spools = true;
  lane_->OnClientWait(first, now_);
  Pass(300);
  EXPECT_EQ(lane_->BeginRelease(now_), nullptr);
  Pass(300);
  EXPECT_EQ(lane_->BeginRelease(now_), &first);
}

TEST_F(LaneTest, AnUploadsTurnEndsOnlyWhereNothingIsSpooled) {
  LaneEntry& first = Arrive();
  LaneEntry& second = Arrive();
  Pass(1000);
  first.release_spools = true;
  Move(first, kTurnBytes, 0);
  EXPECT_EQ(first.phase, kRunning);
  first.release_spools = false;
  Move(first, 1, 0);
  EXPECT_EQ(second.phase, kRunning);
}

TEST_F(LaneTest, RequestsThatPauseLaterLeaveTheReserve) {
  lane_.emplace(LaneOptions());
  places_max_ = 16;
  for (int i = 0; i < 24; ++i) Arrive();
  for (LaneEntry& entry : entries_) Move(entry, 1, 100);
  ASSERT_EQ(lane_->places(), 24u);
  EXPECT_EQ(Arrive("b").phase, kRunning);
}

TEST_F(LaneTest, UnknownCallersGetHalfOfThePlaces) {
  places_max_ = 20;
  for (int i = 0; i < 10; ++i) EXPECT_NE(Arrive("").phase, kOutside);
  EXPECT_EQ(Arrive("").phase, kOutside);
}

TEST_F(LaneTest, LongCopiesGetHalfOfTheMemory) {
  lane_.emplace(LaneOptions{.memory_bytes = 4});
  pinning_ = true;
  for (int i = 0; i < 5; ++i) Arrive();
  pinning_ = false;
  EXPECT_EQ(Arrive().phase, kRunning);
  Depart(entries_[2]);
  EXPECT_EQ(entries_[3].phase, kQueued);
  Depart(entries_[0]);
  EXPECT_EQ(entries_[3].phase, kRunning);
}

TEST_F(LaneTest, FailedReleaseIsTriedAgain) {
  lane_.emplace(LaneOptions{.memory_bytes = 1});
  LaneEntry& paused = Arrive();
  lane_->OnClientWait(paused, now_);
  Arrive();
  Pass(1000);
  ASSERT_EQ(lane_->BeginRelease(now_), &paused);
  lane_->OnReleased(paused, /*freed=*/false, now_);
  Pass(1000);
  EXPECT_EQ(lane_->BeginRelease(now_), nullptr);
  Pass(5000);
  EXPECT_EQ(lane_->BeginRelease(now_), &paused);
}

TEST_F(LaneTest, UrgentTransfersAlternateWithOtherShares) {
  for (int i = 0; i < 3; ++i) Move(Arrive(), 1, 100);
  for (LaneEntry& entry : entries_) Move(entry, MiB(1), 0);
  const LaneEntry& other = Arrive("b");
  Depart(entries_[0]);
  EXPECT_EQ(other.phase, kRunning);
  EXPECT_EQ(entries_[1].phase, kResuming);
}

TEST(CallSharesTest, NeitherTransfersNorOneShareTakeAllCalls) {
  gateway_rpc::CallShares shares(8, 8);
  const auto at_once = [] { return true; };
  for (int i = 0; i < 5; ++i) EXPECT_EQ(shares.Enter("a", true, at_once), i < 4);
  for (int i = 0; i < 3; ++i) EXPECT_EQ(shares.Enter("b", true, at_once), i < 2);
  EXPECT_TRUE(shares.Enter("b", false, at_once));
  shares.Leave("a", true);
  EXPECT_TRUE(shares.Enter("a", true, at_once));
}

TEST(CallSharesTest, ACallAboveTheLimitWaitsInABoundedQueue) {
  gateway_rpc::CallShares shares(2, 1);
  const auto never = [] { return false; };
  ASSERT_TRUE(shares.Enter("a", false, never));
  ASSERT_TRUE(shares.Enter("b", false, never));
  const auto while_waiting = [&] {
    EXPECT_FALSE(shares.Enter("d", false, never));
    shares.Leave("a", false);
    return false;
  };
  EXPECT_TRUE(shares.Enter("c", false, while_waiting));
  EXPECT_FALSE(shares.Enter("d", false, [] { return true; }));
}

TEST_F(LaneTest, RandomTransfersAllEndWithinTheMemory) {
  for (uint64_t seed = 1; seed <= 20; ++seed) {
    SCOPED_TRACE(seed);
    Rng rng(seed);
    lane_.emplace(LaneOptions{
        .running_max = rng.Between(1, 6), .memory_bytes = 3, .released_extra_places = 1});
    entries_.clear();
    for (int i = 0; i < 12; ++i) Arrive(std::to_string(i % 3), MiB(rng.Between(1, 60)));
    LaneEntry* releasing = nullptr;
    size_t ended = 0;
    for (int step = 0; ended < entries_.size(); ++step) {
      ASSERT_LT(step, 100'000);
      ASSERT_LE(lane_->memory_bytes(), 3u);
      Pass(10);
      if (releasing != nullptr) lane_->OnReleased(*releasing, !rng.OneIn(8), now_);
      releasing = lane_->BeginRelease(now_);
      LaneEntry& entry = entries_[rng.Below(entries_.size())];
      if (entry.awaits_client) {
        lane_->OnClientDone(entry, rng.OneIn(2) ? 1 : MiB(4), now_);
      } else if (entry.phase != kOutside && !Lane::MustWait(entry)) {
        ASSERT_EQ(entry.memory, LaneEntry::Memory::kHeld);
        if (entry.moved_bytes < entry.bytes) {
          lane_->OnClientWait(entry, now_);
        } else {
          Depart(entry);
          ++ended;
        }
      }
    }
    EXPECT_EQ(lane_->places() + lane_->running() + lane_->memory_bytes(), 0u);
  }
}

}  // namespace
}  // namespace ballast::s3
