// SPDX-License-Identifier: Apache-2.0
#include "common/store/empty_ranges.h"

#include <algorithm>
#include <utility>

namespace ballast::store {
namespace {

constexpr size_t kEmptyRangesMax = 16;

}  // namespace

void EmptyRanges::OnPut(absl::string_view key) {
  for (Range& range : ranges_) {
    if (range.from <= key && key < range.to) range.to = std::string(key);
  }
  std::erase_if(ranges_, [](const Range& range) { return range.from == range.to; });
}

void EmptyRanges::OnEmpty(absl::string_view from, absl::string_view to,
                          const EmptyRanges& at_creation) {
  const auto candidate = std::find_if(ranges_.begin(), ranges_.end(), [&](const Range& range) {
    return !range.confirmed && range.id <= at_creation.last_id_ && from <= range.from &&
           range.to <= to;
  });
  if (candidate == ranges_.end()) {
    if (ranges_.size() == kEmptyRangesMax) ranges_.erase(ranges_.begin());
    ranges_.push_back({++last_id_, std::string(from), std::string(to), /*confirmed=*/false});
    return;
  }
  Range found = std::move(*candidate);
  ranges_.erase(candidate);
  found.confirmed = true;
  // It absorbs its predecessor: a prefix that is listed and deleted in turn remains one range.
  const auto before = std::find_if(ranges_.begin(), ranges_.end(), [&](const Range& range) {
    return range.confirmed && range.to == found.from;
  });
  if (before != ranges_.end()) {
    found.from = std::move(before->from);
    ranges_.erase(before);
  }
  ranges_.push_back(std::move(found));
}

absl::string_view EmptyRanges::Skip(absl::string_view key) const {
  for (const Range& range : ranges_) {
    if (range.confirmed && range.from <= key && key < range.to) return Skip(range.to);
  }
  return key;
}

}  // namespace ballast::store
