// SPDX-License-Identifier: Apache-2.0
#include "s3/http/connection_limits.h"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sys/socket.h>

#include <algorithm>
#include <bit>
#include <mutex>
#include <utility>

#include "common/base/byte_units.h"
#include "common/env/sockets/tcp_socket.h"

namespace ballast::s3 {
namespace {

// With less than two of loopback's segments, TCP stalls.
constexpr uint64_t kSocketShareBytesMin = KiB(128);
// A share of this size is not enforced.
constexpr uint64_t kSocketShareBytesAmple = MiB(4);
// SO_BUF_LOCK. Before Linux 5.14, a limited connection stays so.
constexpr int kBufferLockOption = 72;
constexpr int kReceiveBufferLock = 2;
constexpr int kWindowBytesMax = 1 << 30;

void SetIntOption(int socket, int level, int name, int value) {
  setsockopt(socket, level, name, &value, sizeof(value));
}

uint64_t ReceiveBufferBytes(int socket) {
  int bytes = 0;
  socklen_t size = sizeof(bytes);
  getsockopt(socket, SOL_SOCKET, SO_RCVBUF, &bytes, &size);
  return static_cast<uint64_t>(bytes);
}

}  // namespace

bool HasPeerClosed(int socket) {
  pollfd closed = {socket, POLLRDHUP, 0};
  return poll(&closed, 1, 0) > 0;
}

// Half of the share is for threads and paused transfers. Linux also drops packets of every connection
// once all buffers together take a sixteenth of the machine's memory (tcp_mem).
uint64_t SocketBufferBytes(const MemoryBudget& budget) {
  return std::min(budget.waiting_connection_bytes / 2, MiB(16) + budget.usable_bytes / 64);
}

SocketBudget::Member::~Member() {
  if (counted_) --budget_.members_;
}

void SocketBudget::Member::Join() {
  if (!std::exchange(counted_, true)) ++budget_.members_;
}

int SocketBudget::Member::ShareBytes() {
  Join();
  const uint64_t share = std::bit_floor(budget_.bytes_ / budget_.members_);
  return share >= kSocketShareBytesAmple ? 0
                                         : static_cast<int>(std::max(share, kSocketShareBytesMin));
}

void SocketBudget::Member::LimitReceiving(std::optional<uint64_t> body_bytes) {
  const int bytes = ShareBytes();
  if (receive_bytes_ == bytes && clamped_bytes_ == 0) return;
  if (bytes > 0 && body_bytes.has_value() &&
      ReceiveBufferBytes(socket_) > static_cast<uint64_t>(bytes) + clamped_bytes_ + *body_bytes) {
    clamped_bytes_ += *body_bytes;
    SetIntOption(socket_, SOL_SOCKET, kBufferLockOption, kReceiveBufferLock);
    SetIntOption(socket_, IPPROTO_TCP, TCP_WINDOW_CLAMP, bytes);
    return;
  }
  receive_bytes_ = bytes;
  // The kernel doubles the size.
  SetIntOption(socket_, SOL_SOCKET, bytes == 0 ? kBufferLockOption : SO_RCVBUF, bytes / 2);
  if (std::exchange(clamped_bytes_, 0) > 0) {
    SetIntOption(socket_, IPPROTO_TCP, TCP_WINDOW_CLAMP, kWindowBytesMax);
  }
}

void SocketBudget::Member::LimitSending() {
  const int bytes = ShareBytes();
  if (std::exchange(unsent_bytes_, bytes) == bytes) return;
  // A loopback connection always has the smallest limit.
  if (const auto peer = PeerEndpointOf(socket_); peer.has_value() && !peer->IsLoopback()) {
    SetIntOption(socket_, IPPROTO_TCP, TCP_NOTSENT_LOWAT, bytes);
  }
}

struct ConnectionMemory::Group {
  std::list<ConnectionMemory*> members;  // oldest first
  uint64_t bytes = 0;                    // the sum of theirs
};

struct ConnectionMemory::Share {
  std::mutex mu;
  Group idle;
  Group waiting;
  Group serving;
};

ConnectionMemory::Share& ConnectionMemory::OfProcess() {
  static auto* const share = new Share;
  return *share;
}

ConnectionMemory::~ConnectionMemory() {
  const std::lock_guard<std::mutex> lock(OfProcess().mu);
  Leave();
}

void ConnectionMemory::Leave() {
  if (group_ == nullptr) return;
  own_.splice(own_.end(), group_->members, node_);
  group_->bytes -= bytes_;
  group_ = nullptr;
}

// Within its group it keeps its age, so a client gains nothing by sending byte by byte.
void ConnectionMemory::MoveTo(Group& group, uint64_t bytes) {
  if (group_ != &group) {
    Leave();
    group.members.splice(group.members.end(), own_);
    group_ = &group;
    bytes_ = 0;
  }
  group.bytes = group.bytes - bytes_ + bytes;
  bytes_ = bytes;
}

bool ConnectionMemory::HoldWhileWaiting(uint64_t bytes, Wait wait) {
  const uint64_t bytes_max = ProcessMemoryBudget().connection_bytes;
  Share& share = OfProcess();
  const std::lock_guard<std::mutex> lock(share.mu);
  if (closed_) return false;
  MoveTo(wait == Wait::kForNextRequest ? share.idle : share.waiting, bytes);
  while (share.idle.bytes + share.waiting.bytes + share.serving.bytes > bytes_max) {
    const Group& larger = share.idle.bytes > share.waiting.bytes ? share.idle : share.waiting;
    if (larger.members.empty()) break;
    ConnectionMemory& oldest = *larger.members.front();
    oldest.Leave();
    oldest.closed_ = true;
    shutdown(oldest.socket_, SHUT_RDWR);
  }
  return !closed_;
}

bool ConnectionMemory::HoldWhileServing(uint64_t bytes) {
  const uint64_t bytes_max = bytes == 0 ? UINT64_MAX : ProcessMemoryBudget().connection_bytes / 2;
  Share& share = OfProcess();
  const std::lock_guard<std::mutex> lock(share.mu);
  if (group_ == &share.serving) Leave();
  if (closed_ || share.serving.bytes + bytes > bytes_max) return false;
  MoveTo(share.serving, bytes);
  return true;
}

}  // namespace ballast::s3
