// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <atomic>
#include <cstdint>
#include <list>
#include <optional>

#include "common/env/memory_budget.h"

namespace ballast::s3 {

// Whether the peer has closed or reset the connection. False for -1. Does not block.
bool HasPeerClosed(int socket);

uint64_t SocketBufferBytes(const MemoryBudget& budget);

// Divides memory among the kernel buffers of connections that carry large bodies. The kernel grows
// each to megabytes, which a request that waits or a client that pauses then fills. Thread-safe.
class SocketBudget {
 public:
  explicit SocketBudget(uint64_t bytes) : bytes_(bytes) {}

  // One connection, which counts from its first call. The budget and the socket outlive it.
  class Member {
   public:
    Member(SocketBudget& budget, int socket) : budget_(budget), socket_(socket) {}
    ~Member();
    Member(const Member&) = delete;
    Member& operator=(const Member&) = delete;

    void Join();
    // Call it just before a body is read. It may enlarge the buffer, which a waiting request would fill,
    // and a window that has been offered cannot be withdrawn. So a buffer shrinks only with the body that uses
    // up its window, or one of unknown length. Otherwise the kernel would drop packets of the next request
    // while that waits, and the client's TCP would back off for as long again.
    void LimitReceiving(std::optional<uint64_t> body_bytes = std::nullopt);
    // Bytes in flight are not limited.
    void LimitSending();

   private:
    int ShareBytes();

    SocketBudget& budget_;
    const int socket_;
    bool counted_ = false;
    int receive_bytes_ = 0;  // 0: the kernel decides
    int unsent_bytes_ = 0;
    uint64_t clamped_bytes_ = 0;  // of the bodies since the window was clamped ahead of the buffer
  };

 private:
  const uint64_t bytes_;
  std::atomic<uint64_t> members_ = 0;
};

// What one HTTP connection takes of MemoryBudget::connection_bytes, which all ports of the process
// share. When the share is exceeded, the connections that have waited longest for their clients are
// shut down. Used by one thread at a time; the socket outlives it.
class ConnectionMemory {
 public:
  // Each kind is closed only while it holds more than the other, so that a flood of one kind cannot
  // displace the other.
  enum class Wait { kForNextRequest, kOther };

  explicit ConnectionMemory(int socket) : socket_(socket) {}
  ~ConnectionMemory();
  ConnectionMemory(const ConnectionMemory&) = delete;
  ConnectionMemory& operator=(const ConnectionMemory&) = delete;

  // It holds `bytes` while it waits for its client. False if it has been shut down.
  bool HoldWhileWaiting(uint64_t bytes, Wait wait);
  // It holds `bytes` for a request, and is not shut down meanwhile. False if requests would then
  // hold more than half of the share.
  bool HoldWhileServing(uint64_t bytes);

 private:
  struct Group;
  struct Share;
  static Share& OfProcess();
  void MoveTo(Group& group, uint64_t bytes);
  void Leave();

  const int socket_;
  // Guarded by the share's mutex.
  Group* group_ = nullptr;
  uint64_t bytes_ = 0;
  bool closed_ = false;
  std::list<ConnectionMemory*> own_ = {this};  // its node, while that is in no group
  const std::list<ConnectionMemory*>::iterator node_ = own_.begin();
};

}  // namespace ballast::s3
