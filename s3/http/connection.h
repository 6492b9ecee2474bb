// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <boost/asio/buffer.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/ssl/context.hpp>

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/time/time.h"
#include "absl/types/span.h"
#include "catalog/protocol/request.h"
#include "catalog/protocol/response.h"
#include "common/env/memory_budget.h"
#include "s3/http/connection_limits.h"
#include "s3/http/message.h"
#include "s3/http/server.h"

namespace ballast::s3 {

// A client's connection, plain or with TLS. One call at a time, from any thread; reads that wait
// are asynchronous between requests and blocking within them. 0 bytes mean that the client is gone.
class Transport {
 public:
  using Socket = boost::asio::ip::tcp::socket;
  using Done = absl::AnyInvocable<void(size_t bytes)>;

  virtual ~Transport() = default;

  virtual Socket& socket() = 0;
  virtual void StartHandshake(absl::AnyInvocable<void(bool ok)> done) = 0;
  virtual void StartRead(absl::Span<char> into, Done done) = 0;
  virtual size_t Read(absl::Span<char> into) = 0;
  // As many bytes as there is room for, at least one.
  virtual size_t Write(absl::Span<const boost::asio::const_buffer> pieces) = 0;
  // Tells the client that nothing follows.
  virtual void StartGoodbye(absl::AnyInvocable<void()> done) = 0;
  // As Request::tls_version, after the handshake.
  virtual absl::string_view TlsVersion() { return ""; }
};

std::unique_ptr<Transport> MakePlainTransport(Transport::Socket socket);
std::unique_ptr<Transport> MakeTlsTransport(Transport::Socket socket,
                                            boost::asio::ssl::context& context);

// A connection as a stream without end in both directions: what has been read ahead, and limits for
// every wait. Used by one thread at a time.
class ClientStream : public BufferedReader {
 public:
  // `entry` must outlive this.
  ClientStream(std::unique_ptr<Transport> transport, ConnectionTable::Entry& entry,
               absl::Duration progress_timeout,
               std::optional<absl::Duration> send_timeout = std::nullopt);

  // --- blocking, each wait at most `progress_timeout`, or `send_timeout` in Write ---
  absl::StatusOr<size_t> Read(absl::Span<char> into) override;
  absl::StatusOr<absl::string_view> Peek() override;
  void Skip(size_t bytes) override;
  absl::Status Write(absl::Span<const absl::string_view> pieces);

  // Whether one of these calls failed because the client made no progress.
  bool timed_out() const { return timed_out_; }
  // Whether a Write that waits for the client counts as an idle connection.
  void set_interruptible(bool interruptible) { interruptible_ = interruptible; }

  // --- not blocking; the caller limits the wait ---
  absl::string_view buffered() const {
    return absl::string_view(buffer_).substr(begin_, end_ - begin_);
  }
  size_t buffer_bytes() const { return buffer_.capacity(); }
  // Sizes the buffer for what it holds and more.
  void MakeRoom();
  // After MakeRoom, reads more behind what is buffered, then calls `done`; false: the client is gone.
  void StartFill(absl::AnyInvocable<void(bool ok)> done);

  Transport& transport() { return *transport_; }

 private:
  const std::unique_ptr<Transport> transport_;
  ConnectionTable::Entry& entry_;
  const absl::Duration progress_timeout_;
  const absl::Duration send_timeout_;
  bool timed_out_ = false;
  bool interruptible_ = false;
  std::string buffer_;  // begin_ to end_ has been read and not yet taken
  size_t begin_ = 0;
  size_t end_ = 0;
};

// What all connections of a server share; outlives them.
struct ConnectionContext {
  ServerOptions options;
  Server::Handler handler;
  ConnectionTable table;
  std::atomic<bool> stopping{false};
  std::atomic<int> idle_threads{0};  // those that no client can hold up now
  std::function<void()> add_thread;  // for when there is none
  SocketBudget sockets{SocketBufferBytes(ProcessMemoryBudget())};
  std::atomic<bool> draining{false};
};

// One client's connection: reads heads without a thread, has requests handled on the thread on
// which the head was complete, and ends in a way in which the client still gets its last answer. It
// keeps itself alive while it waits for something.
class Connection : public std::enable_shared_from_this<Connection>, private ResponseSink {
 public:
  Connection(ConnectionContext& context, std::unique_ptr<Transport> transport);
  ~Connection() override;

  void Start();

 private:
  // Serves what has come, then waits for more.
  void Continue();
  // Throws away what is left of the last request's body. False if more of it must come.
  bool SkipUnread();
  void WaitForMore();
  // False if the connection has been shut down for lack of memory.
  bool HoldMemory(ConnectionMemory::Wait wait);
  // True if another request can follow.
  bool Serve();
  void Refuse(int status);
  // Lets the client read the last answer: an end with unread bytes would make its system drop it.
  void Linger();
  void DiscardUntilGone();

  // ResponseSink
  absl::Status Write(absl::Span<const absl::string_view> pieces) override;
  bool KeepsAlive() override;
  void MarkInterruptible() override {
    stream_.set_interruptible(true);
    entry_.set_endless(true);
  }

  ConnectionContext& context_;
  ConnectionTable::Entry entry_;
  ClientStream stream_;
  const std::string peer_;
  std::optional<RequestHead> head_;
  bool has_served_ = false;
  bool hurries_ = false;         // has begun to send a request, and must end its head in time
  MessageBody* body_ = nullptr;  // while a request is handled
  uint64_t unread_ = 0;          // bytes of the last body that come before the next head
  std::string discarded_;
  SteadyTime discards_until_;  // as long as the client keeps sending
  SocketBudget::Member buffers_{context_.sockets, stream_.transport().socket().native_handle()};
  ConnectionMemory memory_{stream_.transport().socket().native_handle()};
};

}  // namespace ballast::s3
