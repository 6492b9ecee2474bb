// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <string>
#include <vector>

#include "absl/status/statusor.h"

namespace ballast::s3::importer {

// For each bucket its prefixes, sorted, of which none starts with another. "" is the whole bucket.
using Selection = std::map<std::string, std::vector<std::string>>;

// From arguments of the form BUCKET[/PREFIX]. INVALID_ARGUMENT if one names no bucket. Pure.
absl::StatusOr<Selection> ParseSelection(std::vector<std::string> arguments);

}  // namespace ballast::s3::importer
