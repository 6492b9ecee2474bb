// SPDX-License-Identifier: Apache-2.0
#include "common/cli/disk_arguments.h"

#include <algorithm>
#include <cstdint>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_split.h"
#include "common/base/status_macros.h"
#include "common/cli/command_line.h"

namespace ballast {
namespace {

constexpr size_t kExpandedDisksMax = 1024;

// The values of "1...4", cut off just above the limit. Empty if the range is malformed.
std::vector<std::string> RangeValues(absl::string_view range) {
  const std::pair<std::string, std::string> ends =
      absl::StrSplit(range, absl::MaxSplits(absl::StrContains(range, "...") ? "..." : "..", 1));
  const auto is_letter = [](const std::string& end) {
    return end.size() == 1 && absl::ascii_islower(end[0]);
  };
  const auto is_padded = [](const std::string& end) { return end.size() > 1 && end[0] == '0'; };
  std::vector<std::string> values;
  uint64_t first = 0;
  uint64_t last = 0;
  if (is_letter(ends.first) && is_letter(ends.second)) {
    for (char letter = ends.first[0]; letter <= ends.second[0]; ++letter) {
      values.emplace_back(1, letter);
    }
  } else if (ParseNumber(ends.first, &first) && ParseNumber(ends.second, &last) && first <= last) {
    const size_t width = is_padded(ends.first) || is_padded(ends.second)
                             ? std::max(ends.first.size(), ends.second.size())
                             : 1;
    for (uint64_t i = 0; i <= last - first && i <= kExpandedDisksMax; ++i) {
      values.push_back(absl::StrFormat("%0*d", width, first + i));
    }
  }
  return values;
}

// Expands the ranges of `path` that begin at or after `from`.
absl::Status AppendExpanded(const std::string& path, size_t from, std::vector<std::string>& disks) {
  for (size_t open = path.find('{', from); open != std::string::npos;
       open = path.find('{', open + 1)) {
    const size_t close = path.find('}', open);
    const std::string range = path.substr(open + 1, close - open - 1);
    if (!absl::StrContains(range, "..") && !absl::StrContains(range, "\u2026")) {
      continue;
    }
    const std::vector<std::string> values = RangeValues(range);
    if (values.empty() || close == std::string::npos) {
      return absl::InvalidArgumentError(
          absl::StrCat("'", path, "' has an invalid range; use {1...4}, {01...16} or {a...d}"));
    }
    for (const std::string& value : values) {
      RETURN_IF_ERROR(AppendExpanded(
          absl::StrCat(path.substr(0, open), value, path.substr(close + 1)), open, disks));
    }
    return absl::OkStatus();
  }
  if (disks.size() >= kExpandedDisksMax) {
    return absl::InvalidArgumentError(absl::StrCat("more than ", kExpandedDisksMax, " disks"));
  }
  disks.push_back(path);
  return absl::OkStatus();
}

}  // namespace

absl::StatusOr<std::vector<std::string>> ExpandDisks(
    const std::vector<std::string>& arguments,
    absl::FunctionRef<bool(const std::string&)> is_disk) {
  std::vector<std::string> disks;
  for (const std::string& argument : arguments) {
    // A plain path is not looked up, because its disk may hang.
    const bool plain = !absl::StrContains(argument, '{') && !absl::StrContains(argument, "://");
    if (!plain && is_disk(argument)) {
      disks.push_back(argument);
    } else if (absl::StrContains(argument, "://")) {
      return absl::InvalidArgumentError(
          "a disk must be a local directory, not a URL; to add machines, see --cluster-address and "
          "docs/operations/README.md");
    } else {
      RETURN_IF_ERROR(AppendExpanded(argument, 0, disks));
    }
  }
  return disks;
}

}  // namespace ballast
