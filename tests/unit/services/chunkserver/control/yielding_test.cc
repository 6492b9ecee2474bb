// SPDX-License-Identifier: Apache-2.0
// Background copies while clients are delayed, in virtual time.
#include "gtest/gtest.h"
#include "services/chunkserver/control/copies/traffic_control.h"
#include "tests/support/sim_scheduler.h"

namespace ballast::chunkserver {
namespace {

TEST(YieldingRateTest, HalvesWhatWasMovedDownToTheFloorAndRecovers) {
  YieldingRate limit(10);
  limit.OnPeriod(/*congested=*/false, 100);
  EXPECT_EQ(limit.Within(1000), 1000U);
  for (const uint64_t expected : {50, 25, 12, 10, 10}) {
    limit.OnPeriod(/*congested=*/true, 100);
    EXPECT_EQ(limit.Within(1000), expected);
  }
  EXPECT_EQ(limit.Within(5), 5U);
  for (const uint64_t expected : {10, 10, 20, 40, 80, 160, 320, 640, 1280, 0}) {
    limit.OnPeriod(/*congested=*/false, 10);
    EXPECT_EQ(limit.Within(0), expected);
  }
}

struct LateExecutor final : Executor {
  LateExecutor(testing::SimScheduler& world, absl::Duration late_in)
      : inner(world.MakeExecutor()), late(late_in) {}
  void Post(Task task) override { inner->Post(std::move(task)); }
  TimerId RunAfter(absl::Duration delay, Task task) override {
    return inner->RunAfter(delay + late, std::move(task));
  }
  void Cancel(TimerId id) override { inner->Cancel(id); }

  const std::unique_ptr<Executor> inner;
  const absl::Duration late;
};

enum class Clients { kNone, kServed, kQueued };

struct CopyScenario {
  // Copies of 1 KiB, one after another, each of which takes 5 ms.
  int CopiesPerSecond() const {
    testing::SimScheduler world(7);
    LateExecutor executor(world, timer_delay);
    TrafficControl control(executor, world);
    control.StartBackOff([] { return uint64_t{0}; });
    std::shared_ptr<TrafficGate> gate;
    bool waits = false;
    int copies = 0;
    for (int ms = 0; ms < 20'000; ms += 5) {
      if (clients == Clients::kQueued) control.OnCongestion();
      if (clients == Clients::kServed)
        control.OnServed(ForegroundMonitor::Kind::kRead, absl::Milliseconds(1));
      if (!waits) {
        copies += ms >= 10'000 ? 1 : 0;
        gate = control.GateForCopy(traffic, 0, deferrable);
        waits = gate->Ask(1024, [&] { waits = false; }).has_value();
      }
      world.RunFor(absl::Milliseconds(5));
    }
    return copies / 10;
  }

  Clients clients = Clients::kQueued;
  v1::TrafficClass traffic = v1::TRAFFIC_CLASS_REBALANCE;
  bool deferrable = false;
  absl::Duration timer_delay = absl::Milliseconds(1);
};

TEST(YieldingTest, AllButUrgentRepairYieldsToQueuedClientsDownToItsFloor) {
  CopyScenario scenario;
  EXPECT_NEAR(scenario.CopiesPerSecond(), 15, 1);
  scenario.traffic = v1::TRAFFIC_CLASS_REPAIR;
  EXPECT_EQ(scenario.CopiesPerSecond(), 200);
  scenario.deferrable = true;
  EXPECT_NEAR(scenario.CopiesPerSecond(), 76, 1);
}

TEST(YieldingTest, AnOverloadedProcessorSlowsCopiesOnlyWhileThereAreClients) {
  CopyScenario scenario{.clients = Clients::kServed};
  EXPECT_EQ(scenario.CopiesPerSecond(), 200);
  scenario.timer_delay = absl::Milliseconds(60);
  EXPECT_LT(scenario.CopiesPerSecond(), 30);
  scenario.clients = Clients::kNone;
  EXPECT_EQ(scenario.CopiesPerSecond(), 200);
}

}  // namespace
}  // namespace ballast::chunkserver
