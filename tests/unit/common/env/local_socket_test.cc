// SPDX-License-Identifier: Apache-2.0
#include "common/env/sockets/local_socket.h"

#include <fcntl.h>
#include <unistd.h>

#include <thread>

#include "absl/strings/str_cat.h"
#include "gtest/gtest.h"
#include "tests/support/status_matchers.h"

namespace ballast {
namespace {

using ::ballast::testing::StatusIs;

std::string NameOf(absl::string_view test) { return absl::StrCat("ballast/", getpid(), test); }

TEST(LocalSocketTest, BringsMessagesWholeAndFilesWithThem) {
  ASSERT_OK_AND_ASSIGN(const auto listener, LocalSocket::Listen(NameOf("whole")));
  std::thread echo([&] {
    const auto server = listener->Accept();
    ASSERT_OK(server);
    while (true) {
      const auto received = (*server)->Receive();
      if (!received.ok()) {
        EXPECT_THAT(received.status(), StatusIs(absl::StatusCode::kCancelled));
        return;
      }
      EXPECT_OK((*server)->Send(received->message, received->file.get()));
    }
  });
  {
    ASSERT_OK_AND_ASSIGN(const auto client,
                         LocalSocket::Connect(NameOf("whole"), absl::Seconds(30)));
    EXPECT_TRUE(client->IsIdle());
    EXPECT_FALSE(client->IsPeerStopped());
    const int file = open("/proc/self/comm", O_RDONLY | O_CLOEXEC);
    const std::string longest(LocalSocket::kMessageBytesMax, 'x');
    EXPECT_OK(client->Send("one"));
    EXPECT_OK(client->Send(longest, file));
    close(file);
    ASSERT_OK_AND_ASSIGN(const auto one, client->Receive());
    EXPECT_EQ(one.message, "one");
    EXPECT_EQ(one.file.get(), -1);
    ASSERT_OK_AND_ASSIGN(const auto two, client->Receive());
    EXPECT_EQ(two.message, longest);
    char byte = 0;
    EXPECT_EQ(read(two.file.get(), &byte, 1), 1);
  }
  echo.join();
}

TEST(LocalSocketTest, TellsWhenNobodyIsThere) {
  EXPECT_THAT(LocalSocket::Connect(NameOf("nobody"), absl::Seconds(1)).status(),
              StatusIs(absl::StatusCode::kUnavailable));
  ASSERT_OK_AND_ASSIGN(auto listener, LocalSocket::Listen(NameOf("somebody")));
  EXPECT_THAT(LocalSocket::Listen(NameOf("somebody")).status(),
              StatusIs(absl::StatusCode::kAlreadyExists));
  ASSERT_OK_AND_ASSIGN(const auto client,
                       LocalSocket::Connect(NameOf("somebody"), absl::Milliseconds(10)));
  EXPECT_THAT(client->Receive().status(), StatusIs(absl::StatusCode::kDeadlineExceeded));
  listener.reset();  // with it the connection that nobody has accepted
  EXPECT_FALSE(client->IsIdle());
  EXPECT_FALSE(client->Receive().ok());
}

TEST(LocalSocketTest, AnotherUserIsNotConnectedEvenToRoot) {
  if (geteuid() != 0) {
    GTEST_SKIP() << "only root can become another user";
  }
  ASSERT_OK_AND_ASSIGN(const auto listener, LocalSocket::Listen(NameOf("root")));
  constexpr uid_t kNobody = 65534;
  ASSERT_EQ(seteuid(kNobody), 0);
  const auto client = LocalSocket::Connect(NameOf("root"), absl::Seconds(1));
  ASSERT_EQ(seteuid(0), 0);
  EXPECT_THAT(client.status(), StatusIs(absl::StatusCode::kUnavailable));
}

TEST(LocalSocketTest, ShutdownEndsWhoeverWaits) {
  ASSERT_OK_AND_ASSIGN(const auto listener, LocalSocket::Listen(NameOf("shutdown")));
  std::thread waiting(
      [&] { EXPECT_THAT(listener->Accept().status(), StatusIs(absl::StatusCode::kCancelled)); });
  listener->Shutdown();
  waiting.join();
}

}  // namespace
}  // namespace ballast
