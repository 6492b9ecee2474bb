// SPDX-License-Identifier: Apache-2.0
#include "gateway/s3/crypto/segments.h"

#include <algorithm>
#include <utility>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "common/base/check.h"
#include "common/base/status_macros.h"
#include "common/types/limits.h"

namespace ballast::s3::crypto {
namespace {

constexpr size_t kGroupsMax = 32;
// Far above the size of any object, and low enough that no sum overflows.
constexpr uint64_t kGroupBytesMax = uint64_t{1} << 50;

absl::Status DamagedLayout() {
  return absl::DataLossError("the part boundaries of the encrypted object are damaged");
}

// Two segments always take more space than one with the same plaintext.
bool IsSegment(const Extent& extent) {
  return extent.stored_bytes == SegmentStoredBytes(extent.plain_bytes);
}

}  // namespace

std::optional<uint64_t> SegmentPlainBytes(uint64_t stored_bytes) {
  if (stored_bytes < SegmentStoredBytes(0)) return std::nullopt;
  const uint64_t rest = stored_bytes - SegmentStoredBytes(0);
  if (rest % kFrameBytes >= kFramePlainBytes) return std::nullopt;
  return rest / kFrameBytes * kFramePlainBytes + rest % kFrameBytes;
}

std::string EncodeTrailer(uint64_t plain_bytes) {
  std::string trailer(kTrailerBytes, '\0');
  for (size_t i = 0; i < kTrailerBytes; ++i) {
    trailer[kTrailerBytes - 1 - i] = static_cast<char>(plain_bytes >> (8 * i));
  }
  return trailer;
}

std::string EncodeSegmentGroups(absl::Span<const uint64_t> plain_sizes) {
  const size_t per_group = (plain_sizes.size() + kGroupsMax - 1) / kGroupsMax;
  std::string text;
  for (size_t first = 0; first < plain_sizes.size(); first += per_group) {
    uint64_t plain = 0;
    uint64_t overhead = 0;
    for (const uint64_t size : plain_sizes.subspan(first, per_group)) {
      plain += size;
      overhead += SegmentStoredBytes(size) - size;
    }
    absl::StrAppend(&text, first == 0 ? "" : ",", plain, "+", overhead);
  }
  return text;
}

SegmentMap SegmentMap::OfSizes(absl::Span<const uint64_t> plain_sizes) {
  SegmentMap map;
  map.extents_.reserve(plain_sizes.size());
  for (const uint64_t size : plain_sizes) map.Append(size, SegmentStoredBytes(size));
  return map;
}

absl::StatusOr<SegmentMap> SegmentMap::OfGroups(absl::string_view groups, TrailerReader read) {
  SegmentMap map;
  map.read_ = std::move(read);
  for (const absl::string_view group : absl::StrSplit(groups, ',')) {
    const std::pair<absl::string_view, absl::string_view> numbers =
        absl::StrSplit(group, absl::MaxSplits('+', 1));
    uint64_t plain = 0;
    uint64_t overhead = 0;
    if (!absl::SimpleAtoi(numbers.first, &plain) || !absl::SimpleAtoi(numbers.second, &overhead) ||
        std::max(plain, overhead) > kGroupBytesMax ||
        plain + overhead < SegmentStoredBytes(plain) || map.extents_.size() == kGroupsMax) {
      return DamagedLayout();
    }
    map.Append(plain, plain + overhead);
  }
  return map;
}

void SegmentMap::Append(uint64_t plain, uint64_t stored) {
  extents_.push_back({plain_bytes(), plain, stored_bytes(), stored});
}

absl::StatusOr<Extent> SegmentMap::Find(uint64_t (Extent::*end)() const, uint64_t offset) {
  while (true) {
    const auto found = std::partition_point(extents_.begin(), extents_.end(),
                                            [&](const Extent& e) { return (e.*end)() <= offset; });
    CHECK(found != extents_.end());
    if (IsSegment(*found)) return *found;
    ASSIGN_OR_RETURN(const std::vector<Extent> segments, Resolve(*found));
    extents_.insert(extents_.erase(found), segments.rbegin(), segments.rend());
  }
}

// Returns the last segment first.
absl::StatusOr<std::vector<Extent>> SegmentMap::Resolve(Extent group) const {
  std::vector<Extent> segments;
  while (group.stored_bytes >= kTrailerBytes && segments.size() < kUploadPartsMax) {
    ASSIGN_OR_RETURN(const std::string trailer, read_(group.stored_end() - kTrailerBytes));
    uint64_t plain = 0;
    for (const char byte : trailer) plain = plain << 8 | static_cast<unsigned char>(byte);
    if (plain > group.plain_bytes || SegmentStoredBytes(plain) > group.stored_bytes) break;
    group.plain_bytes -= plain;
    group.stored_bytes -= SegmentStoredBytes(plain);
    segments.push_back({group.plain_end(), plain, group.stored_end(), SegmentStoredBytes(plain)});
  }
  if (group.plain_bytes != 0 || group.stored_bytes != 0) return DamagedLayout();
  return segments;
}

}  // namespace ballast::s3::crypto
