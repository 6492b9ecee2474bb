// SPDX-License-Identifier: Apache-2.0
#include "tests/unit/services/master/versions/version_fixture.h"

namespace ballast::master {
namespace {

constexpr uint64_t kHourMs = 3'600'000;
constexpr auto kGovernance = mlog::RETENTION_MODE_GOVERNANCE;
constexpr auto kCompliance = mlog::RETENTION_MODE_COMPLIANCE;

class LockTest : public VersionFixture {
 protected:
  void SetUp() override {
    Enable(/*lock=*/true);
    id = Store("a");
  }
  mlog::Command LockCommand(bool bypass = false) {
    mlog::Command command = Next();
    command.mutable_set_object_lock()->set_key("b/k");
    command.set_wall_unix_ms(wall_ms);
    command.mutable_version()->set_version_id(id);
    command.mutable_version()->set_bypass_governance(bypass);
    return command;
  }
  mlog::Result Retain(mlog::RetentionMode mode, uint64_t period_ms, bool bypass = false) {
    mlog::Command command = LockCommand(bypass);
    command.mutable_version()->set_retention_mode(mode);
    command.mutable_version()->set_retain_until_unix_ms(period_ms == 0 ? 0 : wall_ms + period_ms);
    return Apply(command);
  }
  mlog::Result Hold(mlog::LegalHold hold) {
    mlog::Command command = LockCommand();
    command.mutable_version()->set_legal_hold(hold);
    return Apply(command);
  }
  mlog::Result RemoveWithBypass() {
    mlog::Command command = RemoveCommand(id);
    command.mutable_version()->set_bypass_governance(true);
    return Apply(command);
  }
  static auto Locked() { return RefusedFor(v1::REASON_OBJECT_LOCKED); }

  uint64_t id = 0;
};

TEST_F(LockTest, ComplianceCanOnlyBeExtended) {
  ASSERT_THAT(Retain(kCompliance, kHourMs), Succeeded());
  EXPECT_THAT(Retain(kCompliance, kHourMs - 1, true), Locked());
  EXPECT_THAT(Retain(kGovernance, 2 * kHourMs, true), Locked());
  EXPECT_THAT(Retain(mlog::RETENTION_MODE_UNSPECIFIED, 0, true), Locked());
  EXPECT_THAT(RemoveWithBypass(), Locked());
  EXPECT_THAT(Retain(kCompliance, 2 * kHourMs), Succeeded());
}

TEST_F(LockTest, GovernanceYieldsOnlyToABypass) {
  ASSERT_THAT(Retain(kGovernance, kHourMs), Succeeded());
  EXPECT_THAT(Retain(kGovernance, 1000), Locked());
  EXPECT_THAT(Retain(kCompliance, 2 * kHourMs), Locked());
  EXPECT_THAT(Remove(id), Locked());
  EXPECT_THAT(Retain(kGovernance, 1000, true), Succeeded());
  EXPECT_THAT(RemoveWithBypass(), Succeeded());
}

TEST_F(LockTest, ABypassLosesToAChangeToComplianceThatIsLoggedFirst) {
  Retain(kGovernance, kHourMs);
  mlog::Command removal = RemoveCommand(id);
  removal.mutable_version()->set_bypass_governance(true);
  ASSERT_THAT(Retain(kCompliance, kHourMs, true), Succeeded());
  *removal.mutable_request() = Next().request();
  EXPECT_THAT(Apply(removal), Locked());
}

TEST_F(LockTest, ALegalHoldHasNoBypassAndNoEnd) {
  ASSERT_THAT(Hold(mlog::LEGAL_HOLD_ON), Succeeded());
  Retain(kGovernance, 1);
  wall_ms += kHourMs;
  now_ms += kHourMs;
  EXPECT_THAT(RemoveWithBypass(), Locked());
  Hold(mlog::LEGAL_HOLD_OFF);
  EXPECT_THAT(Remove(id), Succeeded());
}

TEST_F(LockTest, ALockedKeyTakesNewVersionsAndMarkers) {
  Retain(kCompliance, kHourMs);
  Store("b");
  EXPECT_THAT(Remove(Remove().version_id()), Succeeded());
  EXPECT_THAT(Remove(id), Locked());
  EXPECT_EQ(History(), "b* a");
}

TEST_F(LockTest, AClockSetForwardUnlocksNothing) {
  Retain(kCompliance, kHourMs);
  EXPECT_TRUE(shard().AwaitsRetention(now_ms));
  wall_ms += 1000 * kHourMs;
  EXPECT_THAT(Retain(kGovernance, 1), Locked());
  EXPECT_THAT(Retain(kCompliance, 1), Succeeded())
      << "a later date, which must not shorten the period";
  now_ms += kHourMs - 1;
  Reload();
  EXPECT_THAT(Remove(id).text(), ::testing::HasSubstr("for 1 more seconds"));
  now_ms += 1;
  EXPECT_FALSE(shard().AwaitsRetention(now_ms));
  EXPECT_THAT(Remove(id), Succeeded());
}

TEST_F(LockTest, TheDateMustHavePassedToo) {
  Retain(kCompliance, kHourMs);
  now_ms += 2 * kHourMs;
  EXPECT_THAT(Remove(id), Locked());
}

TEST_F(LockTest, TheDefaultAppliesToEveryNewVersionAndToNoOther) {
  mlog::Command rules = RulesCommand(mlog::VERSIONING_ENABLED, true);
  rules.mutable_set_bucket_rules()->set_default_mode(kCompliance);
  rules.mutable_set_bucket_rules()->set_default_retention_ms(kHourMs);
  ASSERT_THAT(Apply(rules), Succeeded());
  const uint64_t by_default = Store("b");
  EXPECT_EQ((*machine.FindObject("b/k"))->lock().until_unix_ms, wall_ms + kHourMs);
  mlog::Command own = StoreCommand("c");
  own.mutable_version()->set_retention_mode(kGovernance);
  own.mutable_version()->set_retain_until_unix_ms(wall_ms + 5);
  Apply(own);
  EXPECT_EQ((*machine.FindObject("b/k"))->lock().mode, kGovernance);
  const uint64_t chunked = PutChunks("b/k", {10}).version_id();
  Enable(/*lock=*/true);
  EXPECT_THAT(Remove(by_default), Locked());
  EXPECT_THAT(Remove(chunked), Locked());
  EXPECT_THAT(Remove(id), Succeeded());
}

TEST_F(LockTest, ALockedVersionKeepsItsReplicas) {
  id = PutChunks("b/k", {10}).version_id();
  Retain(kGovernance, kHourMs);
  const auto set = [&](uint32_t replicas) {
    mlog::Command command = Next();
    command.mutable_set_replication()->set_key("b/k");
    command.mutable_set_replication()->set_wanted_replicas(replicas);
    return Apply(command);
  };
  EXPECT_THAT(set(1), Locked());
  EXPECT_THAT(set(4), Succeeded());
}

TEST_F(LockTest, ALockedNullVersionIsNeverReplaced) {
  Suspend();
  EXPECT_THAT(Retain(kCompliance, kHourMs), RefusedFor(v1::REASON_INVALID_ARGUMENT));
  id = Store("n");
  Enable(/*lock=*/true);
  Retain(kCompliance, kHourMs);
  Suspend();
  EXPECT_THAT(Apply(StoreCommand("b")), Locked());
  EXPECT_THAT(PutChunks("b/k", {10}), Locked());
  EXPECT_THAT(Remove(), Locked());
  EXPECT_EQ(History(), "n0* a");
}

}  // namespace
}  // namespace ballast::master
