// SPDX-License-Identifier: Apache-2.0
#include "importer/s3/selection.h"

#include <algorithm>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_split.h"

namespace ballast::s3::importer {

absl::StatusOr<Selection> ParseSelection(std::vector<std::string> arguments) {
  std::sort(arguments.begin(), arguments.end());
  Selection selection;
  for (const std::string& argument : arguments) {
    if (absl::StartsWith(argument, "s3://")) {
      return absl::InvalidArgumentError("write BUCKET[/PREFIX] without s3://");
    }
    const std::pair<std::string, std::string> name =
        absl::StrSplit(argument, absl::MaxSplits('/', 1));
    if (name.first.empty())
      return absl::InvalidArgumentError("BUCKET[/PREFIX] must start with a bucket");
    std::vector<std::string>& prefixes = selection[name.first];
    if (prefixes.empty() || !absl::StartsWith(name.second, prefixes.back())) {
      prefixes.push_back(name.second);
    }
  }
  return selection;
}

}  // namespace ballast::s3::importer
