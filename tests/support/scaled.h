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

// Whether a sweep tries this one of `count` variants at this step. Without --full, they take turns.
inline bool TakesTurn(uint64_t variant, uint64_t count, uint64_t step) {
  return (step + variant) % Scaled(count, 1) == 0;
}

}  // namespace ballast::testing
