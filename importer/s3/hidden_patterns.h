// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <vector>

#include "absl/strings/string_view.h"

// Glob patterns for the directories in which MinIO stores keys. Pure.

namespace ballast::s3::importer {

// Matches only `text`.
std::string LiteralPattern(absl::string_view text);

// Consecutive keys of a listing, all with the same number of slashes.
struct KeyRun {
  std::string prefix;  // of the listing
  std::string before;  // the adjacent keys; empty: none
  std::vector<std::string> keys = {};
  std::string after = "";
};

// A few patterns that match the run's keys, but for those that end with a slash, and neither another
// listed key nor a directory above one.
std::vector<std::string> PatternsOfRun(const KeyRun& run);

}  // namespace ballast::s3::importer
