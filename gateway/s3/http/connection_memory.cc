// SPDX-License-Identifier: Apache-2.0
#include "gateway/s3/http/connection_memory.h"

#include <sys/socket.h>

#include <mutex>

#include "common/env/memory_budget.h"

namespace ballast::s3 {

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
