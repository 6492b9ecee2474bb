// SPDX-License-Identifier: Apache-2.0
#include "replication/core/check_state.h"

#include <algorithm>
#include <bit>
#include <utility>

#include "absl/algorithm/container.h"
#include "common/base/byte_units.h"
#include "common/base/crc.h"
#include "common/base/printable.h"
#include "common/types/objects/key.h"

namespace ballast::replication {
namespace {

constexpr size_t kKnownDetailBytesMax = 400;
constexpr size_t kCursorBytesMax = 1024;

// The next listing finds a missing key again, but the next sample would not find damaged data.
int RankOf(const KnownDifference& known) {
  if (known.repaired) return 0;
  return known.damage.size == 0 ? 1 : 2;
}

}  // namespace

void CheckState::Bind(uint64_t target_id) {
  if (std::exchange(target, target_id) == target_id) return;
  running = suspected = false;
  differences.clear();
  last.unnamed_keys = current.unnamed_keys = 0;
  bucket_created.clear();
}

void CheckState::Suspect() {
  if (!std::exchange(suspected, true)) running = false;
}

void CheckState::Resume(uint64_t target_id, uint64_t now_unix_ms) {
  worked_unix_ms = now_unix_ms;
  Bind(target_id);
  if (std::exchange(running, true)) return;
  ++pass;
  cursor.clear();
  current = {};
  started_unix_ms = now_unix_ms;
}

void CheckState::DeferUnreadable(CheckedKey& key) const {
  if (!key.unreadable || key.difference.has_gap || differences.contains(key.name)) return;
  key.difference = {};
  key.unread = true;
}

void CheckState::Add(const CheckedKey& key) {
  if (key.name.size() <= kCursorBytesMax && IsValidUtf8(key.name)) {
    cursor = std::max(cursor, key.name);
  }
  if (!key.in_source) return;
  if (!key.pending) ++current.keys;
  current.read_bytes += key.read_bytes;
  if (key.unread) ++current.unread_keys;
  if (key.repaired()) ++current.repaired_keys;
  if (key.difference.kind == KeyDifference::Kind::kExpired) ++current.expired_keys;
  if (!Remember(key)) ++current.unnamed_keys;
}

bool CheckState::Remember(const CheckedKey& key) {
  const bool differs = key.difference.is_loss();
  if (const auto known = differences.find(key.name); known != differences.end()) {
    known->second.pass = pass;
    if (key.pending || (!differs && key.unread && known->second.damage.size != 0)) return true;
    differences.erase(known);
  }
  const bool is_settled = !differs || key.repaired();
  if (is_settled && key.damage.size == 0) return true;
  differences[key.name] = {PrintableText(key.difference.detail.substr(0, kKnownDetailBytesMax)),
                           key.damage, is_settled, pass};
  if (differences.size() <= kDifferencesMax) return true;
  const auto least = std::min_element(
      differences.rbegin(), differences.rend(),
      [](const auto& a, const auto& b) { return RankOf(a.second) < RankOf(b.second); });
  // A key that this pass has yet to reach is counted then.
  const bool is_counted = !least->second.repaired && least->second.pass == pass;
  differences.erase(std::string(least->first));
  return !is_counted;
}

void CheckState::Finish(uint64_t now_unix_ms) {
  std::erase_if(differences, [this](const auto& one) { return one.second.pass != pass; });
  running = suspected = false;
  cursor.clear();
  last = std::exchange(current, {});
  finished_unix_ms = now_unix_ms;
}

std::vector<DataRange> CheckState::KnownDamage(absl::string_view key,
                                               const std::vector<DataRange>& versions) const {
  const auto known = differences.find(std::string(key));
  if (known == differences.end()) return {};
  const DataRange& damage = known->second.damage;
  const auto has_it = [&](const DataRange& version) {
    return version.generation == damage.generation && damage.offset + damage.size <= version.size;
  };
  if (damage.size == 0 || absl::c_none_of(versions, has_it)) return {};
  return {damage};
}

uint64_t CheckState::DifferingKeys() const {
  return std::max(current.unnamed_keys, last.unnamed_keys) +
         absl::c_count_if(differences, [](const auto& one) { return !one.second.repaired; });
}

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

// Counts the blocks of all versions, and starts again after the last.
std::vector<DataRange> BlockAt(const std::vector<DataRange>& versions, uint64_t block_bytes,
                               uint64_t index) {
  uint64_t total = 0;
  for (const DataRange& version : versions) total += CeilDiv(version.size, block_bytes);
  index %= std::max<uint64_t>(total, 1);
  for (const DataRange& version : versions) {
    const uint64_t offset = index * block_bytes;
    if (offset < version.size) {
      return {DataRange{version.generation, offset, std::min(block_bytes, version.size - offset)}};
    }
    index -= CeilDiv(version.size, block_bytes);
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
  const uint64_t excess = CeilDiv(state.current.keys + 1, std::max(expected_keys, quota));
  const uint64_t stride = CeilDiv(expected_keys, quota) * excess * excess;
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
