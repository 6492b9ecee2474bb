// SPDX-License-Identifier: Apache-2.0
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <set>
#include <string>
#include <utility>
#include <vector>

#include "admin/switchover/plan.h"

namespace ballast::admin::switchover {
namespace {

using ::testing::ElementsAre;

Stores SourceAndCopy() {
  Stores stores{kSwitch, {}, {}};
  stores.here.set_cluster_id("home");
  stores.here.add_buckets("data");
  stores.here.mutable_rule()->set_permanent_deletes(true);
  stores.here.mutable_rule()->add_excluded_buckets("scratch");
  stores.there.set_cluster_id("away");
  stores.there.add_buckets("data");
  stores.there.add_buckets("own");
  return stores;
}

void RunToEnd(const std::string& command, Stores& stores) {
  stores.command = command;
  const auto actions = PlanAll(stores, /*cancel=*/false);
  ASSERT_TRUE(actions.ok()) << actions.status();
  for (const Action& action : *actions) ApplyAction(action, stores);
}

// A copy that has never been promoted has no fence, but the applications' keys do not work there.
bool ServesApplications(const api::SwitchState& store) {
  return HoldsWrites(store.record()) && (store.promoted() || store.has_rule());
}

void ExpectOriginalDirection(const Stores& stores) {
  EXPECT_TRUE(ServesApplications(stores.here));
  EXPECT_EQ(stores.here.rule().DebugString(), SourceAndCopy().here.rule().DebugString());
  EXPECT_EQ(stores.here.record().command(), "");
  EXPECT_EQ(stores.there.record().phase(), Record::PHASE_STANDBY);
  EXPECT_FALSE(stores.there.has_rule());
}

TEST(SwitchPlanTest, TheReverseRuleLeavesOutExcludedBucketsAndTheCopysOwn) {
  Stores stores = SourceAndCopy();
  RunToEnd(kSwitch, stores);
  EXPECT_THAT(stores.there.rule().excluded_buckets(), ElementsAre("own", "scratch"));
  EXPECT_TRUE(stores.there.rule().permanent_deletes());
  RunToEnd(kReturn, stores);
  ExpectOriginalDirection(stores);
}

TEST(SwitchPlanTest, NoSequenceOfInterruptedCommandsGivesTwoWritersOrADeadEnd) {
  std::vector<Stores> open = {SourceAndCopy()};
  std::set<std::string> seen;
  while (!open.empty()) {
    const Stores stores = open.back();
    open.pop_back();
    const std::string text = stores.here.DebugString() + stores.there.DebugString();
    if (!seen.insert(text).second) continue;
    ASSERT_FALSE(ServesApplications(stores.here) && ServesApplications(stores.there)) << text;
    if (!stores.here.record().command().empty()) {
      Stores resumed = stores;
      RunToEnd(stores.here.record().command(), resumed);
      ASSERT_TRUE(ServesApplications(resumed.to()) && resumed.to().has_rule()) << text;
    }
    open.push_back({stores.command, stores.there, stores.here});
    for (const char* command : {kSwitch, kReturn}) {
      for (const bool cancel : {false, true}) {
        Stores next{command, stores.here, stores.there};
        const std::optional<Action> action = PlanNext(next, cancel).value_or(std::nullopt);
        if (!action.has_value()) continue;
        Stores crashed = next;
        Record& record = *(action->here ? crashed.here : crashed.there).mutable_record();
        if (action->step == StepRequest::STEP_RELEASE) record.set_phase(Record::PHASE_PAUSED);
        if (action->step == StepRequest::STEP_PROMOTE) record.set_phase(Record::PHASE_PROMOTING);
        open.push_back(std::move(crashed));
        ApplyAction(*action, next);
        open.push_back(std::move(next));
      }
    }
  }
  EXPECT_GT(seen.size(), 50U);
}

TEST(SwitchPlanTest, ATakeoverAfterAnyStepHasAWayBack) {
  Stores stores = SourceAndCopy();
  const std::vector<Action> actions = PlanAll(stores, /*cancel=*/false).value();
  for (const Action& action : actions) {
    Stores lost = stores;
    lost.there.set_promoted(true);
    lost.there.mutable_record()->add_replaced("home");
    if (HoldsWrites(lost.here.record())) {
      EXPECT_TRUE(absl::IsFailedPrecondition(PlanNext(lost, /*cancel=*/false).status()));
    } else {
      RunToEnd(kSwitch, lost);
    }
    RunToEnd(kReturn, lost);
    ExpectOriginalDirection(lost);
    ApplyAction(action, stores);
  }
}

TEST(SwitchPlanTest, RefusesMoreOwnBucketsThanAFenceCanLeaveOpen) {
  Stores stores = SourceAndCopy();
  for (int i = 0; i < 1000; ++i) stores.there.add_buckets("own-" + std::to_string(i));
  EXPECT_TRUE(absl::IsFailedPrecondition(PlanNext(stores, /*cancel=*/false).status()));
}

TEST(SwitchPlanTest, RefusesAPartialCopyAndAStranger) {
  Stores stores = SourceAndCopy();
  stores.here.mutable_rule()->set_only_new(true);
  EXPECT_TRUE(absl::IsFailedPrecondition(PlanNext(stores, /*cancel=*/false).status()));
  stores.command = kReturn;
  stores.there.set_promoted(true);
  stores.there.mutable_record()->add_replaced("third");
  EXPECT_TRUE(absl::IsFailedPrecondition(PlanNext(stores, /*cancel=*/false).status()));
}

}  // namespace
}  // namespace ballast::admin::switchover
