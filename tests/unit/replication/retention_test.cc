// SPDX-License-Identifier: Apache-2.0
#include <cstdint>
#include <string>
#include <vector>

#include "replication/core/check_state.h"
#include "tests/unit/replication/key_fixture.h"

namespace ballast::replication {
namespace {

class RetentionTest : public KeyFixture {
 protected:
  std::string Retained() const { return absl::StrJoin(remote_.retained, " "); }
  std::string Surplus(bool whole_history) const {
    std::string text;
    for (const RemoteEntry& one :
         FindSurplus(source_.entries, remote_.entries, rules_, whole_history))
      text += one.is_marker ? "x" : one.etag;
    return text;
  }
};

TEST_P(RetentionTest, AnEarlierVersionDoesNotOverwriteADeletedOne) {
  rules_.retains = true;
  remote_.versioned = false;
  Put(1);
  const uint64_t second = Put(2);
  Settle();
  source_.Remove(second);
  Settle();
  EXPECT_EQ(RemoteHistory(), "1");
  Delete();
  Settle();
  EXPECT_EQ(RemoteHistory(), "");
  EXPECT_EQ(Retained(), "2 1");
}

TEST_P(RetentionTest, ADeletedReplicaFindsItsOriginalWithoutAReceipt) {
  rules_.retains = true;
  const uint64_t generation = Put(1);
  remote_.AddForeign("1");
  remote_.entries[0].origin = ReplicaOrigin{kRemoteId, 99, now_ms_};
  remote_.entries[0].is_foreign = false;
  source_.Remove(generation);
  Settle();
  EXPECT_EQ(Retained(), "1");
}

TEST_P(RetentionTest, SurplusIsWhatTheSourceLacksWithOrWithoutReceipts) {
  Put(1);
  const uint64_t marker = Delete();
  const uint64_t second = Put(2);
  Settle();
  for (v1::ObjectInfo& entry : source_.entries) entry.clear_receipts();
  EXPECT_EQ(Surplus(true), "");
  source_.Remove(marker);
  source_.Remove(second);
  EXPECT_EQ(Surplus(true), "2x");
  EXPECT_EQ(Surplus(false), "");
  source_.entries.clear();
  EXPECT_EQ(Surplus(false), "2");
  rules_.deletions = Selection::kSkip;
  EXPECT_EQ(Surplus(true), "");
}

INSTANTIATE_TEST_SUITE_P(AtABallast, RetentionTest, testing::Values(true));

}  // namespace
}  // namespace ballast::replication
