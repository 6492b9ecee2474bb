// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <list>

namespace ballast::s3 {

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
