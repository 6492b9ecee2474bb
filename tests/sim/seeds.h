// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <cstdlib>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/numbers.h"
#include "absl/strings/str_split.h"
#include "common/base/check.h"
#include "tests/support/scaled.h"

namespace ballast::testing {

// Seeds to run, the last included: BALLAST_SIM_SEEDS ("N" or "A..B"), else these.
inline std::pair<uint64_t, uint64_t> SimSeeds(uint64_t first, uint64_t last) {
  if (const char* text = std::getenv("BALLAST_SIM_SEEDS"); text != nullptr) {
    const std::vector<std::string> ends = absl::StrSplit(text, "..");
    CHECK(absl::SimpleAtoi(ends.front(), &first) && absl::SimpleAtoi(ends.back(), &last))
        << " BALLAST_SIM_SEEDS is N or A..B";
  }
  return {first, last};
}

// Whether somebody wants to see what the simulated processes log.
inline bool SimLogs() { return std::getenv("BALLAST_SIM_LOG") != nullptr; }

}  // namespace ballast::testing
