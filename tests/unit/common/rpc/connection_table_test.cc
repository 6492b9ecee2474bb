// SPDX-License-Identifier: Apache-2.0
#include "common/rpc/server/port_listener.h"

#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace ballast {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;
using Id = ConnectionTable::Id;

Peer Certified(Role role) {
  return {.transport = Transport::kTls,
          .certificate = security::CertificateInfo{.holder = {role, "id"},
                                                   .issued = absl::InfinitePast(),
                                                   .expires = absl::InfiniteFuture()}};
}

TEST(ConnectionTableTest, TheHostWithTheMostAnonymousConnectionsLosesItsOldest) {
  ConnectionTable table({.anonymous_max = 3});
  EXPECT_EQ(table.Add(1, "b:1", {}), std::nullopt);
  ASSERT_TRUE(table.Admit(1, Certified(Role::kNode)));
  EXPECT_EQ(table.Add(2, "a:1", {}), std::nullopt);
  EXPECT_EQ(table.Add(3, "b:2", {}), std::nullopt);
  EXPECT_EQ(table.Add(4, "b:3", {}), std::nullopt);
  EXPECT_EQ(table.Add(5, "c:1", {}), 3U);
  table.Remove(3);
  EXPECT_EQ(table.Find("b:2"), std::nullopt);
  EXPECT_EQ(table.Add(6, "d:1", {}), 2U);
}

TEST(ConnectionTableTest, ClientsLeaveRoomForNodes) {
  ConnectionTable table({.admitted_max = 4});
  for (Id id = 1; id <= 5; ++id) table.Add(id, "a:" + std::to_string(id), {});
  for (const Id id : {1, 2, 3, 3}) EXPECT_TRUE(table.Admit(id, Certified(Role::kClient)));
  EXPECT_FALSE(table.Admit(4, Certified(Role::kClient)));
  EXPECT_TRUE(table.Admit(4, Certified(Role::kNode)));
  EXPECT_FALSE(table.Admit(5, Certified(Role::kNode)));
  table.Remove(1);
  EXPECT_TRUE(table.Admit(5, Certified(Role::kClient)));
  EXPECT_FALSE(table.HasAnonymous());
}

TEST(ConnectionTableTest, EvictsTheSilentAndThoseThatSendTooMuch) {
  ConnectionTable table({.anonymous_bytes_max = 50, .first_byte_timeout = absl::Seconds(1)});
  for (Id id = 1; id <= 5; ++id) table.Add(id, "a:" + std::to_string(id), {});
  for (Id id = 2; id <= 5; ++id) table.OnFirstByte(id);
  ASSERT_TRUE(table.Admit(5, Certified(Role::kNode)));
  EXPECT_THAT(table.PlanEviction({}, [](Id id) { return id; }), IsEmpty());
  EXPECT_THAT(table.PlanEviction({}, [](Id id) { return 10 * id; }), ElementsAre(4));
  EXPECT_THAT(table.PlanEviction(SteadyTime() + absl::Seconds(2), [](Id id) { return id; }),
              ElementsAre(1));
}

}  // namespace
}  // namespace ballast
