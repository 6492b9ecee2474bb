// SPDX-License-Identifier: Apache-2.0
#include "services/chunkserver/core/scrub_schedule.h"

#include <algorithm>
#include <numeric>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "common/base/check.h"
#include "common/base/crc.h"
#include "common/types/limits.h"
#include "services/chunkserver/core/little_endian.h"

namespace ballast::chunkserver {
namespace {

constexpr absl::string_view kMagic = "BLSTSCR1";
// However late it is, the rate is reckoned as if there were this much time.
constexpr double kTimeLeftMinS = 60;
constexpr double kTarget = 0.75;
// Corrupt chunks are read again after so long.
constexpr uint32_t kCorruptAgainS = 3600;
constexpr double kUrgent = 0.9;
// How much faster than the average what is late is made good.
constexpr double kCatchUpMost = 4;
// What a disk reads in the time of a seek.
constexpr uint64_t kCostMin = KiB(256);

constexpr size_t kFixedBytes = 8 + 4 * (1 + kScrubBuckets + 1);
constexpr size_t kHandleBytes = 8;

using little_endian::Append;
using little_endian::Take;

}  // namespace

uint64_t ScrubCost(uint64_t length_bytes) { return std::max(length_bytes, kCostMin); }

std::string ScrubNote::Encode() const {
  std::string out(kMagic);
  Append<uint32_t>(out, clock_s);
  for (const uint32_t oldest : oldest_s) {
    Append<uint32_t>(out, oldest);
  }
  Append<uint32_t>(out, 0);
  Append<uint32_t>(out, ComputeCrc32c(out).value);
  return out;
}

absl::StatusOr<ScrubNote> ScrubNote::Decode(absl::string_view bytes) {
  const auto damaged = [](absl::string_view what) {
    return absl::DataLossError(absl::StrCat("scrub note: ", what));
  };
  if (bytes.size() < kFixedBytes + 4 || !absl::StartsWith(bytes, kMagic)) {
    return damaged("invalid magic bytes");
  }
  const size_t crc_at = bytes.size() - 4;
  if (little_endian::Get<uint32_t>(bytes, crc_at) != ComputeCrc32c(bytes.substr(0, crc_at)).value) {
    return damaged("checksum mismatch");
  }
  ScrubNote note;
  absl::string_view in = bytes.substr(kMagic.size(), crc_at - kMagic.size());
  note.clock_s = Take<uint32_t>(in);
  for (uint32_t& oldest : note.oldest_s) {
    oldest = Take<uint32_t>(in);
    if (oldest > note.clock_s) {
      return damaged("a timestamp is out of range");
    }
  }
  // Older builds wrote a number of damaged chunks here, and their handles.
  if (const uint64_t count = Take<uint32_t>(in); in.size() != count * kHandleBytes) {
    return damaged("the length does not match the entry count");
  }
  return note;
}

uint64_t ScrubPlan::Rate(double foreground_factor) const {
  const uint64_t rate =
      std::clamp(wanted_rate, ScrubPlanner::kRateFloor, ScrubPlanner::kRateCeiling);
  const double factor = urgent ? 1 : std::clamp(foreground_factor, 0.01, 1.0);
  return std::max<uint64_t>(static_cast<uint64_t>(static_cast<double>(rate) * factor), 1);
}

ScrubPlanner::ScrubPlanner(const ScrubNote& at_start, uint32_t now_s, absl::Duration period)
    : at_start_(at_start),
      now_s_(now_s),
      period_s_(static_cast<uint32_t>(absl::ToInt64Seconds(period))) {
  CHECK_GE(period_s_, 3600u);
  plan_.oldest_s = now_s;
  plan_.note.clock_s = now_s;
  plan_.note.oldest_s.fill(now_s);
}

void ScrubPlanner::Add(const ScrubCandidate& chunk) {
  const size_t number = chunk.handle.value() % kScrubBuckets;
  Bucket& bucket = buckets_[number];
  const uint32_t last =
      std::min(chunk.verified ? chunk.verified_s : at_start_.oldest_s[number], now_s_);
  ++plan_.chunks;
  plan_.bytes += chunk.bytes;
  plan_.oldest_s = std::min(plan_.oldest_s, last);
  plan_.note.oldest_s[number] = std::min(plan_.note.oldest_s[number], last);
  bucket.bytes += chunk.bytes;
  bucket.unverified = bucket.unverified || !chunk.verified;
  const bool young = chunk.verified && now_s_ - last < period_s_ / 8;
  if (!young && bucket.items.size() < kBatchMax) {
    bucket.items.push_back(ScrubPlan::Item{.handle = chunk.handle, .bytes = chunk.bytes});
  }
}

void ScrubPlanner::AddCorrupt(const ScrubCandidate& chunk) {
  if (chunk.verified_s == 0 || now_s_ - std::min(chunk.verified_s, now_s_) >= kCorruptAgainS) {
    first_.push_back(ScrubPlan::Item{.handle = chunk.handle, .bytes = chunk.bytes});
  }
}

ScrubPlan ScrubPlanner::Finish() {
  const std::array<uint32_t, kScrubBuckets>& oldest_s = plan_.note.oldest_s;
  std::vector<size_t> order(kScrubBuckets);
  std::iota(order.begin(), order.end(), size_t{0});
  std::ranges::stable_sort(order, {}, [&](size_t number) { return oldest_s[number]; });
  double before = 0;
  double wanted = 0;
  for (const size_t number : order) {
    before += static_cast<double>(buckets_[number].bytes);
    const double deadline_s = oldest_s[number] + kTarget * period_s_;
    wanted = std::max(wanted, before / std::max(deadline_s - now_s_, kTimeLeftMinS));
  }
  const double average = static_cast<double>(plan_.bytes) / (kTarget * period_s_);
  plan_.wanted_rate = static_cast<uint64_t>(std::min(wanted, kCatchUpMost * average));
  const uint32_t age_s = now_s_ - plan_.oldest_s;
  plan_.urgent = age_s > static_cast<uint32_t>(kUrgent * period_s_);
  plan_.behind = age_s > period_s_ || plan_.wanted_rate > kRateCeiling;
  // Corrupt chunks get half of the reads, because there may be more than can be read in an hour.
  auto corrupt = first_.begin();
  uint64_t corrupt_bytes = 0;
  uint64_t other_bytes = 0;
  for (const size_t number : order) {
    const Bucket& bucket = buckets_[number];
    const bool due = bucket.unverified || now_s_ - oldest_s[number] >= period_s_ / 2 ||
                     plan_.wanted_rate > kRateFloor;
    for (const ScrubPlan::Item& item : bucket.items) {
      if (due && plan_.batch.size() < kBatchMax) {
        for (; corrupt != first_.end() && corrupt_bytes <= other_bytes + kChunkBytesMax;
             ++corrupt) {
          corrupt_bytes += corrupt->bytes;
          plan_.batch.push_back(*corrupt);
        }
        other_bytes += item.bytes;
        plan_.batch.push_back(item);
      }
    }
  }
  if (plan_.batch.size() < kBatchMax) plan_.batch.insert(plan_.batch.end(), corrupt, first_.end());
  return std::move(plan_);
}

}  // namespace ballast::chunkserver
