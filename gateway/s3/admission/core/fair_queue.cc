// SPDX-License-Identifier: Apache-2.0
#include "gateway/s3/admission/core/fair_queue.h"

#include <algorithm>

namespace ballast::s3 {

uint64_t FairQueue::Share::Finish() const {
  constexpr uint64_t kRequestCostBytes = KiB(64);
  return start + kRequestCostBytes + std::min(entries.front()->bytes, kTurnBytes);
}

void FairQueue::Push(LaneEntry& entry) {
  Share& share = shares_[entry.share];
  if (share.entries.empty()) share.start = virtual_time_;
  share.entries.push_back(&entry);
  ++size_;
}

LaneEntry* FairQueue::Front() const {
  const Share* first = nullptr;
  for (const auto& [name, share] : shares_) {
    if (first == nullptr || share.Finish() < first->Finish()) first = &share;
  }
  return first == nullptr ? nullptr : first->entries.front();
}

void FairQueue::Pop() {
  LaneEntry* const entry = Front();
  if (entry == nullptr) return;
  Share& share = shares_.at(entry->share);
  share.start = virtual_time_ = std::max(virtual_time_, share.Finish());
  Remove(*entry);
}

bool FairQueue::Remove(LaneEntry& entry) {
  const auto share = shares_.find(entry.share);
  if (share == shares_.end()) return false;
  std::deque<LaneEntry*>& entries = share->second.entries;
  const auto found = std::find(entries.begin(), entries.end(), &entry);
  if (found == entries.end()) return false;
  entries.erase(found);
  if (entries.empty()) shares_.erase(share);
  --size_;
  return true;
}

LaneEntry* FairQueue::FindExcess(size_t length) const {
  LaneEntry* excess = nullptr;
  for (const auto& [name, share] : shares_) {
    if (share.entries.size() <= length) continue;
    const auto newest =
        std::find_if(share.entries.rbegin(), share.entries.rend(),
                     [](const LaneEntry* one) { return one->phase == LaneEntry::Phase::kQueued; });
    if (newest == share.entries.rend()) continue;
    excess = *newest;
    length = share.entries.size();
  }
  return excess;
}

std::map<std::string, size_t> FairQueue::Lengths() const {
  std::map<std::string, size_t> lengths;
  for (const auto& [name, share] : shares_) lengths[name] = share.entries.size();
  return lengths;
}

size_t FairQueue::LengthOf(const std::string& share) const {
  const auto found = shares_.find(share);
  return found == shares_.end() ? 0 : found->second.entries.size();
}

}  // namespace ballast::s3
