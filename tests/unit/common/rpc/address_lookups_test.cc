// SPDX-License-Identifier: Apache-2.0
#include "common/rpc/peers/address_lookups.h"

#include <atomic>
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
void AwaitResult(AddressLookups& lookups, const std::vector<TcpEndpoint>& expected) {
  while (lookups.FindPromptly("a:1") != expected) std::this_thread::yield();
}

TEST(AddressLookupsTest, ALookupThatHangsGivesThePreviousResultAndItsOwnLater) {
  struct NameServer {
    absl::Notification first_may_end;
    absl::Notification others_may_end;
    bool first = true;  // lookups of one address do not overlap
  };
  const auto server = std::make_shared<NameServer>();
  AddressLookups lookups(
      [server](absl::string_view) {
        const bool first = std::exchange(server->first, false);
        (first ? server->first_may_end : server->others_may_end).WaitForNotification();
        return ResolveTcpAddress(first ? "127.0.0.1:1" : "127.0.0.2:1");
      },
      absl::Milliseconds(1));
  EXPECT_THAT(lookups.FindPromptly("a:1"), IsEmpty());
  server->first_may_end.Notify();
  AwaitResult(lookups, ResolveTcpAddress("127.0.0.1:1"));
  EXPECT_EQ(lookups.FindPromptly("a:1"), ResolveTcpAddress("127.0.0.1:1"));
  server->others_may_end.Notify();
  AwaitResult(lookups, ResolveTcpAddress("127.0.0.2:1"));
}

TEST(AddressLookupsTest, AQuickLookupIsNotServedFromTheLastOne) {
  AddressLookups lookups(
      [known = std::make_shared<bool>(true)](absl::string_view) {
        return ResolveTcpAddress(std::exchange(*known, false) ? "127.0.0.1:1" : "");
      },
      absl::Hours(1));
  EXPECT_EQ(lookups.FindPromptly("a:1"), ResolveTcpAddress("127.0.0.1:1"));
  EXPECT_THAT(lookups.FindPromptly("a:1"), IsEmpty());
}

// Responds to the first lookup at once, and to later ones after `may_end`.
AddressLookups::Resolver HangingAfterOneLookup(const std::shared_ptr<absl::Notification>& may_end) {
  return [may_end, first = std::make_shared<bool>(true)](absl::string_view) {
    if (!std::exchange(*first, false)) may_end->WaitForNotification();
    return ResolveTcpAddress("127.0.0.1:1");
  };
}

TEST(AddressLookupsTest, APatientCallerGetsThePreviousResultUnlessInterrupted) {
  const auto may_end = std::make_shared<absl::Notification>();
  AddressLookups lookups(HangingAfterOneLookup(may_end), absl::Milliseconds(1));
  ASSERT_TRUE(lookups.Await(*lookups.Begin("a:1"), absl::Hours(1)).ok());
  const auto hanging = lookups.Begin("a:1");
  EXPECT_EQ(lookups.Await(*hanging, absl::Hours(1)).value_or(std::vector<TcpEndpoint>()),
            ResolveTcpAddress("127.0.0.1:1"));
  const std::atomic<bool> interrupted = true;
  EXPECT_TRUE(absl::IsUnavailable(lookups.Await(*hanging, absl::Hours(1), interrupted).status()));
  may_end->Notify();
}

TEST(AddressLookupsTest, ThePreviousResultIsNotUsedBeforeTheLookupIsOverdue) {
  const auto may_end = std::make_shared<absl::Notification>();
  AddressLookups lookups(HangingAfterOneLookup(may_end), absl::Hours(1));
  ASSERT_TRUE(lookups.Await(*lookups.Begin("a:1"), absl::Hours(1)).ok());
  EXPECT_TRUE(
      absl::IsUnavailable(lookups.Await(*lookups.Begin("a:1"), absl::ZeroDuration()).status()));
  may_end->Notify();
}

}  // namespace
}  // namespace ballast
