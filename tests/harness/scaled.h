// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <cstdlib>

namespace ballast::testing {

// A size or a number of repetitions that differs in ./dev test --full.
inline uint64_t Scaled(uint64_t usual, uint64_t full) {
  const char* text = std::getenv("BALLAST_FULL");
  return text != nullptr && *text != '\0' ? full : usual;
}

}  // namespace ballast::testing
