// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <atomic>
#include <cstdint>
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

}  // namespace ballast::s3
