// SPDX-License-Identifier: Apache-2.0
#include "services/master/maintenance/balance/rebalance_episode.h"

#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace ballast::master {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;

ServerView Filled(uint32_t index, double pct) {
  ServerView server;
  server.server = ServerIndex(index);
  server.capacity_bytes = 100;
  server.utilization_pct = pct;
  server.live = true;
  return server;
}

TEST(UtilisationTest, NobodyIsBalanced) {
  const Utilisation nobody = MeasureUtilisation(ClusterView({}));
  EXPECT_EQ(nobody.mean_pct, 0);
  EXPECT_THAT(nobody.overloaded, IsEmpty());
  EXPECT_THAT(nobody.underloaded, IsEmpty());
}

TEST(UtilisationTest, MoreThanTwentyPointsFromTheMeanIsOutOfBalance) {
  const Utilisation result =
      MeasureUtilisation(ClusterView({Filled(1, 20), Filled(2, 90), Filled(3, 70), Filled(4, 30),
                                      Filled(5, 95), Filled(6, 10), Filled(7, 50), Filled(8, 35)}));
  EXPECT_EQ(result.mean_pct, 50);
  EXPECT_THAT(result.overloaded, ElementsAre(4, 1)) << "70 is not above 70";
  EXPECT_THAT(result.underloaded, ElementsAre(5, 0)) << "30 is not below 30";
}

TEST(UtilisationTest, DeadDrainingForeignAndEmptyServersDoNotCount) {
  std::vector<ServerView> servers = {Filled(1, 10),  Filled(2, 90),  Filled(3, 100), Filled(4, 100),
                                     Filled(5, 100), Filled(6, 100), Filled(7, 10),  Filled(8, 10)};
  servers[2].live = false;
  servers[3].draining = true;
  servers[4].managed = false;
  servers[5].capacity_bytes = 0;
  const Utilisation result = MeasureUtilisation(ClusterView(servers));
  EXPECT_EQ(result.mean_pct, 30);
  EXPECT_EQ(result.servers, 4u);
  EXPECT_THAT(result.overloaded, ElementsAre(1));
  EXPECT_THAT(result.underloaded, IsEmpty()) << "10 is not below 10";
}

}  // namespace
}  // namespace ballast::master
