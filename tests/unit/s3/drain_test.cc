// SPDX-License-Identifier: Apache-2.0
#include "s3/http/drain.h"

#include <gtest/gtest.h>
#include <sys/socket.h>
#include <unistd.h>

#include "s3/http/server.h"

namespace ballast::s3 {
namespace {

struct FakePort final : Drainable {
  void AnnounceStop() override { announced = true; }
  bool StopAccepting() override { return closed = !has_backlog; }
  size_t CountInFlight() override { return in_flight; }
  void CloseIdle() override {
    if (has_idle) in_flight += beginning;
    has_idle = false;
  }

  bool has_idle = true;
  size_t beginning = 0;
  size_t in_flight = 0;
  bool has_backlog = false;
  bool announced = false;
  bool closed = false;
};

SteadyTime AtSecond(int second) { return SteadyTime::FromOrigin(absl::Seconds(second)); }

TEST(DrainTest, ByDefaultItEndsAsSoonAsNoClientIsLeft) {
  FakePort port;
  port.has_backlog = true;
  Drain drain({}, {&port});
  EXPECT_FALSE(drain.Advance(AtSecond(100)).ended);
  port.has_backlog = false;
  EXPECT_TRUE(drain.Advance(AtSecond(100)).ended);
}

TEST(DrainTest, AnIdlePortAcceptsUntilTheDelayHasPassed) {
  FakePort port;
  Drain drain({.delay = absl::Seconds(5)}, {&port});
  EXPECT_FALSE(drain.Advance(AtSecond(100)).ended);
  EXPECT_TRUE(port.announced);
  EXPECT_FALSE(drain.Advance(AtSecond(104)).ended);
  EXPECT_FALSE(port.closed);
  EXPECT_TRUE(drain.Advance(AtSecond(105)).ended);
  EXPECT_TRUE(port.closed);
}

TEST(DrainTest, NoRequestCanBeginAfterItsEnd) {
  FakePort port;
  port.in_flight = port.beginning = 1;
  Drain drain({}, {&port});
  EXPECT_FALSE(drain.Advance(AtSecond(100)).ended);
  EXPECT_TRUE(port.has_idle);
  port.in_flight = 0;
  EXPECT_FALSE(drain.Advance(AtSecond(101)).ended);
  EXPECT_FALSE(port.has_idle);
  port.in_flight = 0;
  EXPECT_TRUE(drain.Advance(AtSecond(102)).ended);
}

TEST(DrainTest, AllPortsShareOneTimeoutThatFollowsTheDelay) {
  FakePort first;
  FakePort second;
  first.in_flight = second.in_flight = 1;
  Drain drain({.delay = absl::Seconds(5), .timeout = absl::Seconds(20)}, {&first, &second});
  EXPECT_TRUE(drain.Advance(AtSecond(100)).deadline == AtSecond(125));
  EXPECT_FALSE(drain.Advance(AtSecond(124)).ended);
  EXPECT_TRUE(second.closed);
  const Drain::Progress last = drain.Advance(AtSecond(125));
  EXPECT_TRUE(last.ended);
  EXPECT_EQ(last.in_flight, 2u);
}

TEST(DrainTest, AnIdleConnectionCountsWhileARequestIsExpectedOrUnread) {
  int sockets[2];
  ASSERT_EQ(socketpair(AF_UNIX, SOCK_STREAM, 0, sockets), 0);
  ConnectionTable table;
  ConnectionTable::Entry entry(sockets[0]);
  table.Add(entry);
  entry.ExpectRequestUntil(AtSecond(2));
  entry.Wait(AtSecond(100), /*idle=*/true);
  EXPECT_EQ(table.CountBusy(AtSecond(1)), 1u);
  EXPECT_EQ(table.CountBusy(AtSecond(2)), 0u);
  entry.Work();
  entry.Wait(AtSecond(100), /*idle=*/true);
  EXPECT_EQ(table.CountBusy(AtSecond(1)), 0u);
  EXPECT_EQ(write(sockets[1], "G", 1), 1);
  EXPECT_EQ(table.CountBusy(AtSecond(2)), 1u);
  table.Remove(entry);
  for (const int descriptor : sockets) close(descriptor);
}

}  // namespace
}  // namespace ballast::s3
