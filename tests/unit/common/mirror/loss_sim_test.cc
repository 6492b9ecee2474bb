// SPDX-License-Identifier: Apache-2.0
// Takes the mirror at its word: after passing faults, disks are lost for good in the middle of a copy.
#include <set>

#include "absl/algorithm/container.h"
#include "gtest/gtest.h"
#include "tests/support/scaled.h"
#include "tests/support/status_matchers.h"
#include "tests/unit/common/mirror/mirrored_store.h"

namespace ballast::mirror {
namespace {

// One history. The constructor runs it up to a crash at a random step of the last repair.
class LossHistory {
 public:
  LossHistory(uint64_t seed, size_t disk_count) : rng_(seed), replicas_(disk_count > 2 ? 3 : 2) {
    disks_.resize(disk_count);
    for (const std::string& disk : disks_) EXPECT_OK(EnsureDirectory(store_.fs, disk));
    CHECK(store_.Start(disks_).ok());
    store_.Maintain(replicas_);
    for (uint64_t faults = rng_.Below(3); faults > 0; --faults) {
      PassingFault();
      for (uint64_t rounds = rng_.Below(6); rounds > 0; --rounds) store_.Maintain(replicas_);
    }
    if (store_.Members().size() == 1) {
      CHECK(store_.Start(disks_).ok());
      store_.Maintain(replicas_);
    }
    PassingFault();
    if (rng_.OneIn(2)) {
      CHECK(store_.Start(disks_).ok());
    } else {
      EXPECT_OK(store_.mirror->AddDisk(stalled_));  // without the backoff
    }
    RepairUntilCrash();
  }

  // All but one of the claimed copies, or as many other disks.
  void LoseWhatWasClaimed() {
    Paths victims = rng_.OneIn(4) ? disks_ : claimed_;
    for (size_t lost = 1; lost < claimed_.size(); ++lost) {
      const std::string victim = victims[rng_.Below(victims.size())];
      std::erase(victims, victim);
      std::erase(disks_, victim);
    }
    ASSERT_OK(store_.Start(disks_));
    ExpectToHeal();
  }

  // Every copy that was current after the fault. Returns whether a kept copy was needed.
  bool LoseMoreThanWasClaimed() {
    for (const std::string& disk : sources_) std::erase(disks_, disk);
    store_.acknowledged = before_fault_;
    absl::Status started = store_.StartEvenIfStale(disks_);
    // Witnesses refuse a disk that was not taken back yet, but it starts alone.
    if (absl::StrContains(started.message(), "is out of date")) {
      disks_ = {stalled_};
      started = store_.Start(disks_);
    }
    EXPECT_OK(started);
    if (!started.ok()) return false;
    const bool was_stale = !store_.mirror->stale_source().empty();
    ExpectToHeal();
    return was_stale;
  }

 private:
  void Work() {
    EXPECT_TRUE(store_.Write(static_cast<int>(rng_.Between(1, 4))));
    EXPECT_TRUE(!rng_.OneIn(3) || store_.Snapshot());
  }

  // To the mirror, an operation that stalls is one that fails and may still take effect.
  void PassingFault() {
    Work();
    const Paths members = store_.Members();
    if (members.size() == 1) return;
    stalled_ = members[rng_.Below(members.size())];
    before_fault_ = store_.acknowledged;
    rng_.OneIn(2) ? store_.fs.FailSyncs(stalled_ + "/") : store_.fs.Vanish(stalled_, rng_.OneIn(2));
    Work();
    store_.fs.FailSyncs("");
    store_.fs.Return();
    sources_ = store_.Members();
  }

  void RepairUntilCrash() {
    absl::Mutex& gate = static_cast<MirroredFileSystem&>(store_.mirror->file_system()).gate();
    uint64_t steps_left = rng_.Between(1, 220);
    bool writing = false;
    claimed_ = store_.Members();
    store_.fs.SetObserver([&](const std::string& operation) {
      if (writing || steps_left == 0) return;
      const bool last = --steps_left == 0;
      // Not while writers are paused, or wait for an epoch.
      if (absl::StrContains(operation, "/master/") && gate.TryLock()) {
        gate.Unlock();
        claimed_ = store_.Members();
        writing = true;
        if (last || rng_.OneIn(20)) Work();
        writing = false;
      }
      if (last) store_.fs.FailAfter(1);
    });
    store_.Maintain(replicas_);
    store_.fs.SetObserver(nullptr);
    if (!store_.fs.failed()) {
      claimed_ = store_.Members();
      Work();
    }
    store_.Kill();
    rng_.OneIn(2) ? store_.fs.Crash(&rng_) : store_.fs.EndProcess();
  }

  void ExpectToHeal() {
    store_.Maintain(replicas_);
    Work();
    const Paths members = store_.Members();
    EXPECT_EQ(members.size(), std::min<size_t>(replicas_, disks_.size()));
    store_.Kill();
    store_.fs.Crash(&rng_);
    EXPECT_OK(store_.Start({members[rng_.Below(members.size())]}));
  }

  Rng rng_;
  const uint32_t replicas_;
  Paths disks_ = {"/a", "/b", "/c", "/d", "/e", "/f"};
  MirroredStore store_;
  Paths claimed_;
  // Of the last fault:
  std::string stalled_;
  Paths sources_;
  std::vector<uint64_t> before_fault_;
};

uint64_t LossSeeds() { return ballast::testing::Scaled(40, 500); }

TEST(MirrorLossSimTest, TheLossThatItClaimsToSurviveCostsNothing) {
  for (const size_t disks : {2, 6}) {
    for (uint64_t seed = 1; seed <= LossSeeds() && !HasFailure(); ++seed) {
      SCOPED_TRACE(absl::StrCat(disks, " disks, seed ", seed));
      LossHistory(seed, disks).LoseWhatWasClaimed();
    }
  }
}

TEST(MirrorLossSimTest, AGreaterLossCostsOnlyTheWritesSinceTheFault) {
  for (const size_t disks : {2, 6}) {
    std::set<bool> outcomes;
    for (uint64_t seed = 1; seed <= LossSeeds() && !HasFailure(); ++seed) {
      SCOPED_TRACE(absl::StrCat(disks, " disks, seed ", seed));
      outcomes.insert(LossHistory(seed, disks).LoseMoreThanWasClaimed());
    }
    EXPECT_EQ(outcomes.size(), 2U) << "the losses must fall before and after the end of a copy";
  }
}

}  // namespace
}  // namespace ballast::mirror
