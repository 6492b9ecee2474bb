// SPDX-License-Identifier: Apache-2.0
#include "services/master/fleet/fleet.h"

#include "gtest/gtest.h"
#include "tests/unit/services/master/metadata/fake_catalog.h"

namespace ballast::master {
namespace {

constexpr ServerIndex kServer(1);
constexpr ShardId kShard(0);

SteadyTime At(double seconds) { return SteadyTime::FromOrigin(absl::Seconds(seconds)); }

v1::Registry RegistryOfOne() {
  v1::Registry registry;
  registry.set_version(1);
  v1::RegisteredServer& server = *registry.add_servers();
  server.set_server_index(kServer.value());
  server.set_server_id("00000000-0000-4000-8000-000000000001");
  server.set_boot_epoch(1);
  server.set_state(v1::SERVER_STATE_ACTIVE);
  *registry.mutable_settings() = DefaultSettings();
  return registry;
}

TEST(FleetTest, NoShardIsSettledBeforeTheRegistryComesNorByThatItCame) {
  FakeCatalog catalog(1);
  ServerDirectory directory;
  Fleet fleet(catalog, directory, At(0));
  EXPECT_FALSE(fleet.IsSettled(kShard)) << "a tick before the registry came";
  ASSERT_TRUE(directory.Set(RegistryOfOne()));
  fleet.OnRegistryChanged(At(0));
  EXPECT_FALSE(fleet.IsSettled(kShard)) << "the server has a full window to report";
  EXPECT_EQ(fleet.CountUnsettled(), 1u);
  double now = 0;
  while (fleet.liveness.state(kServer) != LivenessState::kDead) {
    ASSERT_LT(now, 60);
    fleet.liveness.Tick(At(now += 0.1));
    EXPECT_EQ(fleet.IsSettled(kShard), fleet.liveness.state(kServer) == LivenessState::kDead);
  }
  EXPECT_GT(now, 14);
  EXPECT_EQ(fleet.CountUnsettled(), 0u);
}

TEST(ServerDirectoryTest, WhatWasRecalledHoldsUntilTheShardControllerIsHeard) {
  ServerDirectory directory;
  v1::Registry kept = RegistryOfOne();
  kept.set_version(9);
  kept.mutable_settings()->set_grace_ms(5);
  directory.Recall(kept);
  EXPECT_TRUE(directory.known());
  EXPECT_EQ(directory.settings().grace_ms(), 5u);
  // A controller whose folder was restored from a backup counts from where that was.
  EXPECT_TRUE(directory.Set(RegistryOfOne()));
  EXPECT_NE(directory.settings().grace_ms(), 5u);
  EXPECT_FALSE(directory.Set(RegistryOfOne())) << "from now on only newer ones";
}

}  // namespace
}  // namespace ballast::master
