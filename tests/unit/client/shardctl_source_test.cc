// SPDX-License-Identifier: Apache-2.0
#include "client/master/shardctl_source.h"

#include "common/rpc/peers/shardctl_client.h"
#include "gtest/gtest.h"
#include "tests/support/status_matchers.h"
#include "tests/unit/client/fake_client.h"
#include "tests/unit/client/fake_cluster.h"

namespace ballast::client {
namespace {

TEST(ShardctlSourceTest, AKnownConfigurationIsRefreshedForAtMostTenSeconds) {
  const FakeClient fake;
  KnownCluster known;
  known.configuration = *FakeCluster({"m1:1"}).CurrentConfiguration();
  ShardctlSource source(fake.client->controller(), ClientOptions(), known);
  FakeClient::responds_to_queries = true;
  ASSERT_OK(source.CurrentConfiguration());
  FakeClient::responds_to_queries = false;
  ASSERT_OK(source.CurrentConfiguration());
  EXPECT_EQ(FakeClient::controller_limit_ms, 10'000);
}

}  // namespace
}  // namespace ballast::client
