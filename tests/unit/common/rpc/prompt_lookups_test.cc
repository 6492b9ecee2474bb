// SPDX-License-Identifier: Apache-2.0
#include "common/rpc/prompt_lookups.h"

#include <memory>
#include <thread>
#include <utility>
#include <vector>

#include "absl/synchronization/notification.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace ballast {
namespace {

using ::testing::IsEmpty;

// Repeats the call until a lookup has ended with this result.
void AwaitResult(PromptLookups& lookups, const std::vector<TcpEndpoint>& expected) {
  while (lookups.Find("a:1") != expected) std::this_thread::yield();
}

TEST(PromptLookupsTest, ALookupThatHangsGivesThePreviousResultAndItsOwnLater) {
  struct NameServer {
    absl::Notification first_may_end;
    absl::Notification others_may_end;
    bool first = true;  // lookups of one address do not overlap
  };
  const auto server = std::make_shared<NameServer>();
  PromptLookups lookups(
      [server](absl::string_view) {
        const bool first = std::exchange(server->first, false);
        (first ? server->first_may_end : server->others_may_end).WaitForNotification();
        return ResolveTcpAddress(first ? "127.0.0.1:1" : "127.0.0.2:1");
      },
      absl::Milliseconds(1));
  EXPECT_THAT(lookups.Find("a:1"), IsEmpty());
  server->first_may_end.Notify();
  AwaitResult(lookups, ResolveTcpAddress("127.0.0.1:1"));
  EXPECT_EQ(lookups.Find("a:1"), ResolveTcpAddress("127.0.0.1:1"));
  server->others_may_end.Notify();
  AwaitResult(lookups, ResolveTcpAddress("127.0.0.2:1"));
}

TEST(PromptLookupsTest, AQuickLookupIsNotServedFromTheLastOne) {
  PromptLookups lookups(
      [known = std::make_shared<bool>(true)](absl::string_view) {
        return ResolveTcpAddress(std::exchange(*known, false) ? "127.0.0.1:1" : "");
      },
      absl::Hours(1));
  EXPECT_EQ(lookups.Find("a:1"), ResolveTcpAddress("127.0.0.1:1"));
  EXPECT_THAT(lookups.Find("a:1"), IsEmpty());
}

}  // namespace
}  // namespace ballast
