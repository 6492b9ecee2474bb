// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "common/env/memory_budget.h"
#include "gateway/s3/http/client_stream.h"
#include "gateway/s3/http/connection_memory.h"
#include "gateway/s3/http/connection_table.h"
#include "gateway/s3/http/message_body.h"
#include "gateway/s3/http/request_head.h"
#include "gateway/s3/http/response.h"
#include "gateway/s3/http/server.h"
#include "gateway/s3/http/socket_budget.h"
#include "gateway/s3/http/transport.h"

namespace ballast::s3 {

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
