// SPDX-License-Identifier: Apache-2.0
#include "services/chunkserver/assembly_queue.h"

#include <vector>

namespace ballast::chunkserver {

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
