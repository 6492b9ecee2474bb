// SPDX-License-Identifier: Apache-2.0
#include "common/base/ip_network.h"

#include "gtest/gtest.h"

namespace ballast {
namespace {

TEST(HostPortTest, SplitsAtThePortAndKeepsTheBracketsOfIpv6) {
  const HostPort parsed = HostPort::Parse("[::1]:65535").value_or(HostPort());
  EXPECT_EQ(parsed.host, "[::1]");
  EXPECT_EQ(parsed.port, 65535);
  EXPECT_EQ(WithoutBrackets(parsed.host), "::1");
  EXPECT_EQ(HostOfAddress("[::1]"), "[::1]");
  EXPECT_EQ(HostOfAddress(":9000"), "");
  EXPECT_EQ(PortOfAddress(":9000"), 9000);
}

TEST(HostPortTest, OnlyAMissingPortGetsTheDefault) {
  for (const char* text : {"host", "[::1]", "9000"}) {
    EXPECT_FALSE(HostPort::Parse(text).has_value()) << text;
    EXPECT_EQ(HostPort::Parse(text, 389).value_or(HostPort()).port, 389) << text;
  }
  for (const char* text : {"host:", "host:65536", "host:-1", "host:x"}) {
    EXPECT_FALSE(HostPort::Parse(text, 389).has_value()) << text;
  }
}

}  // namespace
}  // namespace ballast
