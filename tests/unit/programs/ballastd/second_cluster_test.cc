// SPDX-License-Identifier: Apache-2.0

#include <gtest/gtest.h>

#include "programs/ballastd/membership/clone_check.h"

namespace ballast::standalone {
namespace {

TEST(SecondClusterTest, ASpareThatIsCatchingUpDoesNotTakeItselfForTheOnlyVoter) {
  v1::GetMembersResponse stored;
  stored.set_node_id(1);
  stored.add_members()->set_node_id(1);
  stored.add_members()->set_node_id(2);
  stored.mutable_members(0)->set_voter(true);
  EXPECT_TRUE(IsOnlyVoter(stored, /*formatted_as_spare=*/false));
  EXPECT_FALSE(IsOnlyVoter(stored, /*formatted_as_spare=*/true));
  stored.mutable_members(1)->set_voter(true);
  EXPECT_FALSE(IsOnlyVoter(stored, /*formatted_as_spare=*/false));
}

}  // namespace
}  // namespace ballast::standalone
