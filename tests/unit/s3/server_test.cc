// SPDX-License-Identifier: Apache-2.0
// The server over real sockets, with a handler that does what the path says.
#include "s3/http/server.h"

#include <arpa/inet.h>
#include <gtest/gtest.h>
#include <sys/socket.h>
#include <unistd.h>

#include <deque>
#include <thread>
#include <vector>

#include "absl/cleanup/cleanup.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/synchronization/notification.h"
#include "catalog/protocol/s3_error.h"
#include "s3/http/connection_limits.h"
#include "tests/unit/s3/wire_request.h"

namespace ballast::s3 {
namespace {

class Client {
 public:
  explicit Client(int port) : socket_(socket(AF_INET, SOCK_STREAM, 0)) {
    sockaddr_in address{};
    address.sin_family = AF_INET;
    address.sin_port = htons(static_cast<uint16_t>(port));
    address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    CHECK_EQ(connect(socket_, reinterpret_cast<sockaddr*>(&address), sizeof(address)), 0);
  }
  ~Client() { close(socket_); }
  Client(const Client&) = delete;
  Client& operator=(const Client&) = delete;

  // What cannot be sent, since the server has closed, is lost.
  void Send(absl::string_view bytes) {
    while (!bytes.empty()) {
      const ssize_t sent = send(socket_, bytes.data(), bytes.size(), MSG_NOSIGNAL);
      if (sent <= 0) {
        return;
      }
      bytes.remove_prefix(sent);
    }
  }
  void EndSending() { shutdown(socket_, SHUT_WR); }

  // All up to and including `end`; what there is if the connection ends before.
  std::string ReadThrough(absl::string_view end) {
    size_t found = 0;
    while ((found = got_.find(end.data(), 0, end.size())) == got_.npos && Receive()) {
    }
    return Take(found == got_.npos ? got_.size() : found + end.size());
  }
  // "STATUS BODY" of the next answer; empty at the end of the connection.
  std::string Answer() {
    head = ReadThrough("\r\n\r\n");
    const size_t length = head.find("Content-Length: ");
    uint64_t bytes = 0;
    if (length != head.npos) {
      CHECK(absl::SimpleAtoi(head.substr(length + 16, head.find('\r', length) - length - 16),
                             &bytes));
    }
    while (got_.size() < bytes && Receive()) {
    }
    return head.empty() ? "" : absl::StrCat(head.substr(9, 3), " ", Take(bytes));
  }
  bool ended() { return got_.empty() && !Receive(); }

  std::string head;  // of the last answer

 private:
  bool Receive() {
    char bytes[4096];
    const ssize_t received = recv(socket_, bytes, sizeof(bytes), 0);
    got_.append(bytes, std::max<ssize_t>(received, 0));
    return received > 0;
  }
  std::string Take(size_t bytes) {
    std::string taken = got_.substr(0, bytes);
    got_.erase(0, bytes);
    return taken;
  }
  const int socket_;
  std::string got_;
};

std::string Get(absl::string_view path) {
  return Lines({absl::StrCat("GET ", path, " HTTP/1.1"), "Host: h", ""});
}
std::string Put(absl::string_view path, size_t length, absl::string_view more = "x: y") {
  return Lines({absl::StrCat("PUT ", path, " HTTP/1.1"), "Host: h",
                absl::StrCat("Content-Length: ", length), more, ""});
}

class ServerTest : public testing::Test {
 protected:
  void Start(const ServerOptions& options = {}) {
    ServerOptions here = options;
    here.address = "127.0.0.1";
    server_ = *Server::Start(
        here, [this](const Request& request, Response& response) { Handle(request, response); });
  }
  Client Connect() { return Client(server_->port()); }

  void Handle(const Request& request, Response& response) {
    if (request.target == "/echo") {
      const auto body = ReadAll(*request.body, 1 << 24);
      response.Send(body.ok() ? 200 : ErrorOf(body.status()).http_status, body.value_or(""))
          .IgnoreError();
    } else if (request.target == "/refuse") {
      response.Send(403).IgnoreError();
    } else if (request.target == "/half") {
      EXPECT_TRUE(response.Begin(200, 10).ok());
      EXPECT_TRUE(response.Write("12345").ok());
    } else if (request.target == "/wait") {
      entered_.Notify();
      released_.WaitForNotification();
      response.Send(200, "waited").IgnoreError();
    } else if (request.target == "/endless") {
      response.MarkInterruptible();
      EXPECT_TRUE(response.BeginUnsized(200).ok());
      EXPECT_TRUE(response.Write("first").ok());
      released_.WaitForNotification();
    } else if (request.target != "/nothing") {
      response.Send(200, request.target).IgnoreError();
    }
  }

