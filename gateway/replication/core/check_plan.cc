// SPDX-License-Identifier: Apache-2.0
#include "gateway/replication/core/check_plan.h"

#include <algorithm>
#include <bit>

#include "common/base/byte_units.h"
#include "common/base/crc32c.h"

namespace ballast::replication {
namespace {

constexpr uint64_t kCheckDelayMsMax = 3'600'000;  // before the first pass, and after a failure
constexpr uint64_t kSuspectedDelayMsMax = 60'000;
constexpr uint64_t kRequestsPerSample = 4;  // the others are left for listings
constexpr uint64_t kSampleBytesMin = KiB(4);
constexpr uint64_t kSampleBytesMax = MiB(8);

// A time far in the future is from a wrong clock, and must not suspend the check.
bool HasElapsed(uint64_t since_unix_ms, uint64_t duration_ms, uint64_t now_unix_ms) {
  return std::max(since_unix_ms, now_unix_ms) - std::min(since_unix_ms, now_unix_ms) >= duration_ms;
}

uint64_t Excess(uint64_t value, uint64_t limit) { return value - std::min(value, limit); }

uint64_t PiecesOf(uint64_t total, uint64_t piece) { return (total + piece - 1) / piece; }

// Counts the blocks of all versions, and starts again after the last.
std::vector<DataRange> BlockAt(const std::vector<DataRange>& versions, uint64_t block_bytes,
                               uint64_t index) {
  uint64_t total = 0;
  for (const DataRange& version : versions) total += PiecesOf(version.size, block_bytes);
  index %= std::max<uint64_t>(total, 1);
  for (const DataRange& version : versions) {
    const uint64_t offset = index * block_bytes;
    if (offset < version.size) {
      return {DataRange{version.generation, offset, std::min(block_bytes, version.size - offset)}};
    }
    index -= PiecesOf(version.size, block_bytes);
  }
  return {};
}

}  // namespace

CheckUsage AdvanceUsage(const CheckUsage& usage, const s3::CheckBudget& budget,
                        uint64_t now_unix_ms) {
  if (!HasElapsed(usage.since_unix_ms, budget.interval_ms, now_unix_ms)) return usage;
  // The limit keeps a budget that was lowered from suspending the check for long.
  return {now_unix_ms, std::min(Excess(usage.requests, budget.requests), budget.requests),
          std::min(Excess(usage.bytes, budget.bytes), budget.bytes)};
}

bool IsCheckDue(const CheckState& state, const s3::CheckBudget& budget, uint64_t since_unix_ms,
                uint64_t now_unix_ms) {
  if (budget.interval_ms == 0) return false;
  const uint64_t delay_ms =
      std::min(budget.interval_ms, state.suspected ? kSuspectedDelayMsMax : kCheckDelayMsMax);
  if (state.failures > 0) return HasElapsed(state.worked_unix_ms, delay_ms, now_unix_ms);
  if (state.suspected) return true;
  if (state.started_unix_ms == 0) return HasElapsed(since_unix_ms, delay_ms, now_unix_ms);
  return state.running || HasElapsed(state.started_unix_ms, budget.interval_ms, now_unix_ms);
}

std::vector<DataRange> PlanSample(const CheckState& state, const s3::CheckBudget& budget,
                                  const CheckUsage& usage, size_t target_count,
                                  absl::string_view key, const std::vector<DataRange>& versions) {
  if (auto known = state.KnownDamage(key, versions); !known.empty()) return known;
  const uint64_t shares = std::max<uint64_t>(target_count, 1);
  const uint64_t share_bytes = budget.bytes / shares;
  const uint64_t quota = std::max<uint64_t>(
      std::min(budget.requests / kRequestsPerSample / shares, share_bytes / kSampleBytesMin), 1);
  const uint64_t expected_keys = state.last.keys == 0 ? quota : state.last.keys;
  // Beyond the expected keys the sample thins out so fast that it stays near the quota.
  const uint64_t excess = PiecesOf(state.current.keys + 1, std::max(expected_keys, quota));
  const uint64_t stride = PiecesOf(expected_keys, quota) * excess * excess;
  const uint64_t turn = ComputeCrc32c(key).value + state.pass;
  if (turn % std::max<uint64_t>(stride, 1) != 0) return {};
  const uint64_t block_bytes = std::bit_floor(std::clamp<uint64_t>(
      share_bytes / std::min(expected_keys, quota), kSampleBytesMin, kSampleBytesMax));
  std::vector<DataRange> sample =
      BlockAt(versions, block_bytes, turn / std::max<uint64_t>(stride, 1));
  if (!sample.empty() && sample.front().size > Excess(budget.bytes, usage.bytes)) return {};
  return sample;
}

}  // namespace ballast::replication
