// SPDX-License-Identifier: Apache-2.0
#include "services/chunkserver/rpc/request_memory.h"

#include <algorithm>
#include <atomic>
#include <vector>

#include "common/env/clock.h"
#include "common/env/sockets/tcp_socket.h"
#include "common/rpc/bulk/bulk_limits.h"

namespace ballast::chunkserver {
namespace {

constexpr absl::Duration kSilentCallerAfter = absl::Milliseconds(500);

std::atomic<uint64_t> disks_in_process{0};

std::function<uint64_t()> PartOfDiskMemory(uint64_t percent) {
  return [bytes = ProcessBulkLimits().server_bytes * percent / 100] {
    return bytes / disks_in_process;
  };
}

}  // namespace

RequestMemory::Grant::~Grant() {
  absl::MutexLock lock(&memory_.mu_);
  memory_.grants_.erase(position_);
  memory_.granted_bytes_ -= bytes_;
  memory_.WakeFirst();
}

std::unique_ptr<RequestMemory::Grant> RequestMemory::Take(uint64_t bytes,
                                                          const BulkCaller& caller) {
  absl::MutexLock lock(&mu_);
  if (!waiting_.empty() || !HasRoom(bytes)) {
    const SteadyTime begin = RealClock().SteadyNow();
    SteadyCondition& turn = waiting_.emplace_back();
    const auto admitted = [&]() ABSL_NO_THREAD_SAFETY_ANALYSIS {
      return &waiting_.front() == &turn && HasRoom(bytes);
    };
    while (!turn.WaitFor(mu_, kSilentCallerAfter / 2, admitted)) {
    }
    waiting_.pop_front();
    WakeFirst();
    NoteQueueDelay(RealClock().SteadyNow() - begin);
  }
  return Add(bytes, &caller);
}

std::unique_ptr<RequestMemory::Grant> RequestMemory::TryTake(uint64_t bytes) {
  absl::MutexLock lock(&mu_);
  return HasRoom(bytes) ? Add(bytes, nullptr) : nullptr;
}

size_t RequestMemory::waiting() const {
  absl::MutexLock lock(&mu_);
  return waiting_.size();
}

bool RequestMemory::HasRoom(uint64_t bytes) const {
  const uint64_t bytes_max = bytes_max_();
  if (granted_bytes_ + bytes <= bytes_max) return true;
  const SteadyTime now = RealClock().SteadyNow();
  uint64_t counted = 0;
  for (const Grant* grant : grants_) {
    const SteadyTime since =
        grant->caller_ == nullptr ? now : grant->caller_->WaitingSince().value_or(now);
    if (now - since < kSilentCallerAfter) counted += grant->bytes_;
  }
  return counted == 0 || counted + bytes <= bytes_max;
}

std::unique_ptr<RequestMemory::Grant> RequestMemory::Add(uint64_t bytes, const BulkCaller* caller) {
  std::unique_ptr<Grant> grant(new Grant(*this, bytes, caller));
  grant->position_ = grants_.insert(grants_.end(), grant.get());
  granted_bytes_ += bytes;
  return grant;
}

void RequestMemory::WakeFirst() {
  if (!waiting_.empty()) waiting_.front().NotifyAll();
}

DiskMemory::DiskMemory()
    : small_frames(PartOfDiskMemory(20)),
      large_frames(PartOfDiskMemory(25)),
      packing(PartOfDiskMemory(55)) {
  ++disks_in_process;
}

DiskMemory::~DiskMemory() { --disks_in_process; }

uint64_t SmallCopyMemoryBytes() { return std::min(ProcessBulkLimits().server_bytes / 4, MiB(48)); }

AssemblyQueue::Turn::~Turn() {
  grant_.reset();
  queue_.mu_.Lock();
  --queue_.running_;
  queue_.StartAdmitted();
}

void AssemblyQueue::Run(uint64_t memory_bytes, Step step) {
  mu_.Lock();
  waiting_.push_back({memory_bytes, std::move(step)});
  StartAdmitted();
}

// The queue is not used after a step has started, because the end of the last read may destroy it.
void AssemblyQueue::StartAdmitted() {
  std::vector<std::pair<Step, std::unique_ptr<Turn>>> admitted;
  while (!waiting_.empty() && running_ < steps_max_) {
    std::unique_ptr<RequestMemory::Grant> grant = memory_.TryTake(waiting_.front().memory_bytes);
    if (grant == nullptr && running_ > 0) break;
    ++running_;
    admitted.emplace_back(std::move(waiting_.front().step),
                          std::make_unique<Turn>(*this, std::move(grant)));
    waiting_.pop_front();
  }
  mu_.Unlock();
  for (auto& [step, turn] : admitted) step(std::move(turn));
}

}  // namespace ballast::chunkserver