  absl::Notification entered_;
  absl::Notification released_;
  std::unique_ptr<Server> server_;
};

TEST(SocketBudgetTest, StaysFarBelowTheMemoryAtWhichTheKernelDropsPackets) {
  for (const uint64_t machine : {GiB(1), GiB(24), GiB(512)}) {
    EXPECT_LE(SocketBufferBytes(PlanMemoryBudget(machine)), machine / 32);
  }
}

TEST(SocketBudgetTest, ConnectionsDivideTheBudgetOnceTheirOfferedWindowsAreUsed) {
  SocketBudget budget(KiB(256));
  const int socket = ::socket(AF_INET, SOCK_STREAM, 0);
  SocketBudget::Member member(budget, socket);
  const auto limit = [&](std::optional<uint64_t> body_bytes) {
    member.LimitReceiving(body_bytes);
    int bytes = 0;
    socklen_t size = sizeof(bytes);
    getsockopt(socket, SOL_SOCKET, SO_RCVBUF, &bytes, &size);
    return static_cast<uint64_t>(bytes);
  };
  EXPECT_EQ(limit(std::nullopt), KiB(256));
  {
    SocketBudget::Member other(budget, -1);
    other.Join();
    EXPECT_EQ(limit(KiB(100)), KiB(256));
    EXPECT_EQ(limit(KiB(100)), KiB(128));
  }
  EXPECT_EQ(limit(KiB(100)), KiB(256));
  close(socket);
}

TEST_F(ServerTest, ClientsThatAreSlowKeepNobodyElseWaiting) {
  Start({.threads = 2, .progress_timeout = absl::Minutes(5)});
  std::vector<std::unique_ptr<Client>> slow;
  for (int i = 0; i < 9; ++i) {
    slow.push_back(std::make_unique<Client>(server_->port()));
    slow.back()->Send(Put("/echo", 3));  // whose body does not come
  }
  Client client = Connect();
  client.Send(Get("/1"));
  EXPECT_EQ(client.Answer(), "200 /1");
  for (const auto& one : slow) {
    one->Send("abc");
    EXPECT_EQ(one->Answer(), "200 abc");
  }
}

TEST_F(ServerTest, AnswersOneRequestAfterAnotherOnAConnection) {
  Start();
  Client client = Connect();
  client.Send(Get("/1"));
  EXPECT_EQ(client.Answer(), "200 /1");
  client.Send(absl::StrCat(Put("/echo", 3), "abc", Get("/2"), Get("/nothing"), Get("/3")));
  EXPECT_EQ(client.Answer(), "200 abc");
  EXPECT_EQ(client.Answer(), "200 /2");
  EXPECT_EQ(client.Answer(), "500 ");
  EXPECT_EQ(client.Answer(), "200 /3");
  client.Send(Lines({"GET /4 HTTP/1.1", "Host: h", "Connection: close", ""}));
  EXPECT_EQ(client.Answer(), "200 /4");
  EXPECT_TRUE(client.ended());
}

TEST_F(ServerTest, IdleConnectionsNeedNoThread) {
  Start({.threads = 1, .threads_max = 1});
  std::vector<std::unique_ptr<Client>> clients;
  for (int i = 0; i < 20; ++i) {
    clients.push_back(std::make_unique<Client>(server_->port()));
    clients.back()->Send("GET /");  // half a head
  }
  for (const auto& client : clients) {
    client->Send(" HTTP/1.1\r\nHost: h\r\n\r\n");
    EXPECT_EQ(client->Answer(), "200 /");
  }
}

TEST_F(ServerTest, SaysContinueWhenTheHandlerReads) {
  Start();
  Client client = Connect();
  client.Send(Put("/echo", 3, "Expect: 100-Continue"));
  EXPECT_EQ(client.ReadThrough("\r\n\r\n"), "HTTP/1.1 100 Continue\r\n\r\n");
  client.Send("abc");
  EXPECT_EQ(client.Answer(), "200 abc");
  client.Send(Put("/echo", 0, "Expect: 100-continue"));  // there are clients that wait even so
  EXPECT_EQ(client.ReadThrough("\r\n\r\n"), "HTTP/1.1 100 Continue\r\n\r\n");
  EXPECT_EQ(client.Answer(), "200 ");
  // Refused before: whether the body comes is unknown, so nothing else can follow.
  client.Send(Put("/refuse", 3, "Expect: 100-continue"));
  EXPECT_EQ(client.Answer(), "403 ");
  EXPECT_TRUE(absl::StrContains(client.head, "Connection: close"));
  EXPECT_TRUE(client.ended());
}

TEST_F(ServerTest, ReadsBodiesInChunks) {
  Start();
  Client client = Connect();
  client.Send(
      Lines({"PUT /echo HTTP/1.1", "Host: h", "Transfer-Encoding: chunked", "", "3", "abc"}));
  client.Send(absl::StrCat("2\r\nde\r\n0\r\n\r\n", Get("/next")));
  EXPECT_EQ(client.Answer(), "200 abcde");
  EXPECT_EQ(client.Answer(), "200 /next");
}

TEST_F(ServerTest, SkipsASmallBodyThatNobodyRead) {
  Start();
  Client client = Connect();
  client.Send(Put("/refuse", 10'000));
  EXPECT_EQ(client.Answer(), "403 ");
  client.Send(std::string(10'000, 'x') + Get("/next"));
  EXPECT_EQ(client.Answer(), "200 /next");
}

TEST_F(ServerTest, AClientThatSendsMuchStillGetsItsRefusal) {
  Start();
  Client client = Connect();
  client.Send(Put("/refuse", 8 << 20) + std::string(8 << 20, 'x'));
  EXPECT_EQ(client.Answer(), "403 ");
  EXPECT_TRUE(client.ended());
}

TEST_F(ServerTest, TellsTheHandlerThatABodyIsIncomplete) {
  Start();
  Client client = Connect();
  client.Send(Put("/echo", 10) + "abc");
  client.EndSending();
  EXPECT_EQ(client.Answer(), "400 ");
}

TEST_F(ServerTest, AnAnswerThatTheHandlerBrokeOffEndsTheConnection) {
  Start();
  Client client = Connect();
  client.Send(Get("/half") + Get("/next"));
  EXPECT_FALSE(absl::EndsWith(client.Answer(), "/next"));
  EXPECT_TRUE(client.ended());
}

TEST_F(ServerTest, RefusesHeadsThatAreTooLongOrNone) {
  Start({.head_bytes_max = 2000});
  Client huge = Connect();
  huge.Send(Lines({"GET / HTTP/1.1", "Host: h", absl::StrCat("x: ", std::string(100'000, 'x'))}));
  EXPECT_EQ(huge.Answer(), "431 ");
  EXPECT_TRUE(huge.ended());
  Client other = Connect();
  other.Send("EHLO example.org\r\n\r\n");
  EXPECT_EQ(other.Answer(), "400 ");
  EXPECT_TRUE(other.ended());
}

TEST_F(ServerTest, RefusesMoreThanAThousandHeaders) {
  Start();
  std::string head = "GET /a HTTP/1.1\r\nHost: h\r\n";
  for (int i = 1; i < 1000; ++i) head += "a:\r\n";
  Client client = Connect();
  client.Send(head + "\r\n");
  EXPECT_EQ(client.Answer(), "200 /a");
  client.Send(head + "a:\r\n\r\n");
  EXPECT_EQ(client.Answer(), "431 ");
}

TEST_F(ServerTest, UnfinishedHeadsDisplaceEachOtherButNoIdleConnection) {
  SetProcessMemoryBytes(kMemoryBytesMin / 2);
  const absl::Cleanup restore = [] { SetProcessMemoryBytes(0); };
  Start({.head_timeout = absl::Hours(1)});
  Client idle = Connect();
  idle.Send(Get("/first"));
  EXPECT_EQ(idle.Answer(), "200 /first");
  const std::string head = "GET /a HTTP/1.1\r\nHost: h\r\nx: " + std::string(KiB(31), 'x');
  std::deque<Client> unfinished;
  while (unfinished.size() * head.size() <= ProcessMemoryBudget().connection_bytes) {
    unfinished.emplace_back(server_->port()).Send(head);
  }
  EXPECT_TRUE(unfinished.front().ended());
  unfinished.back().Send("\r\n\r\n");
  EXPECT_EQ(unfinished.back().Answer(), "200 /a");
  idle.Send(Get("/second"));
  EXPECT_EQ(idle.Answer(), "200 /second");
}

TEST(ConnectionMemoryTest, RequestsGetHalfOfTheShareAndUsualOnesAreNeverRefused) {
  ConnectionMemory large(-1), second(-1), usual(-1);
  EXPECT_TRUE(large.HoldWhileServing(ProcessMemoryBudget().connection_bytes / 2));
  EXPECT_FALSE(second.HoldWhileServing(1));
  EXPECT_TRUE(usual.HoldWhileServing(0));
  EXPECT_TRUE(large.HoldWhileWaiting(1, ConnectionMemory::Wait::kForNextRequest));
  EXPECT_TRUE(second.HoldWhileServing(1));
}

TEST_F(ServerTest, EndsConnectionsThatKeepItWaiting) {
  const absl::Duration soon = absl::Milliseconds(20);
  Start({.idle_timeout = soon});
  EXPECT_TRUE(Connect().ended());
  Start({.head_timeout = soon});
  Client half_head = Connect();
  half_head.Send("GET / HT");
  EXPECT_TRUE(half_head.ended());
  Start({.progress_timeout = soon});
  Client half_body = Connect();
  half_body.Send(Put("/echo", 10) + "abc");
  EXPECT_TRUE(half_body.ended());
}

TEST_F(ServerTest, ClosesConnectionsBeyondTheLimit) {
  Start({.connections_max = 1});
  Client first = Connect();
  first.Send(Get("/1"));
  EXPECT_EQ(first.Answer(), "200 /1");
  EXPECT_TRUE(Connect().ended());
  first.Send(Get("/2"));
  EXPECT_EQ(first.Answer(), "200 /2");
}

TEST_F(ServerTest, FinishesWhatIsUnderWayWhenItStops) {
  Start();
  Client busy = Connect();
  Client idle = Connect();
  busy.Send(Get("/wait"));
  entered_.WaitForNotification();
  std::thread stop([this] { server_->Stop(absl::InfiniteDuration()); });
  EXPECT_TRUE(idle.ended());
  released_.Notify();
  EXPECT_EQ(busy.Answer(), "200 waited");
  EXPECT_TRUE(busy.ended());
  stop.join();
}

TEST_F(ServerTest, WhileItDrainsAnOpenConnectionGetsOneMoreResponse) {
  Start();
  Client client = Connect();
  client.Send(Get("/1"));
  EXPECT_EQ(client.Answer(), "200 /1");
  server_->drainable().AnnounceStop();
  EXPECT_TRUE(server_->drainable().StopAccepting());
  client.Send(Get("/2"));
  EXPECT_EQ(client.Answer(), "200 /2");
  EXPECT_TRUE(absl::StrContains(client.head, "Connection: close"));
  EXPECT_TRUE(client.ended());
}

TEST_F(ServerTest, ADrainWaitsForRequestsButNotForEndlessResponses) {
  Start();
  Client listener = Connect();
  listener.Send(Get("/endless"));
  listener.ReadThrough("first");
  EXPECT_EQ(server_->drainable().CountInFlight(), 0u);
  Client busy = Connect();
  busy.Send(Get("/wait"));
  entered_.WaitForNotification();
  EXPECT_EQ(server_->drainable().CountInFlight(), 1u);
  released_.Notify();
}

TEST(ServerStartTest, FailsWhereItCannotListen) {
  const Server::Handler none = [](const Request&, Response&) {};
  const auto server = Server::Start({.address = "127.0.0.1"}, none);
  ASSERT_TRUE(server.ok());
  EXPECT_FALSE(Server::Start({.address = "127.0.0.1", .port = (*server)->port()}, none).ok());
  EXPECT_FALSE(Server::Start({.address = "nowhere"}, none).ok());
  EXPECT_FALSE(Server::Start({.tls = TlsFiles{"/none", "/none"}}, none).ok());
}

}  // namespace
}  // namespace ballast::s3
