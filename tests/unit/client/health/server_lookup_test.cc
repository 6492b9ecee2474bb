// SPDX-License-Identifier: Apache-2.0
#include "client/admin/server_names.h"

#include "gmock/gmock.h"

namespace ballast::client {
namespace {

v1::Registry TwoServersNamedAlike(const std::string& second_address) {
  v1::Registry registry;
  for (const char* id : {"old", "new"}) {
    v1::RegisteredServer& server = *registry.add_servers();
    server.set_server_id(id);
    server.set_name("/srv/d");
    server.set_address(registry.servers_size() == 1 ? "a:1" : second_address);
  }
  return registry;
}

TEST(ServerLookupTest, TheCurrentServerIsTheRunningOneOrElseTheNewest) {
  const v1::Registry registry = TwoServersNamedAlike("a:2");
  EXPECT_EQ(ChooseServers(registry, {"new"}, "/srv/d")->replaced.at(0).server_id(), "old");
  EXPECT_EQ(ChooseServers(registry, {"old"}, "/srv/d")->replaced.at(0).server_id(), "new");
  EXPECT_EQ(ChooseServers(registry, {}, "/srv/d")->current.server_id(), "new");
  EXPECT_EQ(ChooseServers(registry, {"new"}, "old")->current.server_id(), "old");
}

TEST(ServerLookupTest, ServersOnOtherHostsOrRunningTogetherNeedAnId) {
  EXPECT_THAT(ChooseServers(TwoServersNamedAlike("b:1"), {"new"}, "/srv/d").status().ToString(),
              ::testing::HasSubstr("old at a:1, new at b:1"));
  EXPECT_FALSE(ChooseServers(TwoServersNamedAlike("a:2"), {"old", "new"}, "/srv/d").ok());
  EXPECT_FALSE(ChooseServers(TwoServersNamedAlike("a:2"), {}, "/srv/e").ok());
}

}  // namespace
}  // namespace ballast::client
