// SPDX-License-Identifier: Apache-2.0
#include "services/master/maintenance/repair/failing_chunks.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "common/base/printable.h"

namespace ballast::master {
namespace {

constexpr int kRepeatedFailures = 3;
constexpr int kCountedFailuresMax = 32;
constexpr int64_t kPauseFactorOfFew = 12;
constexpr absl::Duration kChunkPauseMax = absl::Hours(1);
constexpr absl::Duration kStuckAfter = absl::Minutes(2);
constexpr int kPrunedPerStep = 256;
constexpr size_t kStuckErrorBytesMax = 300;

}  // namespace

void FailingChunks::OnFailure(ChunkHandle chunk, const absl::Status& error,
                              absl::Duration first_pause, SteadyTime now) {
  Entry& entry = entries_[chunk];
  if (entry.failures == 0) entry.since = now;
  if (entry.failures < kCountedFailuresMax) ++entry.failures;
  const int64_t factor = int64_t{1} << std::max(entry.failures - kRepeatedFailures + 1, 0);
  const int64_t factor_max = std::max(kPauseFactorOfFew, static_cast<int64_t>(entries_.size()));
  entry.until = now + std::min(first_pause * std::min(factor, factor_max), kChunkPauseMax);
  entry.epoch = epoch_;
  if (entry.failures < kRepeatedFailures || now - entry.since < kStuckAfter) return;
  if (!std::exchange(entry.stuck, true)) ++stuck_count_;
  stuck_error_ = absl::StrCat(chunk.ToString(), ": ",
                              PrintableText(error.message().substr(0, kStuckErrorBytesMax)));
}

void FailingChunks::OnSuccess(ChunkHandle chunk) {
  const auto found = entries_.find(chunk);
  if (found == entries_.end()) return;
  if (found->second.failures >= kRepeatedFailures) EndPauses();
  if (found->second.stuck) --stuck_count_;
  entries_.erase(found);
}

void FailingChunks::Prune(absl::FunctionRef<bool(ChunkHandle)> is_pending) {
  auto next = entries_.lower_bound(next_pruned_);
  for (int i = 0; i < kPrunedPerStep && next != entries_.end(); ++i) {
    if (is_pending(next->first)) {
      ++next;
      continue;
    }
    if (next->second.stuck) --stuck_count_;
    next = entries_.erase(next);
  }
  next_pruned_ = next == entries_.end() ? ChunkHandle() : next->first;
}

bool FailingChunks::IsPaused(ChunkHandle chunk, SteadyTime now) const {
  const auto found = entries_.find(chunk);
  return found != entries_.end() && found->second.epoch == epoch_ && now < found->second.until;
}

std::vector<ChunkHandle> FailingChunks::ListPaused(SteadyTime now) const {
  std::vector<ChunkHandle> paused;
  for (const auto& [chunk, entry] : entries_) {
    if (IsPaused(chunk, now)) paused.push_back(chunk);
  }
  return paused;
}

std::string FailingChunks::DescribeStuck() const {
  if (stuck_count_ == 0) return "";
  return absl::StrCat(stuck_count_, stuck_count_ == 1 ? " chunk" : " chunks", ", most recently ",
                      stuck_error_);
}

}  // namespace ballast::master
