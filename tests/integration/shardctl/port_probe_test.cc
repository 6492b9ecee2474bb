// SPDX-License-Identifier: Apache-2.0
#include "services/shardctl/port_probe.h"

#include <atomic>
#include <memory>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/synchronization/notification.h"
#include "common/env/sockets/tcp_socket.h"
#include "common/rpc/peers/address_lookups.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace ballast::shardctl {
namespace {

TEST(PortProbeTest, ANameThatHangsIsTriedAtItsLastAddressAndHidesNoOtherHost) {
  struct NameServer {
    std::atomic<int> lookups{0};
    absl::Notification responds;
  };
  const auto names = std::make_shared<NameServer>();
  AddressLookups lookups(
      [names](absl::string_view address) {
        if (!HasNumericHost(address) && ++names->lookups > 1) names->responds.WaitForNotification();
        return ResolveTcpAddress("127.0.0.1:0");
      },
      absl::Milliseconds(1));
  const std::vector<OwnedDescriptor> listeners = ListenOnTcp("127.0.0.1:0");
  ASSERT_EQ(listeners.size(), 1u);
  const int port = LocalEndpointOf(listeners.front().get()).value_or(TcpEndpoint()).port;
  const std::string known = absl::StrCat("known.invalid:", port);
  const std::string lost = absl::StrCat("lost.invalid:", port);

  EXPECT_THAT(FindUnreachable(lookups, {known, known}, absl::Hours(1)), ::testing::IsEmpty());
  EXPECT_EQ(names->lookups, 1) << "the ports of a host share a lookup";
  EXPECT_THAT(FindUnreachable(lookups, {known}, absl::Hours(1)), ::testing::IsEmpty());
  EXPECT_THAT(FindUnreachable(lookups, {lost, known, absl::StrCat("127.0.0.1:", port)},
                              absl::Milliseconds(50)),
              ::testing::ElementsAre(lost));
  names->responds.Notify();
}

TEST(PortProbeTest, ANameServerThatIsSlowerThanTheProbeDoesNotRefuseAJoin) {
  static constexpr absl::Duration kProbeTimeout = absl::Milliseconds(50);
  AddressLookups lookups(
      [](absl::string_view) {
        absl::Notification().WaitForNotificationWithTimeout(4 * kProbeTimeout);
        return ResolveTcpAddress("127.0.0.1:0");
      },
      absl::Milliseconds(1));
  std::vector<OwnedDescriptor> listeners = ListenOnTcp("127.0.0.1:0");
  ASSERT_EQ(listeners.size(), 1u);
  const std::string address = absl::StrCat(
      "slow.invalid:", LocalEndpointOf(listeners.front().get()).value_or(TcpEndpoint()).port);

  EXPECT_EQ(ProbeJoiningMachine(lookups, address, 1, kProbeTimeout), absl::OkStatus());
  listeners.clear();
  EXPECT_THAT(std::string(ProbeJoiningMachine(lookups, address, 1, kProbeTimeout).message()),
              ::testing::HasSubstr("cannot connect to " + address));
}

}  // namespace
}  // namespace ballast::shardctl
