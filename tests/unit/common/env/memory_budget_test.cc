// SPDX-License-Identifier: Apache-2.0
#include "common/env/memory_budget.h"

#include <string>

#include "common/base/byte_units.h"
#include "common/rpc/rpc_limits.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace ballast {
namespace {

TEST(MemoryBudgetTest, SharesLeaveRoomForCodeAndFixedThreads) {
  for (uint64_t usable = kMemoryBytesMin / 2; usable < GiB(4096); usable += usable / 3) {
    uint64_t sum = 0;
    for (const auto& [name, bytes] : PlanMemoryBudget(usable).Shares()) sum += bytes;
    EXPECT_LE(64 * sum, 59 * usable) << usable;
  }
}

TEST(MemoryBudgetTest, AllPortsDivideOneShareOfReceiveBuffers) {
  uint64_t sum = 0;
  for (const bool for_chunks : {false, true}) {
    EXPECT_EQ(ReceiveQuotaBytes(MiB(32), for_chunks, /*has_both_kinds=*/false), MiB(32));
    sum += ReceiveQuotaBytes(MiB(32), for_chunks, /*has_both_kinds=*/true);
  }
  EXPECT_EQ(sum, MiB(32));
}

TEST(MemoryBudgetTest, AnyLimitGivesSharesThatWork) {
  for (const uint64_t usable : {uint64_t{1}, UINT64_MAX}) {
    for (const auto& [name, bytes] : PlanMemoryBudget(usable).Shares()) {
      EXPECT_GE(bytes, MiB(2)) << name;
      EXPECT_LE(bytes, GiB(4)) << name;
    }
  }
}

TEST(MemoryBudgetTest, WarnsOnlyBelowTheMinimum) {
  EXPECT_EQ(MemoryWarning(kMemoryBytesMin), "");
  EXPECT_THAT(MemoryWarning(MiB(128)), ::testing::ContainsRegex("128.*minimum of 256"));
}

TEST(MemoryBudgetTest, DiscardsOnlyPagesWithinTheBufferAndOutsideTheKeptPart) {
  std::string bytes(MiB(1), 'x');
  const absl::Span<char> buffer(bytes.data() + 100, bytes.size() - 200);
  DiscardPagesAround(buffer, buffer.subspan(500'000, 10'000));
  EXPECT_EQ(bytes.substr(0, 100) + bytes.substr(500'100, 10'000) + bytes.substr(MiB(1) - 100),
            std::string(10'200, 'x'));
  EXPECT_EQ(bytes[250'000], '\0');
  EXPECT_EQ(bytes[750'000], '\0');
}

}  // namespace
}  // namespace ballast
